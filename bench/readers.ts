/**
 * Searches for records that hold up a reader: `npm run bench -- readers [--seed N] [--draws N] [--only PATTERN] [--tokenizer FILE]… [--all]`.
 *
 * Every reader gets every shape with 10 KB and 100 KB. Its slowest shape, and the one whose time grows most, are measured again and with
 * 1 MB. All times are processor time of this thread. The table has the worst readers of each group, and `--all` lists every reader.
 */
import { parseArgs } from 'node:util';
import type { JsonRecord } from '../src/app/record-format.ts';
import { table } from '../src/cli/ui/table.ts';
import { orUndefined } from '../src/node/or-undefined.ts';
import { allReaders, KIND, type Reader } from './readers/catalogue.ts';
import { type Shape, shapesOf } from './readers/shapes.ts';

const SIZES = [9900, 99_000, 990_000] as const;
const REPEATS = 3;
/** A rule refuses some records at once for their steps, but works through slightly smaller ones. So this share of a size is tried too. */
const SMALLER = 0.8;
/** Shorter times count as so many milliseconds, because their ratios are noise. */
const LEAST_MS = 4;
const MAX_GROWTH = 15;
const MAX_STALL_MS = 1000;

interface Result {
  readonly reader: Reader;
  readonly shape: Shape;
  readonly timesMs: readonly number[];
}

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    draws: { type: 'string', default: '60' },
    only: { type: 'string', default: '' },
    tokenizer: { type: 'string', multiple: true, default: ['test/agent/fixtures/exports/tokenizer.json'] },
    all: { type: 'boolean', default: false },
  },
});

/** Parsed, as a validator gets it. */
const recordOf = ({ make }: Shape, bytes: number): JsonRecord =>
  JSON.parse(JSON.stringify({ kind: KIND, data: make(bytes) }));

function timeOf({ read }: Reader, record: JsonRecord): number {
  const before = process.threadCpuUsage();
  const startMs = performance.now();
  orUndefined(() => read(record));
  const wallMs = performance.now() - startMs;
  const { user, system } = process.threadCpuUsage(before);
  // The kernel may count processor time in whole ticks.
  return wallMs < LEAST_MS ? wallMs : Math.min(wallMs, (user + system) / 1000);
}

/** Medians of several runs, each on a collected heap. The sizes take turns, because readers remember their last text. */
function steadyTimesOf({ reader, shape }: Result, share: number): number[] {
  const runs = Array.from({ length: REPEATS }, () =>
    SIZES.map((bytes) => {
      const record = recordOf(shape, share * bytes);
      globalThis.gc?.();
      return timeOf(reader, record);
    }),
  );
  return SIZES.map((_, i) => runs.map((timesMs) => timesMs[i]!).sort((a, b) => a - b)[REPEATS >> 1]!);
}

/** A result beyond the aims is measured with more care, because the garbage of the search may have caused it. */
function measured(first: Result): Result {
  if (stallOf(first) > MAX_STALL_MS) return first;
  const once = { ...first, timesMs: SIZES.map((bytes) => timeOf(first.reader, recordOf(first.shape, bytes))) };
  if (!isBeyond(once)) return once;
  const smallerMs = steadyTimesOf(first, SMALLER);
  return { ...first, timesMs: steadyTimesOf(first, 1).map((ms, i) => Math.max(ms, smallerMs[i]!)) };
}

const isBeyond = (result: Result): boolean => growthOf(result) > MAX_GROWTH || stallOf(result) > MAX_STALL_MS;
const stallOf = ({ timesMs }: Result): number => Math.max(...timesMs);
const growthOf = ({ timesMs }: Result): number =>
  Math.max(...timesMs.slice(1).map((ms, i) => ms / Math.max(LEAST_MS, timesMs[i]!)));

function worstOf(results: readonly Result[]): Result[] {
  const by = (figure: typeof stallOf): Result[] => results.toSorted((a, b) => figure(b) - figure(a)).slice(0, 1);
  return [...new Set([...by(growthOf), ...by(stallOf)])];
}

const shapes = shapesOf(Number(options.seed), Number(options.draws));
const samples = shapes.map((shape) => ({ shape, records: SIZES.slice(0, 2).map((bytes) => recordOf(shape, bytes)) }));
const readers = (await allReaders(options.tokenizer)).filter(({ group, name }) =>
  new RegExp(options.only).test(`${group} ${name}`),
);
const results = readers.flatMap((reader) => {
  const tried = samples.map(({ shape, records }) => ({
    reader,
    shape,
    timesMs: records.map((each) => timeOf(reader, each)),
  }));
  return worstOf(tried).map(measured);
});
const groups = Map.groupBy(results, ({ reader }) => (options.all ? reader : reader.group));
const shown = [...groups.values()].flatMap((own) => [...new Set([...worstOf(own), ...own.filter(isBeyond)])]);
const rows = shown.map((result) => [
  result.reader.group,
  result.reader.name.slice(-48),
  result.shape.name,
  ...SIZES.map((_, i) => result.timesMs[i]?.toFixed(1) ?? 'not run'),
  growthOf(result).toFixed(1),
]);
const head = ['group', 'reader', 'record', 'ms, 10 KB', '100 KB', '1 MB', 'growth'];
console.log(table(head, rows).join('\n'));
console.log(`\n${readers.length} readers, ${shapes.length} shapes, seed ${options.seed}.`);
console.log(
  `Worst growth for ten times the bytes: ${Math.max(...results.map(growthOf)).toFixed(1)} (aim: ${MAX_GROWTH}).`,
);
console.log(`Longest stall: ${Math.max(...results.map(stallOf)).toFixed(0)} ms (aim: ${MAX_STALL_MS}).`);
