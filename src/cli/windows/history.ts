/** The table of `--history`. Its rows fill the windows before the first row of the main table. */

import { isPqError } from '../../errors.ts';
import type { Counter, Placed } from '../../records/windows/counter.ts';
import { sourcesOf } from '../../records/windows/window-set.ts';
import { dateText } from '../../tables/grid.ts';
import { STREAMED } from '../../tables/limits.ts';
import { ProblemSummary } from '../../tables/problem.ts';
import { namedType, type TableOptions } from '../../tables/row.ts';
import { UsageError } from '../exit.ts';
import { plural } from '../ui/format.ts';
import { labelColumnFor } from './delayed-labels.ts';
import type { WindowFlags } from './options.ts';
import { counterOf, type PlacedRow, PlacedRows, unknownWindow } from './placed-rows.ts';
import { openSources } from './sources.ts';
import { TemporaryPages } from './temporary-pages.ts';

/** Rows with the main table's first time are kept in memory, to find them in the history. */
const MAX_FIRST_ROWS = 1_000_000;

export interface History {
  /** The earliest and the latest time among the rows that count. */
  readonly firstMs: number;
  readonly lastMs: number;
  readonly notes: readonly string[];
  /** The rows that count. Each has a record. */
  rows(counter: Counter): AsyncIterable<PlacedRow>;
}

/** The earliest time of the main table, and how often each content occurs at that time. */
interface Start {
  readonly timeMs: number;
  readonly contents: Map<string, number>;
}

const contentOf = ({ groups, numbers, matches }: Placed): string => JSON.stringify([groups, numbers, matches]);
const timeText = (ms: number): string => dateText(new Date(ms));

/** Throws `USAGE_WINDOWS` if no row counts, and the errors of a table. */
export async function openHistory(
  path: string,
  main: PlacedRows,
  options: TableOptions & WindowFlags,
): Promise<History> {
  const { set } = main;
  // This counter only reads rows, so its disk is never opened.
  const counter = counterOf(set, new TemporaryPages());
  const start = await startOf(main.read(counter));
  const named = (text: string): string => `The history ${path}: ${text}`;
  try {
    // The history need not have every column that --text and --number name.
    const expects: TableOptions['expects'] = (name) => namedType(name, options);
    const table = await openSources(
      path,
      set,
      { ...options, text: [], number: [], expects, limits: STREAMED },
      sourcesOf(set),
    );
    const notes = [...table.notes];
    const label = table.has(main.label ?? '') ? main.label : labelColumnFor(table, set, options, notes);
    const history = await historyOf(new PlacedRows(table, set, label, options, main), counter, start);
    return { ...history, notes: [...notes, ...history.notes].map(named) };
  } catch (error) {
    throw isPqError(error) ? new UsageError(error.code, named(error.message), error.data) : error;
  }
}

async function startOf(rows: AsyncIterable<PlacedRow>): Promise<Start> {
  let start: Start = { timeMs: Infinity, contents: new Map() };
  for await (const { record } of rows) {
    if (record === undefined || record.timeMs > start.timeMs) continue;
    if (record.timeMs < start.timeMs) start = { timeMs: record.timeMs, contents: new Map() };
    const content = contentOf(record);
    if (start.contents.set(content, (start.contents.get(content) ?? 0) + 1).size > MAX_FIRST_ROWS) {
      const message = `More than ${MAX_FIRST_ROWS} rows have the table's first time: --history needs more exact times.`;
      throw new UsageError('USAGE_WINDOWS', message);
    }
  }
  return start;
}

/** Reads the history once, and leaves out the rows that the main table may have too. It uses up the contents of `start`. */
async function historyOf(rows: PlacedRows, counter: Counter, start: Start): Promise<History> {
  const problems = new ProblemSummary();
  /** Places of the rows that repeat one of the main table's first rows. */
  const repeats = new Set<number>();
  const overlaps = ({ timeMs }: Placed, place: number): boolean => timeMs > start.timeMs || repeats.has(place);
  let [read, counted, overlapping, firstMs, lastMs] = [0, 0, 0, Infinity, -Infinity];
  for await (const { row, record } of rows.read(counter)) {
    const place = read++;
    for (const problem of row.problems) if (problem.field === null) problems.add(problem);
    if (record === undefined) continue;
    const twins = record.timeMs === start.timeMs ? (start.contents.get(contentOf(record)) ?? 0) : 0;
    if (twins > 0) {
      start.contents.set(contentOf(record), twins - 1);
      repeats.add(place);
    }
    if (overlaps(record, place)) {
      overlapping += 1;
      continue;
    }
    for (const cause of record.unusable ?? []) problems.add(unknownWindow(row, cause.join(' ')));
    [counted, firstMs, lastMs] = [counted + 1, Math.min(firstMs, record.timeMs), Math.max(lastMs, record.timeMs)];
  }
  const notes = problems.lines();
  if (overlapping > 0)
    notes.push(
      `Left out, so that nothing counts twice: ${plural(overlapping, 'row')} from ${timeText(start.timeMs)} on, when the table begins.`,
    );
  if (counted === 0) {
    const message = `No row can be counted. It needs rows of the kind ${rows.set.kind} from before the table.`;
    throw new UsageError('USAGE_WINDOWS', [message, ...notes].join(' '));
  }
  if (counted + overlapping < read) notes.unshift(`The windows count ${counted} of ${plural(read, 'row')}.`);
  return {
    firstMs,
    lastMs,
    notes,
    async *rows(filled) {
      let place = 0;
      for await (const placed of rows.read(filled)) {
        if (placed.record !== undefined && !overlaps(placed.record, place)) yield placed;
        place += 1;
      }
    },
  };
}
