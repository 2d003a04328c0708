import type { Command } from 'commander';
import { UsageError } from '../../common/errors.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { EXIT, type ExitCode } from '../exit.ts';
import { JSON_OPTION, type JsonOption, terminalBeside, writeJson } from '../json-option.ts';
import { Terminal } from '../ui/terminal.ts';

interface BenchOptions {
  readonly all?: boolean;
  readonly filter?: string;
  readonly quick?: boolean;
  readonly json?: JsonOption;
  readonly markdown?: string;
}

export function addBenchCommand(program: Command): void {
  const bench = program.command('bench').description('run benchmarks on this machine');
  bench
    .command('wasm')
    .description(
      'compare WebAssembly with TypeScript and the installed libraries; without options, one row for each kernel within a minute',
    )
    .option('--all', 'all rows, which takes several minutes; every other option implies it')
    .option('--filter <text>', 'only rows that have this in their name or parameters')
    .option('--quick', 'a short run, whose figures say little; it starts whole networks only if --filter selects them')
    .option(...JSON_OPTION)
    .option('--markdown <file>', 'write the figures as a page of Markdown')
    .action(async (options: BenchOptions) => {
      process.exitCode = await (Object.keys(options).length === 0 ? runOverview() : runBench(options));
    });
}

/** Throws `BENCH_CHECKSUM` if two implementations disagree. */
async function runOverview(): Promise<ExitCode> {
  const { measureOverview } = await import('../../bench/overview.ts');
  const { report } = await import('../../bench/report.ts');
  const { printOverview } = await import('../ui/benchmark-overview.ts');
  await printOverview(new Terminal(process.stdout, process.env), measureOverview(), {
    machine: report([]).machine,
    runtime: { node: process.version },
  });
  return EXIT.OK;
}

/** Throws `BENCH_FILTER` if the filter matches no row, and `BENCH_CHECKSUM` if two implementations disagree. */
async function runBench(options: BenchOptions): Promise<ExitCode> {
  requireOutput(options.json, 'report of a benchmark');
  requireOutput(options.markdown, 'page of a benchmark');
  // Loaded here, because --help needs no kernels and no libraries.
  const { KERNEL_GROUPS, measureGroups } = await import('../../bench/wasm.ts');
  const { NETWORK_GROUP } = await import('../devnet/bench-network.ts');
  const { report } = await import('../../bench/report.ts');
  const { printEnd, printGroup } = await import('../ui/benchmark.ts');
  const { wasmHash } = await import('../../kernels/load.ts');
  const terminal = terminalBeside(options.json);
  const selection = {
    filter: options.filter ?? '',
    quick: options.quick === true,
    onRow: (label: string) => process.stderr.isTTY && terminal.status(label, performance.now()),
  };
  // Their sixteen validators take several times as long as all kernels.
  const networks = selection.quick && selection.filter === '' ? [] : [NETWORK_GROUP];
  const groups = [];
  for await (const group of measureGroups([...KERNEL_GROUPS, ...networks], selection)) {
    terminal.clearStatus();
    printGroup(terminal, group, terminal.width);
    groups.push(group);
  }
  if (groups.length === 0)
    throw new UsageError('BENCH_FILTER', `No row has ${JSON.stringify(options.filter)} in its name or parameters.`);
  const result = report(
    groups.flatMap(({ rows }) => rows),
    { core: wasmHash().slice(0, 16) },
  );
  printEnd(terminal, result);
  writeJson(options.json, result);
  if (options.markdown !== undefined) {
    const { markdown } = await import('../../bench/markdown.ts');
    replaceFile(options.markdown, markdown(result, groups));
  }
  return EXIT.OK;
}
