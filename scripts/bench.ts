/** `npm run bench -- NAME [OPTIONS]` runs one benchmark. Without a name, it lists them. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

interface Benchmark {
  readonly measures: string;
  /** The arguments of Node.js. Default: the file of this name in `bench/`, whose first lines list its options. */
  readonly args?: readonly string[];
}

const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  approvals: { measures: 'the good records that the examples approve, and the CPU time of a vote' },
  audit: { measures: 'the CPU time and memory of exporting and verifying a period, and of many proofs' },
  blocks: { measures: 'the latency, CPU time and memory of large records, and small ones beside them' },
  consensus: { measures: 'the rate, latency and CPU time of whole networks' },
  cost: { measures: 'the CPU time and garbage of a record, against another build in the same network' },
  features: { measures: 'windows over a table, against DuckDB' },
  finality: { measures: 'where the time of a lone proposal goes' },
  history: { measures: 'lookups and restarts with a large archive' },
  interfaces: { measures: 'each command and client for many records, against pandas, DuckDB and another build' },
  ledger: { measures: 'the rate and latency of an application with certified states' },
  limits: { measures: 'the rate and latency with rules on windows, also against another build' },
  network: { measures: 'latency and costs at fixed rates, also over a distance, with one down, and against CometBFT' },
  onnx: { measures: 'a text model with one thread and with two, against bare ONNX Runtime' },
  pace: { measures: 'this build against another one' },
  programs: { measures: 'the rates at which programs get decisions' },
  quality: { measures: 'shared models and forests on labelled tables' },
  qzmq: { measures: 'QZMQ against CURVE and TLS' },
  readers: { measures: 'the records that hold up a reader longest', args: ['--expose-gc', 'bench/readers.ts'] },
  robust: { measures: 'learning while some members lie' },
  rounds: { measures: 'the CPU time of a round with 3, 4, 7 and 10 validators' },
  sim: { measures: 'the messages of large committees', args: ['--max-old-space-size=14000', 'bench/sim.ts'] },
  sizing: { measures: 'the disk and network that a validator needs' },
  stages: { measures: 'the CPU time of a record, stage by stage' },
  tables: { measures: 'tables and imports against a long history, also against another build' },
  traces: { measures: 'the CPU time that traces add to a record' },
  wasm: { measures: 'WebAssembly against TypeScript', args: ['src/cli/main.ts', 'bench', 'wasm', '--all'] },
  windows: { measures: 'the gain and the cost of windows on card payments' },
};

const [name = '--help', ...options] = process.argv.slice(2);
if (Object.hasOwn(BENCHMARKS, name)) {
  const args = BENCHMARKS[name]!.args ?? [`bench/${name}.ts`];
  const source = readFileSync(args.find((arg) => arg.endsWith('.ts'))!, 'utf8');
  if (options.includes('--help') && !source.includes("from 'commander'"))
    console.log(
      source
        .slice(0, source.indexOf('*/'))
        .replace(/^ ?\/?\*+ ?/gm, '')
        .trim(),
    );
  else process.exitCode = spawnSync(process.execPath, [...args, ...options], { stdio: 'inherit' }).status ?? 1;
} else {
  console.log('Usage: npm run bench -- NAME [OPTIONS]\n');
  for (const [each, { measures }] of Object.entries(BENCHMARKS)) console.log(`  ${each.padEnd(11)}${measures}`);
  process.exitCode = name === '--help' ? 0 : 2;
}
