/**
 * Counts imported rows that have no key. A series knows such a row by what it reads of it: the time, the value of `by` and its numbers. So
 * other columns, a column of labels and a further window change nothing about a second run.
 */
import type { Counter, Placed } from '../../../agent/windows/counter.ts';
import type { PageTable } from './pages/page-table.ts';

/** Equal rows as some series read them. */
export interface Copy {
  /** Tells this row from the rows that equal it. */
  readonly identity: string;
  /** The places of the series that read the same values from the row. */
  readonly places: readonly number[];
  /** False if all of them had counted it. */
  readonly isNew: boolean;
  /** The places of those that had not got it from an import. */
  readonly firstAt: readonly number[];
}

export interface Pass {
  /** The same for all rows of one pass through a table. */
  readonly run: number;
  readonly nowMs: number;
  /** The time at which the marks are deleted. */
  readonly untilMs: number;
}

/** A mark is a page: the last run, the equal rows that it has brought, and for each series its id and the equal rows that it has counted. */
export function importKeyless(counter: Counter, pages: PageTable, record: Placed, pass: Pass): Copy[] {
  const keyOf = ({ groups, numbers }: Pick<Placed, 'groups' | 'numbers'>, place: number): string =>
    `${groups[place]}@${counter.hashOf(`${record.timeMs} ${numbers[place]!.join()}`)}`;
  const { former } = record;
  const readings = Map.groupBy(
    counter.series.keys().filter((place) => record.groups[place] !== undefined),
    (place) => keyOf(former && pages.readMark(keyOf(former, place)).length > 0 ? former : record, place),
  );
  return Array.from(readings, ([key, places]) => {
    const [run, before = 0, ...counts] = pages.readMark(key);
    const copies = run === pass.run ? before + 1 : 1;
    const firstAt: number[] = [];
    for (const place of places) {
      const { id } = counter.series[place]!;
      const found = counts.findIndex((each, i) => i % 2 === 0 && each === id);
      const at = found < 0 ? counts.push(id, 0) - 1 : found + 1;
      if (counts[at]! >= copies) continue;
      counts[at] = copies;
      counter.count(record, place, pass.nowMs);
      firstAt.push(place);
    }
    pages.writeMark(key, [pass.run, copies, ...counts], pass.untilMs);
    return { identity: `${key}${copies}`, places, isNew: firstAt.length > 0, firstAt };
  });
}
