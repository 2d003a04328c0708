/**
 * Counts imported rows that have no key. A series knows such a row by what it reads of it: the time, the value of `by` and its numbers. So
 * other columns, a column of labels and a further window change nothing about a second run. Rows that one series cannot tell apart are
 * still different rows if their digests differ.
 */
import type { Counter, Placed } from '../../records/windows/counter.ts';
import { numbersText } from './counted-records.ts';
import { idsIn, negated, wordsOf } from './packed-marks.ts';
import type { PageTable } from './pages/page-table.ts';

/** Equal rows as some series read them. */
export interface Copy {
  /** Tells this row from the rows that equal it. */
  readonly identity: string;
  /** The places of the series that read the same values from the row. */
  readonly places: readonly number[];
  /** False if all of them had counted it. */
  readonly isNew: boolean;
  /** True if some of them had counted a row without a key. */
  readonly wasCounted?: boolean;
  /** True for a new row whose key and time an earlier row or an own record has, with other values. */
  readonly isVariant?: boolean;
  /** True for a new row whose key an earlier row has, with another time. */
  readonly reusesKey?: boolean;
}

export interface Pass {
  /** The same for all rows of one pass through a table. */
  readonly run: number;
  /** The series that get the row. */
  readonly places: readonly number[];
  /** For each series, the place of the first one that reads the same from every row. */
  readonly firstReaders: readonly number[];
  readonly nowMs: number;
  /** The time at which the marks are deleted. */
  readonly untilMs: number;
  /** The digest of the row. Undefined if it lacks a field that no series reads any more, so that it may equal any row with that field. */
  readonly digest: number | undefined;
}

interface PassedRow {
  readonly counter: Counter;
  readonly pages: PageTable;
  readonly record: Placed;
  readonly pass: Pass;
}

/** A mark is a page: the last run, an unused number, and pairs of a name and a number. */
class Mark {
  readonly #key: string;
  readonly #pairs = new Map<number, number>();

  constructor(pages: PageTable, key: string, run: number) {
    const [lastRun, , ...pairs] = pages.readMark(key);
    this.#key = key;
    for (let at = 0; at < pairs.length; at += 2)
      if (lastRun === run || Number.isInteger(pairs[at])) this.#pairs.set(pairs[at]!, pairs[at + 1]!);
  }

  get(name: number): number {
    return this.#pairs.get(name) ?? 0;
  }

  /** Returns the new number. */
  add(name: number, more = 1): number {
    this.#pairs.set(name, this.get(name) + more);
    return this.get(name);
  }

  write(pages: PageTable, { run, untilMs }: Pass): void {
    pages.writeMark(this.#key, [run, 0, ...[...this.#pairs].flat()], untilMs);
  }
}

/** The name of a pair that says how many of a series' equal rows have a mark of their own. Those of release 0.2.0 have none. */
const markedIn = (series: number): number => -1 - series;
/**
 * The name of a pair that says how many equal rows the last run has brought to a series. Each series counts for itself: the debit of one
 * row may equal the credit of another.
 */
const broughtTo = (series: number): number => series + 0.5;

export function importKeyless(counter: Counter, pages: PageTable, record: Placed, pass: Pass): Copy[] {
  const keyOf = (row: Placed, place: number): string =>
    `${row.groups[place]}@${counter.hashOf(`${record.timeMs} ${numbersText(row, place, counter.series)}`)}`;
  const former = record.former && { ...record, ...record.former };
  const keys: string[] = [];
  const readings = new Map<string, number[]>();
  for (const place of pass.places) {
    if (record.groups[place] === undefined) continue;
    const first = pass.firstReaders[place]!;
    keys[first] ??= keyOf(former && pages.readMark(keyOf(former, place)).length > 0 ? former : record, place);
    readings.getOrInsert(keys[first], []).push(place);
  }
  const row = { counter, pages, record, pass };
  const copies: Copy[] = [];
  for (const [key, places] of readings)
    copies.push(...(importLone(row, key, places) ?? importReading(row, key, places)));
  return copies;
}

function rowKeyOf(counter: Counter, digest: number, copy: number, readingKey: string): string {
  return `${counter.hashOf(`${digest} ${copy} ${readingKey}`)}r`;
}

/**
 * Most readings have one row, and then one packed mark stands for both marks of {@link importReading}. It has −1 − run, the row's digest,
 * and the negated words of the series that have counted it. The words of the series that this run has reached follow, unless they are the same.
 * For a second row, it writes both marks out, and returns undefined.
 */
function importLone(
  { counter, pages, record, pass }: PassedRow,
  key: string,
  places: readonly number[],
): Copy[] | undefined {
  const stored = pages.readMark(key);
  const [lastRun, digest] = stored.length === 0 ? [pass.run, pass.digest] : [-1 - stored[0]!, stored[1]];
  if (lastRun < 0 || digest === undefined) return undefined;
  const words = stored.slice(2);
  const counted = idsIn(words.filter((word) => word < 0).map(negated));
  const reached = words.at(-1)! > 0 ? idsIn(words.filter((word) => word > 0)) : counted;
  const brought = lastRun === pass.run ? reached : [];
  const ids = places.map((place) => counter.series[place]!.id);
  if (digest !== pass.digest || ids.some((id) => brought.includes(id))) {
    const markOf = (names: readonly number[]): number[] => [lastRun, 0, ...names.flatMap((name) => [name, 1])];
    const names = [...counted, ...reached.map(broughtTo)];
    pages.writeMark(rowKeyOf(counter, digest, 1, key), markOf(names), pass.untilMs);
    pages.writeMark(key, markOf([...names, ...counted.map(markedIn)]), pass.untilMs);
    return undefined;
  }
  const firstAt = places.filter((_, i) => !counted.includes(ids[i]!));
  for (const place of firstAt) counter.count(record, place, pass.nowMs);
  const isAll = brought.length + ids.length === counted.length + firstAt.length;
  const mark = [-1 - pass.run, digest].concat(
    wordsOf(counted.concat(ids)).map(negated),
    isAll ? [] : wordsOf(brought.concat(ids)),
  );
  pages.writeMark(key, mark, pass.untilMs);
  return [{ identity: `${key}1`, places, isNew: firstAt.length > 0, wasCounted: firstAt.length < places.length }];
}

/**
 * The mark of a reading has the number of equal rows that each series has counted. The mark of a row has, for each series that has counted
 * it, its place among those rows. Each reading has marks of its own for rows, because a newer series may tell rows with one digest apart.
 */
function importReading({ counter, pages, record, pass }: PassedRow, key: string, all: readonly number[]): Copy[] {
  const idOf = (place: number): number => counter.series[place]!.id;
  const reading = new Mark(pages, key, pass.run);
  const rows = new Map<number, Mark>();
  const rowAt = (copy: number): Mark | undefined => {
    if (pass.digest !== undefined && !rows.has(copy))
      rows.set(copy, new Mark(pages, rowKeyOf(counter, pass.digest, copy, key), pass.run));
    return rows.get(copy);
  };
  // The mark of the first row with a digest also counts the further ones of a run.
  const alike = Map.groupBy(all, (place) =>
    [reading, rowAt(1)].map((mark) => mark?.add(broughtTo(idOf(place)))).join(),
  );
  const copies = Array.from(alike.values(), (places): Copy => {
    const ids = places.map(idOf);
    const brought = reading.get(broughtTo(ids[0]!));
    const row = rowAt(rowAt(1)?.get(broughtTo(ids[0]!)) ?? 1);
    const hasCounted = (id: number): boolean =>
      brought <= reading.get(id) &&
      (row === undefined || row.get(id) > 0 || reading.get(markedIn(id)) < reading.get(id));
    const firstAt = places.filter((place) => !hasCounted(idOf(place)));
    for (const place of firstAt) {
      reading.add(idOf(place));
      counter.count(record, place, pass.nowMs);
    }
    const ordinal =
      ids.map((id) => row?.get(id)).find(Boolean) ??
      (firstAt.length === places.length ? Math.max(...ids.map((id) => reading.get(id))) : brought);
    for (const id of ids.filter((each) => row?.get(each) === 0)) {
      row!.add(id, ordinal);
      reading.add(markedIn(id));
    }
    return {
      identity: `${key}${ordinal}`,
      places,
      isNew: firstAt.length > 0,
      wasCounted: firstAt.length < places.length,
    };
  });
  for (const mark of [reading, ...rows.values()]) mark.write(pages, pass);
  return copies;
}
