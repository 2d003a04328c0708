/** Lets windows count the rows of a table in the order in which `pq propose` would send them. */

import { UsageError } from '../../common/errors.ts';
import { Column } from '../../records/column.ts';
import type { RecordReader } from '../../records/reader.ts';
import { countsLabels, type TimedSet } from '../../records/windows/window-set.ts';
import { kindIn, type TableRow } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { type PlacedRow, timeIn } from './placed-rows.ts';
import { movedLimitOf } from './timeline.ts';

const MAX_GROUPS = 4_000_000;
const MAX_MOVED = movedLimitOf(1);
/** The order keeps one time for so many rows. */
const BLOCK_ROWS = 256;

export type SendingOrder =
  | { readonly sorted: 'wholly' | 'by groups' }
  /** `earliestMs`: for each block of rows, the earliest time from there on. */
  | { readonly sorted: 'nearly'; readonly earliestMs: Float64Array; readonly count: number };

/** Throws `RECORD_ORDER`. */
export async function sendingOrder(table: Table, set: TimedSet, reader: RecordReader): Promise<SendingOrder> {
  const { kind, windows } = set;
  const time = new Column(set.time, 'value');
  const isAscending = table.columns.some(({ name, isAscending }) => name === set.time && isAscending);
  if (isAscending || (await isSorted(table, time, reader))) return { sorted: 'wholly' };
  const earliestMs = new Float64Array(Math.ceil(table.count / BLOCK_ROWS)).fill(Infinity);
  const moves = new Moves();
  let [place, largestBytes] = [0, 1];
  for await (const batch of table.batches()) {
    for (const [i, record] of reader.read(batch).entries()) {
      const row = batch[i]!;
      const timeMs = timeIn(record, time) ?? -1;
      const block = Math.floor(place / BLOCK_ROWS);
      if (timeMs >= 0 && (kindIn(row) ?? kind) === kind) {
        moves.add(timeMs, place);
        earliestMs[block] = Math.min(earliestMs[block]!, timeMs);
      }
      place += 1;
      if (row.problems.every(({ field }) => field !== null))
        largestBytes = Math.max(largestBytes, JSON.stringify(row.data).length);
    }
  }
  for (let i = earliestMs.length - 2; i >= 0; i--) earliestMs[i] = Math.min(earliestMs[i]!, earliestMs[i + 1]!);
  const farthest = moves.farthest();
  const limit = movedLimitOf(largestBytes);
  if (farthest === 0) return { sorted: 'wholly' };
  if (farthest <= limit) return { sorted: 'nearly', earliestMs, count: table.count };
  // A table that is sorted by card and then by time is in order for windows by card.
  const common = windows[0]!.by.find((path) =>
    windows.every((each) => each.by.includes(path) && !each.for && !countsLabels(each)),
  );
  if (common && (await isSorted(table, time, reader, new Column(common, 'id')))) return { sorted: 'by groups' };
  const message = `Rows are more than ${limit} places out of the order of time: sort the table by ${set.time}, oldest first.`;
  throw new UsageError('RECORD_ORDER', message, { limit });
}

/** With `by`, it compares only rows of the same group. */
async function isSorted(
  table: Table,
  time: Column<'value'>,
  reader: RecordReader,
  by?: Column<'id'>,
): Promise<boolean> {
  // A column with a similar name can make a value unusable.
  const isNeeded = (name: string): boolean =>
    name === time.path || name === by?.path || reader.names.isDoubtful(name, name) || reader.names.mayHold(name);
  const newestMs = new Map<unknown, number>();
  for await (const batch of table.batches(table.columns.map(({ name }) => name).filter(isNeeded))) {
    for (const record of reader.read(batch)) {
      const timeMs = timeIn(record, time);
      if (timeMs === undefined) continue;
      const group = by && record.value(by);
      const beforeMs = newestMs.get(group);
      if (timeMs < (beforeMs ?? timeMs) || newestMs.size >= MAX_GROUPS) return false;
      // A cell that is not copied would keep its whole piece of the file in memory.
      newestMs.set(beforeMs === undefined && typeof group === 'string' ? structuredClone(group) : group, timeMs);
    }
  }
  return true;
}

/** Finds out how far rows move when they are sorted. It keeps only the rows that a later one may still overtake. */
class Moves {
  readonly #rows: { readonly timeMs: number; readonly place: number }[] = [];
  /** The places that these rows will take, in their order. */
  readonly #places: number[] = [];
  #settledMs = 0;
  #farthest = 0;

  add(timeMs: number, place: number): void {
    if (timeMs < this.#settledMs) this.#farthest = Infinity;
    if (this.#farthest > MAX_MOVED) return;
    this.#rows.push({ timeMs, place });
    if (this.#places.push(place) === 2 * MAX_MOVED) this.#settle(MAX_MOVED);
  }

  /** It is exact up to {@link MAX_MOVED}. */
  farthest(): number {
    this.#settle(this.#rows.length);
    return this.#farthest;
  }

  #settle(count: number): void {
    const places = this.#places.splice(0, count);
    for (const [i, { timeMs, place }] of this.#rows.sort(byTime).splice(0, count).entries()) {
      this.#farthest = Math.max(this.#farthest, Math.abs(place - places[i]!));
      this.#settledMs = timeMs;
    }
  }
}

function byTime(a: { readonly timeMs: number }, b: { readonly timeMs: number }): number {
  return a.timeMs - b.timeMs;
}

interface Turn {
  readonly placed: PlacedRow;
  /** Its number in the file, from 0. */
  readonly place: number;
  readonly timeMs: number;
  /** The caller sets it when it has counted the row. A row without a time is its own result. */
  result: TableRow | undefined;
}

/** Hands out the rows in the order of time, and their results in the order of the file. */
export class Turns {
  readonly #order: SendingOrder;
  /** In the order of the file. */
  readonly #unfinished: Turn[] = [];
  readonly #waiting: Turn[] = [];
  #read = 0;

  constructor(order: SendingOrder) {
    this.#order = order;
  }

  /** Takes the next rows of the file. Returns those that no later row can overtake. */
  due(batch: readonly PlacedRow[]): Turn[] {
    const order = this.#order;
    const waiting = this.#waiting;
    const before = Math.floor(this.#read / BLOCK_ROWS);
    for (const placed of batch) {
      const { timeMs, row } = placed;
      const turn = { placed, place: this.#read++, timeMs, result: Number.isNaN(timeMs) ? row : undefined };
      this.#unfinished.push(turn);
      if (turn.result === undefined) waiting.push(turn);
    }
    if (order.sorted !== 'nearly') return waiting.splice(0);
    const block = Math.floor(this.#read / BLOCK_ROWS);
    if (this.#read === order.count) return waiting.splice(0).sort(byTime);
    if (block === before) return [];
    const early = waiting.sort(byTime).findIndex(({ timeMs }) => timeMs > order.earliestMs[block]!);
    return waiting.splice(0, early < 0 ? waiting.length : early);
  }

  takeResults(): TableRow[] {
    const open = this.#unfinished.findIndex(({ result }) => result === undefined);
    return this.#unfinished.splice(0, open < 0 ? this.#unfinished.length : open).map(({ result }) => result!);
  }
}
