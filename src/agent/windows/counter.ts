/** Counts the records of one kind, and gives the values of their windows. */
import { hash } from 'node:crypto';
import { valueAt } from '../features/values.ts';
import type { ProposalData } from '../proposals.ts';
import {
  addDistinct,
  addReport,
  addSums,
  distinctOver,
  newestOver,
  type Page,
  reportsOver,
  type Span,
  sumOver,
} from './buckets.ts';
import { MAX_AHEAD_MS, recordTimeOf } from './record-time.ts';
import { bucketMsOf, reachMsOf, type Series } from './series.ts';
import { BUCKETS, type WindowSet } from './window-set.ts';
import type { WindowValue } from './window-values.ts';

/** The length of a group's name, which begins the keys of its pages. */
export const HASH_BYTES = 12;
const NOTHING: readonly number[] = [];

/** A page has the buckets of one group, which is a value of `by`, in one series and one span of {@link BUCKETS} buckets. */
export interface Pages {
  /** Empty if there is none. */
  read(group: string, series: number, span: number): ArrayLike<number>;
  /** A page that the caller may change now. It may be deleted after `untilMs`. */
  change(group: string, series: number, span: number, untilMs: number): Page;
}

/** Records that count, but are in no stored page yet. */
export interface FurtherRecords {
  /** Those of one group. Undefined if there are none. */
  of(group: string): FurtherGroup | undefined;
}

/** A few records are given one by one, and many as pages. */
export type FurtherGroup =
  | { readonly records: readonly Placed[] }
  | { readonly pagesOf: (place: number) => ReadonlyMap<number, Page> };

/** The parts of a record that its windows count. Both lists have one entry for each of {@link Counter.series}. */
export interface Counted {
  /** The time that the record states: NaN if it cannot be read, and undefined if its kind has no such field. */
  readonly statedMs: number | undefined;
  /** The keyed hash of `by`; undefined if the record lacks one of its fields. */
  readonly groups: readonly (string | undefined)[];
  /** The number in each field, or the hash of its value; NaN where there is none. */
  readonly numbers: readonly (readonly number[])[];
}

/** A record at its time. */
export interface Placed extends Counted {
  /** NaN if the record has no usable time. It is not counted then. */
  readonly timeMs: number;
  /** True for a record of this member's clients. */
  readonly isOwn: boolean;
}

export interface Viewpoint {
  /** The time at which the record is counted already. Default: it is not. */
  readonly countedMs?: number | undefined;
  /** True to leave the record itself out. */
  readonly isQuery?: boolean;
  readonly more?: FurtherRecords;
}

export class Counter {
  readonly set: WindowSet;
  /** Each one once. */
  readonly series: readonly Series[];
  readonly #pages: Pages;
  readonly #secret: string;
  /** For each window, the place of its series and that of its field. */
  readonly #places: readonly { readonly series: number; readonly column: number }[];
  /** For each series, the first one with the same `by`, and the paths of its fields. */
  readonly #reading: readonly { readonly like: number; readonly by: string[][]; readonly fields: string[][] }[];

  /** `ofWindows`: the series of each window. `secret` keys the hashes. */
  constructor(set: WindowSet, ofWindows: readonly Series[], pages: Pages, secret: string) {
    this.set = set;
    this.series = [...new Set(ofWindows)];
    this.#pages = pages;
    this.#secret = secret;
    this.#places = ofWindows.map((series, i) => ({
      series: this.series.indexOf(series),
      column: series.fields.indexOf(set.windows[i]!.field ?? ''),
    }));
    const stepsOf = (path: string): string[] => path.split('.');
    this.#reading = this.series.map(({ by, fields }) => ({
      like: this.series.findIndex((other) => JSON.stringify(other.by) === JSON.stringify(by)),
      by: by.map(stepsOf),
      fields: fields.map(stepsOf),
    }));
  }

  /** A short keyed hash, as a text of one byte for each character. */
  hashOf(text: string): string {
    return hash('sha256', this.#secret + text, 'binary').slice(0, HASH_BYTES);
  }

  read(data: ProposalData['data']): Counted {
    const groups: (string | undefined)[] = [];
    const numbers = this.#reading.map(({ like, by, fields }, i) => {
      groups.push(like < i ? groups[like] : this.#groupOf(data, by));
      if (fields.length === 0) return NOTHING;
      if (this.series[i]!.type === 'sums') return fields.map((steps) => numberIn(valueAt(data, steps)));
      const text = textIn(valueAt(data, fields[0]!));
      return [text === undefined ? Number.NaN : this.#numberOf(text)];
    });
    const { time } = this.set;
    return { statedMs: time === undefined ? undefined : recordTimeOf(valueAt(data, time.split('.'))), groups, numbers };
  }

  /** `nowMs`: the time of a record that states none, and the limit of a stated one. */
  place({ statedMs, groups, numbers }: Counted, nowMs: number, isOwn: boolean): Placed {
    const timeMs = statedMs ?? nowMs;
    return { statedMs, groups, numbers, isOwn, timeMs: timeMs <= nowMs + MAX_AHEAD_MS ? timeMs : Number.NaN };
  }

  /** True if the series at `place` counts a record. */
  counts(record: Placed, place: number): boolean {
    const series = this.series[place]!;
    return series.type !== 'labels' && (!series.isOwn || record.isOwn) && hasPage(record, place);
  }

  /** The span of the page that has a record's bucket in the series at `place`. */
  spanOf({ timeMs }: Placed, place: number): number {
    return Math.floor(Math.floor(timeMs / bucketMsOf(this.series[place]!)) / BUCKETS);
  }

  /** Adds a record to a page of the series at `place`. */
  addTo(page: Page, { timeMs, numbers }: Placed, place: number): void {
    const series = this.series[place]!;
    const bucket = Math.floor(timeMs / bucketMsOf(series));
    const own = numbers[place]!;
    if (series.type === 'sums') addSums(page, bucket, timeMs, own);
    else if (!Number.isNaN(own[0])) addDistinct(page, bucket, own[0]!);
  }

  /** Counts a record in one series. `nowMs` is the clock by which its page is deleted later. */
  count(record: Placed, place: number, nowMs: number): void {
    if (this.counts(record, place)) this.addTo(this.#change(record, place, nowMs), record, place);
  }

  /**
   * Counts a member's report of a record in a series of labels, or takes it back. `isOnly`: no other member has reported this record.
   */
  report(
    record: Placed,
    place: number,
    report: { member: string; change: 1 | -1; isOnly: boolean },
    nowMs: number,
  ): void {
    if (!hasPage(record, place)) return;
    const page = this.#change(record, place, nowMs);
    const bucket = Math.floor(record.timeMs / bucketMsOf(this.series[place]!));
    addReport(page, bucket, this.memberOf(report.member), report.change);
    if (report.isOnly) addReport(page, bucket, 0, report.change);
  }

  /** A number above 0 that stands for a member. */
  memberOf(name: string): number {
    return 1 + this.#numberOf(name);
  }

  /** One value for each window. Each has the record itself, once. */
  valuesOf(record: Placed, { countedMs, isQuery = false, more }: Viewpoint = {}): WindowValue[] {
    if (Number.isNaN(record.timeMs)) return this.#places.map(() => 'no time');
    let [name, further]: [string?, (FurtherGroup | undefined)?] = [];
    const spans = this.series.map((series, place): (Span & { readonly ownMs: number | undefined }) | undefined => {
      const group = record.groups[place];
      if (group === undefined) return undefined;
      if (group !== name) [name, further] = [group, more?.of(group)];
      const bucketMs = bucketMsOf(series);
      const last = Math.floor(record.timeMs / bucketMs);
      const first = last - BUCKETS;
      const isWithin = (timeMs: number): boolean => timeMs >= first * bucketMs && timeMs < (last + 1) * bucketMs;
      const pages = this.#pagesUpTo(Math.floor(last / BUCKETS), group, place, further);
      const isCounted = countedMs !== undefined && isWithin(countedMs);
      const isAdded = !isCounted && !isQuery && this.counts(record, place);
      const singles = isAdded ? [record] : [];
      if (further !== undefined && 'records' in further)
        for (const other of further.records)
          if (this.counts(other, place) && isWithin(other.timeMs)) singles.push(other);
      const ownMs = isAdded ? record.timeMs : isCounted ? countedMs : undefined;
      return { first, last, pages, singles, place, ownMs };
    });
    return this.#places.map(({ series: place, column }, i): WindowValue => {
      const span = spans[place];
      if (span === undefined) return null;
      const { type, fields } = this.series[place]!;
      const { measure } = this.set.windows[i]!;
      if (type !== 'sums') return type === 'distinct' ? distinctOver(span) : reportsOver(span, measure);
      if (measure === 'since') {
        const newestMs = newestOver(span, fields.length, span.ownMs);
        return newestMs < 0 ? null : Math.max(0, record.timeMs - newestMs) / 1000;
      }
      const value = sumOver(span, fields.length, measure, column);
      return value === null || Number.isFinite(value) ? value : 'unknown';
    });
  }

  /** The pages of a span, and of the span before it. */
  #pagesUpTo(span: number, group: string, place: number, further: FurtherGroup | undefined): ArrayLike<number>[] {
    const { id } = this.series[place]!;
    const pages = [this.#pages.read(group, id, span - 1), this.#pages.read(group, id, span)];
    if (further === undefined || 'records' in further) return pages;
    const bySpan = further.pagesOf(place);
    return [...pages, bySpan.get(span - 1) ?? NOTHING, bySpan.get(span) ?? NOTHING];
  }

  #change(record: Placed, place: number, nowMs: number): Page {
    const series = this.series[place]!;
    const untilMs = nowMs + reachMsOf(series) + MAX_AHEAD_MS;
    return this.#pages.change(record.groups[place]!, series.id, this.spanOf(record, place), untilMs);
  }

  #groupOf(data: ProposalData['data'], by: readonly string[][]): string | undefined {
    const texts = by.map((steps) => textIn(valueAt(data, steps)));
    return texts.includes(undefined) ? undefined : this.hashOf(JSON.stringify([by, texts]));
  }

  #numberOf(text: string): number {
    return Buffer.from(this.hashOf(text), 'latin1').readUIntLE(0, 6);
  }
}

function hasPage({ groups, timeMs }: Placed, place: number): boolean {
  return groups[place] !== undefined && !Number.isNaN(timeMs);
}

/** A table does not say whether 4711 is a number or a text, so both are the same. A list or an object is no value. */
function textIn(value: unknown): string | undefined {
  return value === undefined || typeof value === 'object' ? undefined : String(value);
}

function numberIn(value: unknown): number {
  return typeof value === 'number' || typeof value === 'boolean' ? Number(value) : Number.NaN;
}
