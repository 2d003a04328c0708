/**
 * Counts imported rows that have no key. A series knows such a row by what it reads of it: the time, the value of `by` and its numbers. So
 * other columns, a column of labels and a further window change nothing about a second run. Rows that one series cannot tell apart are
 * still different rows if their digests differ.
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
  /** True for a new row whose key and time an earlier row has, with other values. */
  readonly isVariant?: boolean;
}

export interface Pass {
  /** The same for all rows of one pass through a table. */
  readonly run: number;
  readonly nowMs: number;
  /** The time at which the marks are deleted. */
  readonly untilMs: number;
  /** The digest of the row. Undefined if it lacks a field that no series reads any more, so that it may equal any row with that field. */
  readonly digest: number | undefined;
}

/** A mark is a page: the last run, the equal rows that this run has brought, and pairs of a name and a number. */
class Mark {
  readonly key: string;
  /** Includes the present row. */
  readonly copies: number;
  readonly #pairs = new Map<number, number>();

  constructor(pages: PageTable, key: string, run: number) {
    const [lastRun, before = 0, ...pairs] = pages.readMark(key);
    this.key = key;
    this.copies = lastRun === run ? before + 1 : 1;
    for (let at = 0; at < pairs.length; at += 2) this.#pairs.set(pairs[at]!, pairs[at + 1]!);
  }

  get(name: number): number {
    return this.#pairs.get(name) ?? 0;
  }

  set(name: number, value: number): void {
    this.#pairs.set(name, value);
  }

  write(pages: PageTable, { run, untilMs }: Pass): void {
    pages.writeMark(this.key, [run, this.copies, ...[...this.#pairs].flat()], untilMs);
  }
}

/** The name of a pair that says how many of a series' equal rows have a mark of their own. Those of release 0.2.0 have none. */
const markedIn = (series: number): number => -1 - series;

/**
 * The mark of a reading has the number of equal rows that each series has counted. The mark of a row has, for each series that has counted
 * it, its place among those rows.
 */
export function importKeyless(counter: Counter, pages: PageTable, record: Placed, pass: Pass): Copy[] {
  const keyOf = ({ groups, numbers }: Pick<Placed, 'groups' | 'numbers'>, place: number): string =>
    `${groups[place]}@${counter.hashOf(`${record.timeMs} ${numbers[place]!.join()}`)}`;
  const { former } = record;
  const readings = Map.groupBy(
    counter.series.keys().filter((place) => record.groups[place] !== undefined),
    (place) => keyOf(former && pages.readMark(keyOf(former, place)).length > 0 ? former : record, place),
  );
  return Array.from(readings, ([key, places]): Copy => {
    const [reading, row] = [new Mark(pages, key, pass.run), markOfRow(counter, pages, key, pass)];
    const ids = places.map((place) => counter.series[place]!.id);
    const hasCounted = (id: number): boolean =>
      reading.copies <= reading.get(id) &&
      (row === undefined || row.get(id) > 0 || reading.get(markedIn(id)) < reading.get(id));
    const firstAt = places.filter((_, i) => !hasCounted(ids[i]!));
    for (const place of firstAt) {
      const { id } = counter.series[place]!;
      reading.set(id, reading.get(id) + 1);
      counter.count(record, place, pass.nowMs);
    }
    const ordinal =
      ids.map((id) => row?.get(id)).find(Boolean) ??
      (firstAt.length === places.length ? Math.max(...ids.map((id) => reading.get(id))) : reading.copies);
    for (const id of ids.filter((each) => row?.get(each) === 0)) {
      row!.set(id, ordinal);
      reading.set(markedIn(id), reading.get(markedIn(id)) + 1);
    }
    reading.write(pages, pass);
    row?.write(pages, pass);
    return { identity: `${key}${ordinal}`, places, isNew: firstAt.length > 0, firstAt };
  });
}

/**
 * The mark of the first row with a digest also counts the further ones of a run. Each reading counts for itself, because a newer series
 * may tell rows with one digest apart, and their order may change.
 */
function markOfRow(counter: Counter, pages: PageTable, reading: string, pass: Pass): Mark | undefined {
  if (pass.digest === undefined) return undefined;
  const markOf = (copy: number): Mark =>
    new Mark(pages, `${counter.hashOf(`${pass.digest} ${copy} ${reading}`)}r`, pass.run);
  const first = markOf(1);
  if (first.copies === 1) return first;
  first.write(pages, pass);
  return markOf(first.copies);
}
