/** The short benchmark as one screen of 80 columns. Each row is printed as soon as it is measured, so the columns have fixed widths. */
import { type Comparison, isReliable, type Rival, TOLERANCE } from '../../bench/overview.ts';
import { figure, headline, type Report, times } from '../../bench/report.ts';
import type { Terminal } from './terminal.ts';
import { wrapLine } from './wrap.ts';

const WIDTH = 80;
const HEADER = `${' '.repeat(22)}TypeScript  WebAssembly  ratio  best library         ratio`;
const SHORT_NAMES: Readonly<Record<string, string>> = { 'Map of strings': 'string Map' };
const FAIRNESS =
  'All implementations gave the same results. The TypeScript is optimised, but lacks SIMD and fast 64-bit integers, and ' +
  'learning needs Math.fround for equal bits. Its tally, DAG and judging use simpler algorithms.';

export async function printOverview(
  terminal: Terminal,
  rows: AsyncIterable<readonly [title: string, Comparison]>,
  machine: Pick<Report, 'machine' | 'runtime'>,
): Promise<void> {
  const note = (text: string): void => terminal.line(wrapLine(text, Math.min(WIDTH, terminal.width)));
  terminal.line('Time for one operation. At a ratio above 1, WebAssembly is faster.\n');
  terminal.unwrapped(terminal.paint('bold', HEADER));
  const measured: Comparison[] = [];
  const missing = new Set<string>();
  for await (const [title, comparison] of rows) {
    terminal.unwrapped(lineOf(title, comparison));
    measured.push(comparison);
    for (const name of comparison.missing) missing.add(`${name} for ${title.split(',')[0]}`);
  }
  terminal.line();
  if (!measured.every(isReliable)) {
    terminal.line(
      terminal.paint('yellow', `? The machine was too noisy: this ratio may be off by over ${100 * TOLERANCE} %.`),
    );
    terminal.line(terminal.paint('yellow', '  Close other programs, and run the benchmark again.'));
  }
  note(FAIRNESS);
  if (missing.size > 0) note(`Not available here: ${[...missing].join(', ')}.`);
  note(headline(machine));
  terminal.advice('pq bench wasm --all measures more operations and sizes, in several minutes.');
}

function lineOf(title: string, { wasmNs, typescript, library }: Comparison): string {
  const own = `${title.padEnd(22)}${timeOf(typescript.ns).padStart(10)}${timeOf(wasmNs).padStart(13)}${ratioOf(typescript)}`;
  if (library === undefined) return own.trimEnd();
  const name = SHORT_NAMES[library.name] ?? library.name;
  return `${own} ${name.padEnd(11)}${timeOf(library.ns).padStart(8)}${ratioOf(library)}`.trimEnd();
}

function ratioOf({ ratio, isReliable }: Rival): string {
  const text = ratio >= 99.95 ? `${ratio.toFixed(0)}×` : times(ratio);
  return isReliable ? `${text.padStart(7)} ` : `${text}?`.padStart(7).padEnd(8);
}

function timeOf(ns: number): string {
  if (ns < 999.5) return `${figure(ns)} ns`;
  return ns < 999_500 ? `${figure(ns / 1e3)} µs` : `${figure(ns / 1e6)} ms`;
}
