/** Counts the records of one kind, and gives the values of their windows. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { ProposalData } from '../proposals.ts';
import { MAX_AHEAD_MS, recordTimeOf } from '../records/time.ts';
import { valueAt } from '../records/values.ts';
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
import { bucketMsOf, reachMsOf, type Series } from './series.ts';
import { BUCKETS, type WindowSet } from './window-set.ts';
import type { WindowValue } from './window-values.ts';

/** The length of a group's name, which begins the keys of its pages. */
export const HASH_BYTES = 12;
const NONE: readonly never[] = [];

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
export interface FurtherGroup {
  readonly records?: readonly Placed[];
  /** The pages of the series at `place`, by span. */
  readonly pagesOf?: (place: number) => ReadonlyMap<number, Page>;
}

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

/** `own`: the judged record was added to the span, or is counted in its pages already. Undefined if the span does not have it. */
interface SeenSpan extends Span {
  readonly own: 'added' | 'counted' | undefined;
}

/** How the values of one series are read from a record. */
interface Reading {
  /** The places of the first series with the same group, and with the same numbers. */
  readonly groupAs: number;
  readonly numbersAs: number;
  /** Paths, split at their dots. */
  readonly by: string[][];
  readonly fields: string[][];
  /** The start of the text whose hash is the group. */
  readonly head: string;
}

export class Counter {
  readonly set: WindowSet;
  /** Each one once. */
  readonly series: readonly Series[];
  readonly #pages: Pages;
  readonly #secret: string;
  /** For each window, the place of its series and that of its field. */
  readonly #places: readonly { readonly series: number; readonly column: number }[];
  /** One for each series. */
  readonly #reading: readonly Reading[];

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
    this.#reading = this.series.map(({ by, type, fields }) => ({
      groupAs: this.series.findIndex((other) => isDeepStrictEqual(other.by, by)),
      numbersAs: this.series.findIndex((other) => other.type === type && isDeepStrictEqual(other.fields, fields)),
      head: `[${JSON.stringify(by.map(stepsOf))},[`,
      by: by.map(stepsOf),
      fields: fields.map(stepsOf),
    }));
  }

  /** A short keyed hash, as a text of one byte for each character. */
  hashOf(text: string): string {
    return hash('sha256', this.#secret + text, 'binary').slice(0, HASH_BYTES);
  }

  read(data: ProposalData['data']): Counted {
    const groups = new Array<string | undefined>(this.series.length);
    const numbers = new Array<readonly number[]>(this.series.length);
    for (let place = 0; place < groups.length; place++) {
      const reading = this.#reading[place]!;
      groups[place] = reading.groupAs < place ? groups[reading.groupAs] : this.#groupOf(data, reading);
      numbers[place] = reading.numbersAs < place ? numbers[reading.numbersAs]! : this.#numbersOf(data, place);
    }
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
  valuesOf(record: Placed, viewpoint: Viewpoint = {}): WindowValue[] {
    if (Number.isNaN(record.timeMs)) return this.#places.map(() => 'no time');
    const spans = new Array<SeenSpan | undefined>(this.series.length);
    let further: FurtherGroup | undefined;
    for (let place = 0; place < spans.length; place++) {
      const group = record.groups[place];
      if (group === undefined) continue;
      if (place === 0 || group !== record.groups[place - 1]) further = viewpoint.more?.of(group);
      spans[place] = this.#spanAround(record, place, viewpoint, further);
    }
    return this.#places.map(({ series: place, column }, i): WindowValue => {
      const span = spans[place];
      if (span === undefined) return null;
      const { type, fields } = this.series[place]!;
      const { measure } = this.set.windows[i]!;
      if (type !== 'sums') return type === 'distinct' ? distinctOver(span) : reportsOver(span, measure);
      if (measure === 'since') {
        const ownMs = span.own && (span.own === 'added' ? record.timeMs : viewpoint.countedMs);
        const newestMs = newestOver(span, fields.length, ownMs);
        return newestMs < 0 ? null : Math.max(0, record.timeMs - newestMs) / 1000;
      }
      const value = sumOver(span, fields.length, measure, column);
      return value === null || Number.isFinite(value) ? value : 'unknown';
    });
  }

  /** The window of a record in the series at `place`. Most windows are empty, so lists are made only when they get an entry. */
  #spanAround(record: Placed, place: number, { countedMs, isQuery }: Viewpoint, further?: FurtherGroup): SeenSpan {
    const series = this.series[place]!;
    const bucketMs = bucketMsOf(series);
    const last = Math.floor(record.timeMs / bucketMs);
    const first = last - BUCKETS;
    const newest = Math.floor(last / BUCKETS);
    let pages: Span['pages'] = NONE;
    for (let at = newest - 1; at <= newest; at++) {
      const stored = this.#pages.read(record.groups[place]!, series.id, at);
      if (stored.length > 0) pages = [...pages, stored];
      const unstored = further?.pagesOf?.(place).get(at);
      if (unstored !== undefined) pages = [...pages, unstored];
    }
    const isCounted = countedMs !== undefined && isBetween(countedMs / bucketMs, first, last);
    const isAdded = !isCounted && isQuery !== true && this.counts(record, place);
    const singles = isAdded ? [record] : [];
    for (const other of further?.records ?? NONE)
      if (this.counts(other, place) && isBetween(other.timeMs / bucketMs, first, last)) singles.push(other);
    return { first, last, pages, singles, place, own: isAdded ? 'added' : isCounted ? 'counted' : undefined };
  }

  #change(record: Placed, place: number, nowMs: number): Page {
    const series = this.series[place]!;
    const untilMs = nowMs + reachMsOf(series) + MAX_AHEAD_MS;
    return this.#pages.change(record.groups[place]!, series.id, this.spanOf(record, place), untilMs);
  }

  /** The hash is that of `[by, texts]` as JSON. */
  #groupOf(data: ProposalData['data'], { by, head }: Reading): string | undefined {
    let texts = '';
    for (const steps of by) {
      const text = textIn(valueAt(data, steps));
      if (text === undefined) return undefined;
      texts += texts === '' ? JSON.stringify(text) : `,${JSON.stringify(text)}`;
    }
    return this.hashOf(`${head}${texts}]]`);
  }

  #numbersOf(data: ProposalData['data'], place: number): readonly number[] {
    const { fields } = this.#reading[place]!;
    if (fields.length === 0) return NONE;
    if (this.series[place]!.type === 'sums') return fields.map((steps) => numberIn(valueAt(data, steps)));
    const text = textIn(valueAt(data, fields[0]!));
    return [text === undefined ? Number.NaN : this.#numberOf(text)];
  }

  #numberOf(text: string): number {
    return Buffer.from(this.hashOf(text), 'latin1').readUIntLE(0, 6);
  }
}

/** True if a time, counted in buckets, is in one of the buckets `first` … `last`. */
function isBetween(buckets: number, first: number, last: number): boolean {
  return buckets >= first && buckets < last + 1;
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
