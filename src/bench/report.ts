/** The report of a benchmark: machine, runtime, rows, and the ratios between their values. */
import { cpus, totalmem } from 'node:os';
import type { Row } from './harness.ts';

/** The content of the file that `--json FILE` of every benchmark writes. */
export interface Report {
  readonly machine: Readonly<Record<string, string | number>>;
  readonly runtime: Readonly<Record<string, string>>;
  readonly rows: readonly Row[];
}

/** Names the machine and the runtime that the rows were measured on. */
export function report(rows: readonly Row[], runtime: Readonly<Record<string, string>> = {}): Report {
  const machine = {
    cpu: cpus()[0]?.model.trim() ?? 'unknown',
    cores: cpus().length,
    memoryBytes: totalmem(),
    platform: process.platform,
    arch: process.arch,
  };
  return { machine, runtime: { node: process.version, v8: process.versions.v8, ...runtime }, rows };
}

/** One line with the machine and the runtime. */
export function headline({ machine, runtime }: Pick<Report, 'machine' | 'runtime'>): string {
  const gigabytes = Math.round(Number(machine.memoryBytes) / 2 ** 30);
  const versions = Object.entries(runtime).map(([name, version]) => `${name} ${version}`);
  return `${machine.cpu}, ${machine.cores} cores, ${gigabytes} GiB, ${machine.platform} ${machine.arch}; ${versions.join(', ')}`;
}

/** The column that the others are compared with, because nodes run on it. */
const OURS = 'simd';

const COLUMN_NAMES = new Map([
  ['twin', 'TypeScript'],
  ['scalar', 'WebAssembly without SIMD'],
  [OURS, 'WebAssembly'],
]);

/** The name of a column in a table. A report in JSON has its key instead. */
export function columnNameOf(column: string): string {
  return COLUMN_NAMES.get(column) ?? column;
}

/** How many times longer a column takes than `simd`; undefined where either was not measured. */
export function ratioOf(row: Row, column: string): number | undefined {
  const [value, ours] = [row.values[column], row.values[OURS]];
  return value === undefined || ours === undefined ? undefined : value / ours;
}

/** The fastest library of a row. */
export function bestLibrary(row: Row): string | undefined {
  const there = row.libraries.filter((name) => row.values[name] !== undefined);
  return there.sort((a, b) => row.values[a]! - row.values[b]!)[0];
}

/** The columns of some rows, in the order of their first occurrence. */
export function columnsOf(rows: readonly Row[]): string[] {
  const libraries = new Set(rows.flatMap((row) => row.libraries));
  const own = new Set(rows.flatMap((row) => Object.keys(row.values)).filter((name) => !libraries.has(name)));
  return [...own, ...libraries];
}

/** A target of a row, with its result. */
export interface Target {
  readonly row: Row;
  readonly against: string;
  readonly atLeast: number;
  /** Undefined where one of the columns was not measured. */
  readonly ratio: number | undefined;
  readonly verdict: 'met' | 'missed' | 'not measured';
}

export function targetsOf(rows: readonly Row[]): Target[] {
  return rows.flatMap((row) =>
    Object.entries(row.targets).map(([against, atLeast]): Target => {
      const ratio = ratioOf(row, against);
      const verdict = ratio === undefined ? 'not measured' : ratio >= atLeast ? 'met' : 'missed';
      return { row, against, atLeast, ratio, verdict };
    }),
  );
}

/** A number with three digits, or with all digits before the point. */
export function figure(value: number): string {
  if (value >= 99.95) return value.toFixed(0);
  return value >= 9.995 ? value.toFixed(1) : value >= 0.9995 ? value.toFixed(2) : value.toFixed(3);
}

/** Half of the spread from the tenth to the ninetieth percentile, e.g. `±7%`. Empty where nothing was measured. */
export function spreadOf(row: Row, column: string): string {
  const [value, spread] = [row.values[column], row.spread[column]];
  return value === undefined || spread === undefined ? '' : `±${Math.round((50 * (spread[1] - spread[0])) / value)}%`;
}

/** A ratio such as `5.5×`, or a dash if there is none. */
export function times(ratio: number | undefined): string {
  return ratio === undefined ? '–' : `${ratio.toFixed(1)}×`;
}
