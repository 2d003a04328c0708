/** Lets windows count the rows of a table in the order in which `pq propose` would send them. */

import { isPqError } from '../../errors.ts';
import { Column } from '../../records/column.ts';
import type { RecordReader } from '../../records/reader.ts';
import { countsLabels, type TimedSet } from '../../records/windows/window-set.ts';
import { kindIn } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { UsageError } from '../exit.ts';
import { Timeline } from '../propose/timeline.ts';

const MAX_GROUPS = 4_000_000;

/** The places of the rows in that order. Undefined if the table has it already. Throws `RECORD_ORDER`. */
export async function sendingOrder(
  table: Table,
  { kind, time, windows }: TimedSet,
  reader: RecordReader,
): Promise<Uint32Array | undefined> {
  if (await isSorted(table, new Column(time, 'time'), reader)) return undefined;
  const timeline = new Timeline(table.count, new Map([[kind, { time, reader }]]));
  let [place, largestBytes] = [0, 1];
  for await (const row of table.rows()) {
    timeline.add({ kind: kindIn(row) ?? kind, data: row.data }, place++);
    if (row.problems.every(({ field }) => field !== null))
      largestBytes = Math.max(largestBytes, JSON.stringify(row.data).length);
  }
  try {
    return timeline.order(largestBytes);
  } catch (error) {
    if (!isPqError(error, 'RECORD_ORDER')) throw error;
    // A table that is sorted by card and then by time is in order for windows by card.
    const common = windows[0]!.by.find((path) =>
      windows.every((each) => each.by.includes(path) && !each.for && !countsLabels(each)),
    );
    if (common && (await isSorted(table, new Column(time, 'time'), reader, new Column(common, 'id')))) return undefined;
    const message = `Rows are more than ${error.data.limit} places out of the order of time: sort the table by ${time}, oldest first.`;
    throw new UsageError('RECORD_ORDER', message, error.data);
  }
}

/** Unlike a timeline, this check needs no memory for each row. With `by`, it compares only rows of the same group. */
async function isSorted(table: Table, time: Column<'time'>, reader: RecordReader, by?: Column<'id'>): Promise<boolean> {
  const newestMs = new Map<unknown, number>();
  for await (const row of table.rows()) {
    const record = reader.of(row);
    const timeMs = record.value(time);
    if (typeof timeMs !== 'number') continue;
    const group = by && record.value(by);
    if (timeMs < (newestMs.get(group) ?? timeMs) || newestMs.size >= MAX_GROUPS) return false;
    newestMs.set(group, timeMs);
  }
  return true;
}

/** Gives the items at the places of `order`. Each waits in memory until its turn. */
export async function* reordered<Item>(items: AsyncIterable<Item>, order: Uint32Array): AsyncGenerator<Item> {
  const waiting = new Map<number | undefined, Item>();
  let [place, turn] = [0, 0];
  for await (const item of items) {
    waiting.set(place++, item);
    for (; waiting.has(order[turn]); waiting.delete(order[turn++])) yield waiting.get(order[turn])!;
  }
}

/** The order that undoes `order`. */
export function inverseOf(order: Uint32Array): Uint32Array {
  const inverse = new Uint32Array(order.length);
  for (const [turn, place] of order.entries()) inverse[place] = turn;
  return inverse;
}
