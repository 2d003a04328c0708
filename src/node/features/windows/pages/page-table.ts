/**
 * This folder stores the pages of a node's windows: a bounded cache in front of a compacted log. It may import `src/store`, and the counting
 * in `src/agent/windows`. This file keeps the pages of each group side by side, so that a record reads and writes one entry for each group.
 */
import type { Page } from '../../../../agent/windows/buckets.ts';
import type { Pages } from '../../../../agent/windows/counter.ts';
import { type Expiry, livePages, type StoredPage } from './entry.ts';
import type { RunLog } from './run-log.ts';
import { databaseKeyOf, decodePage, pageKeyOf, pagePlaceOf } from './single-pages.ts';

/** A group and a page take about as much memory as so many numbers. */
const [GROUP_WEIGHT, PAGE_WEIGHT] = [24, 24];
/** Clients choose a record's time, and so the number of a group's pages. Further pages stand alone, each under a key of its own. */
export const MAX_GROUP_PAGES = 64;
/** The series of a mark. In a group, an empty page of this series says that some pages stand alone, and lives as long as they do. */
const NO_SERIES = 0;
const NO_PAGE: Page = [];

export interface TableLimits {
  /** Numbers in each of the cache's two generations. A number takes 8 bytes. */
  readonly generation: number;
  /** Changes that make a flush due. Each flush writes the busy groups again, but packing one blocks the event loop. */
  readonly changedEntries: number;
  readonly changedNumbers: number;
}

const NODE_LIMITS: TableLimits = { generation: 1_000_000, changedEntries: 8000, changedNumbers: 400_000 };

/** The pages under one key: those of a group, one that stands alone, or a mark. */
interface Entry {
  pages: StoredPage[];
  isChanged: boolean;
}

/** Reads a page of format 1 from the database. */
export type FormerPages = (key: Uint8Array) => Uint8Array | undefined;

function pageIn({ pages }: Entry, series: number, span: number): StoredPage | undefined {
  for (let i = 0; i < pages.length; i++) if (pages[i]!.series === series && pages[i]!.span === span) return pages[i];
  return undefined;
}

function weightOf({ pages }: Entry): number {
  let weight = GROUP_WEIGHT;
  for (const { numbers } of pages) weight += PAGE_WEIGHT + numbers.length;
  return weight;
}

/** All methods that read throw `WINDOWS_DAMAGED` and the codes of the disk. */
export class PageTable implements Pages {
  /** Present until the pages of format 1 are migrated. A page that the log lacks is read from there. */
  former: FormerPages | undefined;
  readonly #log: RunLog;
  readonly #limits: TableLimits;
  #young = new Map<string, Entry>();
  #old = new Map<string, Entry>();
  #weight = 0;
  #changed = new Map<string, Entry>();
  #changedNumbers = 0;
  /** The group that was used last. A record reads many pages of few groups. */
  #lastName = '';
  #last: Entry = { pages: [], isChanged: false };

  constructor(log: RunLog, limits = NODE_LIMITS) {
    this.#log = log;
    this.#limits = limits;
  }

  get isChanged(): boolean {
    return this.#changed.size > 0;
  }

  get isFlushDue(): boolean {
    return this.#changed.size >= this.#limits.changedEntries || this.#changedNumbers >= this.#limits.changedNumbers;
  }

  /** Empty if there is none. The caller must not change it. */
  read(group: string, series: number, span: number): Page {
    const entry = this.#group(group);
    const page = pageIn(entry, series, span) ?? this.#alone(entry, group, series, span)?.pages[0];
    return (
      (page ?? (this.former && this.#formerPage(pageKeyOf(group, series, span), series, span)))?.numbers ?? NO_PAGE
    );
  }

  /** A page that the caller may change now. It is deleted after `untilMs`, unless it is changed again. */
  change(group: string, series: number, span: number, untilMs: number): Page {
    const entry = this.#group(group);
    this.#noteChange(group, entry);
    const page = pageIn(entry, series, span) ?? this.#pageToAdd(entry, group, series, span, untilMs);
    if (untilMs > page.untilMs) page.untilMs = untilMs;
    return page.numbers;
  }

  /** Marks are other lists of numbers. They are seldom read twice, and take no room in the cache. Empty if there is none. */
  readMark(key: string): readonly number[] {
    return this.#markOf(key)?.numbers ?? NO_PAGE;
  }

  writeMark(key: string, numbers: Page, untilMs: number): void {
    this.#changed.set(key, { pages: [{ series: NO_SERIES, span: 0, untilMs, numbers }], isChanged: true });
    this.#changedNumbers += numbers.length;
  }

  /** Lets the next flush write a page or a mark of format 1, in its newest state. */
  adopt(key: string): void {
    const place = pagePlaceOf(key);
    if (place !== undefined) return void this.change(place.group, place.series, place.span, 0);
    const mark = this.#markOf(key);
    if (mark !== undefined) this.writeMark(key, mark.numbers, mark.untilMs);
  }

  /** Appends the changes to the log, without the pages whose time has passed. If the disk fails, it throws, and the changes stay. */
  flush(expiry: Expiry): void {
    const changed = this.#changed;
    for (const entry of changed.values()) entry.pages = livePages(entry.pages, expiry);
    this.#log.append([...changed.keys()], (key) => changed.get(key)!.pages, expiry);
    for (const entry of changed.values()) entry.isChanged = false;
    [this.#changed, this.#changedNumbers] = [new Map(), 0];
  }

  /** Lets the cache forget the pages that the log has deleted. */
  expire(expiry: Expiry): void {
    for (const entries of [this.#young, this.#old, this.#changed])
      for (const entry of entries.values()) entry.pages = livePages(entry.pages, expiry);
    this.#lastName = '';
  }

  /** A page that is not inside of its group: it stands alone, is of format 1, or is new. */
  #pageToAdd(entry: Entry, group: string, series: number, span: number, untilMs: number): StoredPage {
    const alone = this.#alone(entry, group, series, span);
    const page = alone?.pages[0] ??
      (this.former && this.#formerPage(pageKeyOf(group, series, span), series, span)) ?? {
        series,
        span,
        untilMs,
        numbers: [],
      };
    if (alone?.pages[0] === undefined && entry.pages.length < MAX_GROUP_PAGES) {
      entry.pages.push(page);
      this.#weight += PAGE_WEIGHT;
      this.#changedNumbers += PAGE_WEIGHT / 2 + page.numbers.length;
      return page;
    }
    const own = alone ?? { pages: [], isChanged: false };
    own.pages = [page];
    this.#keep(pageKeyOf(group, series, span), own);
    this.#noteChange(pageKeyOf(group, series, span), own);
    if (pageIn(entry, NO_SERIES, 0) === undefined)
      entry.pages.push({ series: NO_SERIES, span: 0, untilMs, numbers: [] });
    const sign = pageIn(entry, NO_SERIES, 0)!;
    sign.untilMs = Math.max(sign.untilMs, page.untilMs, untilMs);
    return page;
  }

  #alone(entry: Entry, group: string, series: number, span: number): Entry | undefined {
    return pageIn(entry, NO_SERIES, 0) && this.#entryOf(pageKeyOf(group, series, span));
  }

  #markOf(key: string): StoredPage | undefined {
    const pages = this.#changed.get(key)?.pages ?? this.#log.find(key);
    return pages === undefined ? this.former && this.#formerPage(key, NO_SERIES, 0) : pages[0];
  }

  #formerPage(key: string, series: number, span: number): StoredPage | undefined {
    const value = this.former!(databaseKeyOf(key));
    return value && decodePage(value, series, span);
  }

  #group(name: string): Entry {
    if (name !== this.#lastName) {
      this.#last = this.#entryOf(name) ?? { pages: [], isChanged: false };
      this.#lastName = name;
    }
    return this.#last;
  }

  /** Many groups are new. They get no place in the cache before they change. */
  #entryOf(key: string): Entry | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    let entry = this.#changed.get(key) ?? this.#old.get(key);
    if (entry === undefined) {
      const pages = this.#log.find(key);
      if (pages === undefined) return undefined;
      entry = { pages, isChanged: false };
    }
    this.#keep(key, entry);
    return entry;
  }

  #keep(key: string, entry: Entry): void {
    if (this.#weight > this.#limits.generation) [this.#old, this.#young, this.#weight] = [this.#young, new Map(), 0];
    this.#young.set(key, entry);
    this.#weight += weightOf(entry);
  }

  #noteChange(key: string, entry: Entry): void {
    if (entry.isChanged) return;
    entry.isChanged = true;
    this.#changed.set(key, entry);
    for (const { numbers } of entry.pages) this.#changedNumbers += numbers.length;
  }
}
