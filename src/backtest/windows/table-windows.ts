/**
 * The windows of a table. They give the values of a validator's `Counter`, with the same functions for buckets and measures. But a table
 * comes in the order of time and has no records in flight. So a group needs only its live buckets.
 *
 * The validator's kernel does not serve here. With its store of pages, a row takes three times as long. With pages in memory, it needs more
 * memory, and its addresses end at 2 GiB.
 */
import { freemem, totalmem } from 'node:os';
import {
  addReport,
  addRow,
  addToPage,
  bucketsAfter,
  fullestOf,
  hasLeft,
  newestOver,
  valueOver,
  widthOf,
  widthReadBy,
} from '../../records/windows/buckets.ts';
import { type Counter, spanOf } from '../../records/windows/counter.ts';
import { bucketMsOf, reachMsOf, type Series } from '../../records/windows/series.ts';
import { BUCKETS, emptyValueOf, type Measure } from '../../records/windows/window-set.ts';
import type { PlainValue, WindowValue } from '../../records/windows/window-values.ts';
import { DelayedLabels } from './delayed-labels.ts';
import { GroupBuckets } from './group-buckets.ts';
import { LiveGroups } from './live-groups.ts';
import type { SeriesColumns, WindowColumns } from './window-columns.ts';

/** The memory is checked after so many entries. */
const CHECKED_ENTRIES = 64;
/** Some systems report little free memory, because they fill it with caches. */
const MIN_FREE_BYTES = 2 ** 31;

/** A row at its time. Its {@link WindowColumns} begin at `at`. */
export interface Entry {
  readonly timeMs: number;
  readonly values: Float64Array;
  readonly at: number;
}

/**
 * `table`: no row is older than the one before. `groups`: that holds within each group. `none`: it does not even hold there, because a mask
 * or the loose form joins groups.
 */
export type Sorting = 'table' | 'groups' | 'none';

interface SeriesWindow {
  /** Its place among the values of the counter. */
  readonly place: number;
  readonly measure: Measure;
  readonly column: number;
  readonly empty: 0 | null;
}

/** The buckets of one series. It is also the span of the row that is being counted, and that row as a single record. */
class SeriesWindows {
  readonly series: Series;
  readonly columns: SeriesColumns;
  readonly windows: readonly SeriesWindow[];
  readonly rows: GroupBuckets;
  first = 0;
  last = 0;
  isFirstGone = false;
  bucket = 0;
  timeMs = Number.NaN;
  values: Float64Array = new Float64Array(0);
  at = 0;
  readonly #bucketMs: number;
  #entry: Entry | undefined;
  #group = -1;

  constructor({ counter, series }: WindowColumns, place: number) {
    this.columns = series[place]!;
    this.windows = counter.places.flatMap(({ window: at, series: own, column }, i) => {
      const window = counter.set.windows[at]!;
      return own === place ? { place: i, measure: window.measure, column, empty: emptyValueOf(window) } : [];
    });
    const cutWidth = Math.max(...this.windows.map(({ measure, column }) => widthReadBy(measure, column)));
    this.series = { ...counter.series[place]!, cutWidth };
    this.rows = new GroupBuckets(widthOf(this.series));
    this.#bucketMs = bucketMsOf(this.series);
  }

  /** Turns to the rows of a group at the time of an entry. Returns false if no window reaches that time any more. */
  open(entry: Entry, group: number, passedMs: number, sorting: Sorting): boolean {
    if (entry === this.#entry && group === this.#group) return true;
    const { timeMs, values, at } = entry;
    const { rows } = this;
    const bucket = Math.floor(timeMs / this.#bucketMs);
    rows.oldest = Math.floor(passedMs / this.#bucketMs) - BUCKETS;
    if (bucket < rows.oldest) return false;
    this.#entry = entry;
    this.#group = group;
    this.bucket = bucket;
    this.first = bucket - BUCKETS;
    this.last = bucket;
    this.timeMs = timeMs;
    this.values = values;
    this.at = at + this.columns.numbers;
    rows.open(group, sorting === 'none' ? rows.oldest : Math.max(rows.oldest, this.first));
    return true;
  }

  /** Writes the values of the open entry. `hasOwn`: true if it lies in its own windows. */
  writeValues(hasOwn: boolean, values: PlainValue[], sorting: Sorting): void {
    const { rows, series } = this;
    const length = rows.to - rows.from;
    if (hasOwn) addRow(rows, series, this);
    const later = sorting === 'none' ? bucketsAfter(rows, series, this.last, this.last + BUCKETS) : undefined;
    const moved = later && [...later].sort((a, b) => a - b).map((last) => ({ first: last - BUCKETS, last, rows }));
    const spans = moved && [this, ...moved];
    this.isFirstGone = hasLeft(this, series, this.timeMs - series.overMs);
    for (const { place, measure, column, empty } of this.windows) {
      if (measure === 'since') {
        const newestMs = spans ? this.timeMs : newestOver(this, series, hasOwn ? this.timeMs : Number.NaN);
        values[place] = newestMs < 0 ? null : Math.max(0, this.timeMs - newestMs) / 1000;
      } else {
        const value = valueOver(spans ? fullestOf(spans, series, measure, column) : this, series, measure, column);
        values[place] = value === null ? empty : Number.isFinite(value) ? value : 'unknown';
      }
    }
    rows.resize(length);
  }

  /** Counts the open entry. */
  count(): void {
    const { rows, series } = this;
    addToPage(rows, series, this);
    if (series.type !== 'sums') return;
    const width = widthOf(series);
    const { numbers, from, to } = rows;
    let own = to - width;
    while (numbers[own] !== this.bucket) own -= width;
    // A history may be in any order. A counter adds up the buckets of an earlier span first, and the last bits of a sum depend on that.
    let at = own;
    while (at > from && spanOf(numbers[at - width]!) > spanOf(this.bucket)) at -= width;
    if (at < own) {
      const row = numbers.slice(own, own + width);
      numbers.copyWithin(at + width, at, own).set(row, at);
    }
  }
}

/** Half of the memory of this machine or container, or less if other programs use it. */
function memoryForWindows(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, Math.max(freemem(), MIN_FREE_BYTES)) / 2;
}

/** Its methods throw `WINDOWS_DISK`. */
export class TableWindows {
  /** The order of the rows that ask for their windows. */
  sorting: Sorting = 'table';
  readonly #counter: Counter;
  readonly #series: readonly SeriesWindows[];
  /** The values of a row without groups. */
  readonly #missing: readonly PlainValue[];
  readonly #width: number;
  readonly #labels: DelayedLabels;
  /** The groups of each `by`, under its column. */
  readonly #tables = new Map<number, LiveGroups>();
  readonly #maxBytes = memoryForWindows();
  #entries = 0;
  /** The columns with fingerprints of groups. */
  readonly #keys: { readonly column: number; readonly groups: LiveGroups }[] = [];
  /** For each series, the places of its group and of its lookup among {@link #keys}. */
  readonly #keyPlaces: readonly { readonly group: number; readonly lookup: number }[];
  /** The number of each group of {@link #entry}; -1 where it has none. */
  readonly #numbers: number[] = [];
  #entry: Entry | undefined;
  /** No later row asks for its windows at an earlier time. */
  #passedMs: number;

  /** `labelDelayMs`: the time after which a label counts. `startMs`: the earliest time among the rows that will ask for their windows. */
  constructor(columns: WindowColumns, labelDelayMs: number, startMs = 0) {
    const { series, places } = columns.counter;
    this.#counter = columns.counter;
    this.#series = series.map((_, place) => new SeriesWindows(columns, place));
    this.#missing = places.map(() => null);
    this.#width = columns.width;
    this.#labels = new DelayedLabels((entry) => this.#report(entry), labelDelayMs);
    this.#passedMs = startMs;
    const tables = this.#tables;
    for (const [group, same] of Map.groupBy(this.#series, (each) => each.columns.group)) {
      const reachMs = Math.max(...same.map((each) => reachMsOf(each.series)));
      const stores = same.map(({ rows }) => rows);
      tables.set(group, new LiveGroups(reachMs, stores));
    }
    const placeOf = (column: number, groups: LiveGroups): number => {
      const known = this.#keys.findIndex((key) => key.column === column && key.groups === groups);
      return known < 0 ? this.#keys.push({ column, groups }) - 1 : known;
    };
    this.#keyPlaces = columns.series.map(({ group, lookup }) => ({
      group: placeOf(group, tables.get(group)!),
      lookup: placeOf(lookup, tables.get(group)!),
    }));
  }

  /** One value for each window. The entry is not counted yet. */
  valuesOf(entry: Entry): WindowValue[] {
    if (this.sorting === 'table') this.#passedMs = entry.timeMs;
    this.#labels.showUpTo(entry.timeMs);
    const numbers = this.#numbersOf(entry);
    for (let place = 0; place < this.#series.length; place++)
      this.#series[place]!.rows.prefetch(Math.max(0, numbers[this.#keyPlaces[place]!.lookup]!));
    const values = this.#missing.slice();
    for (let place = 0; place < this.#series.length; place++) {
      const own = this.#series[place]!;
      const lookup = numbers[this.#keyPlaces[place]!.lookup]!;
      if (lookup < 0) continue;
      own.open(entry, lookup, this.#passedMs, this.sorting);
      const { only, type } = own.series;
      own.writeValues(
        only === undefined && type !== 'labels' && this.#groupOf(entry, place) === lookup,
        values,
        this.sorting,
      );
    }
    return this.#counter.joined(values);
  }

  /** Counts an entry in the series at these places. `isReported`: its label is "reject". */
  count(entry: Entry & { readonly isReported: boolean }, places: readonly number[]): void {
    for (const place of places) {
      const own = this.#series[place]!;
      if (own.series.type !== 'labels' && this.#open(entry, place)) own.count();
    }
    if (entry.isReported) this.#labels.add(entry, this.#width, this.#passedMs);
  }

  /** Frees the disk. */
  async close(): Promise<void> {
    for (const groups of this.#tables.values()) await groups.close();
  }

  #makeRoom(): void {
    const tables = [...this.#tables.values()].sort((a, b) => b.bytes - a.bytes);
    if (tables.reduce((sum, { bytes }) => sum + bytes, 0) > this.#maxBytes) tables[0]!.spill();
  }

  /** Counts the label "reject" of an entry, as the report of one member. */
  #report(entry: Entry): void {
    for (const [place, own] of this.#series.entries()) {
      if (own.series.type !== 'labels' || !this.#open(entry, place)) continue;
      for (const member of [1, 0]) addReport(own.rows, own.bucket, member, 1);
    }
  }

  #open(entry: Entry, place: number): boolean {
    const group = this.#groupOf(entry, place);
    return group >= 0 && this.#series[place]!.open(entry, group, this.#passedMs, this.sorting);
  }

  /** The number of the group in which an entry counts; -1 if there is none. */
  #groupOf(entry: Entry, place: number): number {
    const { match } = this.#series[place]!.columns;
    if (match !== undefined && entry.values[entry.at + match] === 0) return -1;
    return this.#numbersOf(entry)[this.#keyPlaces[place]!.group]!;
  }

  #numbersOf(entry: Entry): readonly number[] {
    if (entry === this.#entry) return this.#numbers;
    this.#entry = entry;
    if (++this.#entries % CHECKED_ENTRIES === 0) this.#makeRoom();
    const { values, at, timeMs } = entry;
    for (let i = 0; i < this.#keys.length; i++) {
      const { column, groups } = this.#keys[i]!;
      this.#numbers[i] = Number.isNaN(values[at + column])
        ? -1
        : groups.numberOf(values, at + column, timeMs, this.#passedMs);
    }
    return this.#numbers;
  }
}
