/** Counts the records of one kind, and gives the values of their windows. */
import { hash } from 'node:crypto';
import { ReadRecord, RecordReader } from '../records/reader.ts';
import { MAX_AHEAD_MS } from '../records/time.ts';
import type { Data } from '../records/values.ts';
import {
  addDistinct,
  addReport,
  addSums,
  bucketsAfter,
  fullestOf,
  hasReport,
  mayHold,
  newestOver,
  type Page,
  type Span,
  valueOver,
} from './buckets.ts';
import { bucketMsOf, reachMsOf, type Series } from './series.ts';
import { type Counted, numberOfHash, WindowSources } from './sources.ts';
import { BUCKETS, lateMsOf, sourcesOf, type WindowSet } from './window-set.ts';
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
  /** The node's time. Without it, no record is too late. */
  readonly nowMs?: number;
  /** True to give values also to a late record. They may lack buckets that are deleted. */
  readonly mayBeLate?: boolean;
  /** True to leave out the record itself, and the buckets after it. */
  readonly isQuery?: boolean;
  readonly more?: FurtherRecords;
  /** A stop of the node that a wrong clock may have made up. Windows leave its time out, so they keep the records from before it. */
  readonly stop?: { readonly fromMs: number; readonly toMs: number } | undefined;
}

/** `own`: the judged record was added to the span, or is counted in its pages already. Undefined if the span does not have it. */
interface SeenSpan extends Span {
  readonly own: 'added' | 'counted' | undefined;
  /** For each later bucket that has records of the group: the window that ends there, if it has the judged record too. */
  readonly later: readonly Span[];
  /** The time of {@link Viewpoint.stop} that the span leaves out, milliseconds. */
  readonly skippedMs: number;
}

export class Counter {
  readonly set: WindowSet;
  /** Each one once. */
  readonly series: readonly Series[];
  readonly sources: WindowSources;
  readonly #reader: RecordReader;
  readonly #pages: Pages;
  readonly #secret: string;
  /** For each window, the place of its series and that of its field. */
  readonly #places: readonly { readonly series: number; readonly column: number }[];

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
    this.sources = new WindowSources(set.time, this.series, (text) => this.hashOf(text));
    this.#reader = new RecordReader(sourcesOf(set));
  }

  /** A short keyed hash, as a text of one byte for each character. */
  hashOf(text: string): string {
    return hash('sha256', this.#secret + text, 'binary').slice(0, HASH_BYTES);
  }

  read(record: ReadRecord | Data): Counted {
    return this.sources.of(this.#reader.of(record instanceof ReadRecord ? record : { data: record }));
  }

  /** `nowMs`: the time of a record that states none, and the limit of a stated one. */
  place({ statedMs, groups, numbers, unusable, former }: Counted, nowMs: number, isOwn: boolean): Placed {
    const timeMs = (statedMs ?? nowMs) <= nowMs + MAX_AHEAD_MS ? (statedMs ?? nowMs) : Number.NaN;
    return { statedMs, groups, numbers, unusable, former, isOwn, timeMs };
  }

  /** How long the pages of a series are needed after their last change, milliseconds. */
  keepMsOf(series: Series): number {
    return reachMsOf(series) + MAX_AHEAD_MS + (lateMsOf(this.set) ?? 0);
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
    const series = this.series[place]!;
    const [bucket, member] = [Math.floor(record.timeMs / bucketMsOf(series)), this.memberOf(report.member)];
    const former = report.change < 0 ? record.former?.groups[place] : undefined;
    const isFormer =
      former && hasReport(this.#pages.read(former, series.id, this.spanOf(record, place)), bucket, member);
    const page = this.#change(isFormer ? { ...record, ...record.former } : record, place, nowMs);
    addReport(page, bucket, member, report.change);
    if (report.isOnly) addReport(page, bucket, 0, report.change);
  }

  /** A number above 0 that stands for a member. */
  memberOf(name: string): number {
    return 1 + numberOfHash(this.hashOf(name));
  }

  /** One value for each window. Each has the record itself, once. */
  valuesOf(record: Placed, viewpoint: Viewpoint = {}): WindowValue[] {
    if (Number.isNaN(record.timeMs)) return this.#places.map(() => 'no time');
    const ageMs = viewpoint.mayBeLate ? 0 : (viewpoint.nowMs ?? record.timeMs) - record.timeMs;
    if (ageMs > (lateMsOf(this.set) ?? ageMs)) return this.#places.map(() => 'late');
    const spans = new Array<SeenSpan | undefined>(this.series.length);
    let further: FurtherGroup | undefined;
    for (let place = 0; place < spans.length; place++) {
      const group = record.groups[place];
      if (group === undefined) continue;
      if (place === 0 || group !== record.groups[place - 1]) further = viewpoint.more?.of(group);
      spans[place] = this.#spanAround(record, place, viewpoint, further);
    }
    return this.#places.map(({ series: place, column }, i): WindowValue => {
      const { measure, by, field } = this.set.windows[i]!;
      const unusable = record.unusable && [...record.unusable].find(([path]) => path === field || by.includes(path));
      if (unusable) return `unusable: ${unusable.join(' ')}`;
      const span = spans[place];
      if (span === undefined) return null;
      const series = this.series[place]!;
      if (measure === 'since') {
        if (span.later.length > 0) return 0;
        const ownMs = span.own && (span.own === 'added' ? record.timeMs : viewpoint.countedMs);
        const newestMs = newestOver(span, series.fields.length, ownMs);
        const skippedMs = span.skippedMs > 0 && newestMs < viewpoint.stop!.toMs - MAX_AHEAD_MS ? span.skippedMs : 0;
        return newestMs < 0 ? null : Math.max(0, record.timeMs - newestMs - skippedMs) / 1000;
      }
      const value = valueOver(
        span.later.length === 0 ? span : fullestOf([span, ...span.later], series, measure, column),
        series,
        measure,
        column,
      );
      return value === null || Number.isFinite(value) ? value : 'unknown';
    });
  }

  /** The window of a record in the series at `place`. Most windows are empty, so lists are made only when they get an entry. */
  #spanAround(record: Placed, place: number, viewpoint: Viewpoint, further?: FurtherGroup): SeenSpan {
    const { countedMs, isQuery, nowMs = Number.POSITIVE_INFINITY } = viewpoint;
    const series = this.series[place]!;
    const bucketMs = bucketMsOf(series);
    const last = Math.floor(record.timeMs / bucketMs);
    let first = last - BUCKETS;
    const furthest = isQuery ? last : Math.min(last + BUCKETS, Math.floor((nowMs + MAX_AHEAD_MS) / bucketMs));
    let pages = this.#pagesOver(record, place, first, furthest, further);
    let skippedMs = 0;
    const { stop } = viewpoint;
    if (stop !== undefined && record.timeMs >= stop.toMs - MAX_AHEAD_MS) {
      const stopMs = stop.toMs - stop.fromMs;
      const earlier = Math.floor((record.timeMs - stopMs) / bucketMs) - BUCKETS;
      const end = Math.min(earlier + BUCKETS, Math.floor(first / BUCKETS) * BUCKETS - 1);
      const all = end < earlier ? pages : [...this.#pagesOver(record, place, earlier, end, further), ...pages];
      const [from, to] = [stop.fromMs + MAX_AHEAD_MS, stop.toMs - MAX_AHEAD_MS].map((ms) => Math.floor(ms / bucketMs));
      // A record within the stop shows that its time has passed: the other members went on.
      if (bucketsAfter(all, series, from!, to! - 1) === undefined) [first, pages, skippedMs] = [earlier, all, stopMs];
    }
    // The page that has counted a repeated record may be deleted by now.
    const isCounted =
      countedMs !== undefined &&
      isBetween(countedMs / bucketMs, first, last) &&
      mayHold(pages, series, Math.floor(countedMs / bucketMs), record.numbers[place]!);
    const isAdded = !isCounted && isQuery !== true && this.counts(record, place);
    const own = isAdded ? 'added' : isCounted ? 'counted' : undefined;
    const singles = isAdded ? [record] : [];
    let ends = bucketsAfter(pages, series, last, furthest);
    for (const other of further?.records ?? NONE) {
      const bucket = Math.floor(other.timeMs / bucketMs);
      if (!this.counts(other, place) || !isBetween(bucket, first, furthest)) continue;
      singles.push(other);
      if (bucket > last) ends = (ends ?? new Set<number>()).add(bucket);
    }
    if (ends === undefined) return { first, last, pages, singles, place, own, later: NONE, skippedMs };
    const endingAt = (end: number): Span => {
      const begin = first + end - last;
      const within = singles.filter(({ timeMs }) => isBetween(timeMs / bucketMs, begin, end));
      return { first: begin, last: end, pages, singles: within, place };
    };
    return { ...endingAt(last), own, later: [...ends].sort((a, b) => a - b).map(endingAt), skippedMs };
  }

  /** The pages that may have the buckets `first` … `last` of a record's group, in the series at `place`. */
  #pagesOver(record: Placed, place: number, first: number, last: number, further?: FurtherGroup): Span['pages'] {
    const { id } = this.series[place]!;
    const [group, former = group] = [record.groups[place]!, record.former?.groups[place]];
    let pages: Span['pages'] = NONE;
    for (let at = Math.floor(first / BUCKETS); at * BUCKETS <= last; at++) {
      const stored = this.#pages.read(group, id, at);
      if (stored.length > 0) pages = [...pages, stored];
      if (former !== group) pages = [...pages, this.#pages.read(former, id, at)];
      const unstored = further?.pagesOf?.(place).get(at);
      if (unstored !== undefined) pages = [...pages, unstored];
    }
    return pages;
  }

  #change(record: Placed, place: number, nowMs: number): Page {
    const series = this.series[place]!;
    return this.#pages.change(
      record.groups[place]!,
      series.id,
      this.spanOf(record, place),
      nowMs + this.keepMsOf(series),
    );
  }
}

/** True if a time, counted in buckets, is in one of the buckets `first` … `last`. */
function isBetween(buckets: number, first: number, last: number): boolean {
  return buckets >= first && buckets < last + 1;
}

function hasPage({ groups, timeMs }: Placed, place: number): boolean {
  return groups[place] !== undefined && !Number.isNaN(timeMs);
}
