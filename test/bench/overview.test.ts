import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { markdown } from '../../src/bench/markdown.ts';
import { compare, evaluate, OVERVIEW } from '../../src/bench/overview.ts';
import { report } from '../../src/bench/report.ts';
import { SKIPS_INTERRUPTIONS, timerOf } from '../../src/bench/timer.ts';
import { KERNEL_GROUPS, measureGroups } from '../../src/bench/wasm.ts';
import { printGroup } from '../../src/cli/ui/benchmark.ts';
import { printOverview } from '../../src/cli/ui/benchmark-overview.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import { codeOf } from '../support/hostile.ts';

const TURNS = 80;
const columnsOf = (timeByName, turns = TURNS) =>
  Object.entries(timeByName).map(([name, time]) => ({
    name,
    samples: Array.from({ length: turns }, (_, turn) => time(turn)),
  }));
const simd = () => 10;

test('a comparison has the ratios of TypeScript and of the fastest library, also if that wins', () => {
  expect(evaluate(columnsOf({ twin: () => 40, simd, slow: () => 90, fast: () => 8 }), true)).toEqual({
    wasmNs: 10,
    typescript: { name: 'twin', ns: 40, ratio: 4, isReliable: true },
    library: { name: 'fast', ns: 8, ratio: 0.8, isReliable: true },
  });
});

test.for([
  ['slow turns before the compiler has finished', { twin: (turn) => (turn < 15 ? 400 : 40), simd }],
  ['single interruptions', { twin: (turn) => (turn % 5 === 0 ? 400 : 40), simd: (turn) => (turn % 7 === 0 ? 90 : 10) }],
  ['a load that slows both alike', { twin: (turn) => 40 * (1 + (turn % 4)), simd: (turn) => 10 * (1 + (turn % 4)) }],
])('a ratio is right and reliable despite %s', ([, times]) => {
  expect(evaluate(columnsOf(times), true).typescript).toMatchObject({ ratio: 4, isReliable: true });
});

test.for([
  ['its samples scatter widely', columnsOf({ twin: (turn) => 10 * 1.1 ** ((turn * 37) % 60), simd }), true],
  [
    'it changes during the run',
    columnsOf({ twin: (turn) => (turn < 50 ? 40 : 60), simd: (turn) => (turn < 50 ? 15 : 10) }),
    true,
  ],
  ['it has few samples', columnsOf({ twin: () => 40, simd }, 5), true],
  ['interruptions count as time on a busy machine', columnsOf({ twin: () => 40, simd }), false],
])('a ratio is unreliable if %s', ([, columns, isUndisturbed]) => {
  expect(evaluate(columns, isUndisturbed).typescript.isReliable).toBe(false);
});

test('a comparison names absent libraries, and refuses a column that computes something else', () => {
  const answering = (answer) => () => ({ run: () => answer });
  const columns = { scalar: answering(0), twin: answering(6), simd: answering(6) };
  const spec = { name: 'sum', params: {}, operations: 1, operation: 'sum', columns };
  const budget = { leastMs: 0, mostMs: 0 };
  expect(compare({ ...spec, libraries: { absent: null } }, budget)).toMatchObject({
    library: undefined,
    missing: ['absent'],
  });
  expect(codeOf(() => compare({ ...spec, libraries: { wrong: answering(7) } }, budget))).toBe('BENCH_CHECKSUM');
});

test.runIf(SKIPS_INTERRUPTIONS)(
  'the time of a long run leaves out a pause in which the process had no processor',
  () => {
    const time = timerOf({ run: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200) });
    const start = process.hrtime.bigint();
    expect(time() / Number(process.hrtime.bigint() - start)).toBeLessThan(0.9);
  },
);

async function screenOf(...rows) {
  let text = '';
  const terminal = new Terminal({ write: (part) => (text += part) }, {});
  const machine = { cpu: 'Chip', cores: 2, memoryBytes: 2 ** 30, platform: 'linux', arch: 'x64' };
  await printOverview(terminal, Readable.from(rows), { machine, runtime: { node: 'v26' } });
  return text;
}

test('the screen marks only unreliable ratios, and speaks of noise only then', async () => {
  const typescript = { name: 'twin', ns: 2_400_000, ratio: 120, isReliable: true };
  const library = { name: 'node:crypto', ns: 999.7, ratio: 0.5, isReliable: true };
  const calm = { wasmNs: 20_000, typescript, library, missing: [] };
  expect(await screenOf(['SHA3, 1 MiB', calm])).not.toMatch(/\?|noisy|Not available/);
  const noisy = { ...calm, library: { ...library, isReliable: false }, missing: ['hash-wasm'] };
  const screen = await screenOf(['SHA3, 1 MiB', noisy]);
  expect(screen.split('\n').slice(2, 6)).toEqual([
    '                      TypeScript  WebAssembly  ratio  best library         ratio',
    'SHA3, 1 MiB              2.40 ms      20.0 µs   120×  node:crypto 1.00 µs  0.5×?',
    '',
    '? The machine was too noisy: this ratio may be off by over 20 %.',
  ]);
  expect(screen).toContain('Not available here: hash-wasm for SHA3.');
});

test('the screen says what holds the TypeScript back', async () => {
  const text = (await screenOf()).replaceAll(/\s+/g, ' ');
  expect(text).toContain('lacks SIMD and fast 64-bit integers, and learning needs Math.fround for equal bits');
  expect(text).toContain('Its tally, DAG and judging use simpler algorithms.');
});

test('the row of the DAG times the insertion too, because WebAssembly counts certificates there', () => {
  expect(OVERVIEW.find(([title]) => title.startsWith('DAG'))[2]).toMatch(/^round: insert, decide/);
});

test('the note of a group reaches its table in the terminal and in Markdown', async () => {
  const selection = { filter: 'momentum step', quick: true, onRow() {} };
  const [group] = await Array.fromAsync(measureGroups(KERNEL_GROUPS.slice(-1), selection));
  let text = '';
  printGroup(new Terminal({ write: (part) => (text += part) }, {}), group, 120);
  expect(text).toContain('Math.fround');
  expect(markdown(report(group.rows), [group])).toContain('Math.fround');
});
