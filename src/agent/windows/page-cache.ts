/** Lists of numbers by key, on a disk behind a bounded cache. Changes stay in memory until {@link PageCache.flush}. */
import type { Page } from './buckets.ts';
import { HASH_BYTES, type Pages } from './counter.ts';
import { KeyGaps } from './key-gaps.ts';

/** The first byte of each key on the disk. Keys of other tables must begin with another one. */
export const PAGE_TABLE = 'w';
/** The entries for a group and for a page take about as much memory as so many numbers. */
const [GROUP_WEIGHT, SLOT_WEIGHT] = [32, 16];
/** A group with so many pages forgets its unchanged ones. Each window needs two. */
const MAX_SLOTS = 256;

export interface CacheLimits {
  /** Numbers in each of the cache's two generations. A number takes 8 bytes, or more while its page has room to grow. */
  readonly generation: number;
  /** Changes that make a flush due. */
  readonly changedGroups: number;
  readonly changedPages: number;
  readonly changedNumbers: number;
}

/**
 * Each flush writes the busy groups again, so flushes should be rare. But packing one blocks the event loop, and each changed group or mark
 * takes a page of memory in LMDB's transaction, because keys are hashes.
 */
const NODE_LIMITS: CacheLimits = {
  generation: 700_000,
  changedGroups: 8000,
  changedPages: 24_000,
  changedNumbers: 400_000,
};

const NO_PAGE: Page = [];

export interface PageWrite {
  readonly key: Uint8Array;
  /** Absent to delete the key. */
  readonly value?: Uint8Array;
}

export interface PageDisk {
  get(key: Uint8Array): Uint8Array | undefined;
  /** All or nothing, and in the order of the calls. The writes are durable, and can be read, when it has ended. */
  writeThrough(writes: readonly PageWrite[]): Promise<void> | void;
}

/** A stored page is its time of deletion and then its numbers, each as a little-endian float64. */
export function deletionTimeOf(value: Uint8Array): number {
  return new DataView(value.buffer, value.byteOffset).getFloat64(0, true);
}

interface Entry {
  /** An empty page is deleted from the disk. */
  page: Page;
  /** Its time of deletion, while it is changed. */
  untilMs: number;
  /** The number of the first flush that has its last change; 0 while the disk has the same page. */
  flush: number;
}

/** One page of a group. */
interface Slot extends Entry {
  readonly series: number;
  readonly span: number;
}

/** The pages of one group are neighbours on the disk. */
function keyOf(group: string, series: number, span: number): string {
  return `${group}${series}.${span}`;
}

/**
 * A record reads many pages of few groups, so the cache finds a group first. Marks are other pages, which are seldom read twice and take no
 * room in the cache. Keys are texts of one byte for each character.
 */
export class PageCache implements Pages {
  readonly #disk: PageDisk;
  readonly #limits: CacheLimits;
  readonly #gaps = new KeyGaps();
  #young = new Map<string, Slot[]>();
  #old = new Map<string, Slot[]>();
  #weight = 0;
  /** The group that was used last. */
  #group = '';
  #slots: Slot[] = [];
  readonly #changedGroups = new Map<string, Slot[]>();
  readonly #changedMarks = new Map<string, Entry>();
  #nextFlush = 1;
  /** The changes that no flush is writing. */
  #unwritten = { groups: 0, pages: 0, numbers: 0 };

  constructor(disk: PageDisk, limits = NODE_LIMITS) {
    this.#disk = disk;
    this.#limits = limits;
  }

  /** Empty if there is none. The caller must not change it. */
  read(group: string, series: number, span: number): Page {
    // Many groups are new. They get no place in the cache before they change.
    if (group !== this.#group && this.#gaps.has(group) && !this.#changedGroups.has(group)) return NO_PAGE;
    return this.#slotOf(group, series, span).page;
  }

  /** A page that the caller may change now. It is deleted after `untilMs`, unless it is changed again. */
  change(group: string, series: number, span: number, untilMs: number): Page {
    const slot = this.#slotOf(group, series, span);
    if (slot.flush !== this.#nextFlush) {
      if (!this.#slots.some(({ flush }) => flush === this.#nextFlush)) {
        this.#changedGroups.set(group, this.#slots);
        this.#unwritten.groups++;
      }
      slot.flush = this.#nextFlush;
      if (slot.page === NO_PAGE) slot.page = [];
      this.#unwritten.pages++;
      this.#unwritten.numbers += slot.page.length;
      this.#weight += SLOT_WEIGHT;
    }
    slot.untilMs = Math.max(slot.untilMs, untilMs);
    return slot.page;
  }

  /** Empty if there is none. */
  readMark(key: string): readonly number[] {
    return this.#load(key);
  }

  writeMark(key: string, page: Page, untilMs: number): void {
    this.#changedMarks.set(key, { page, untilMs, flush: this.#nextFlush });
    this.#unwritten.groups++;
    this.#unwritten.pages++;
    this.#unwritten.numbers += page.length;
  }

  get isFlushDue(): boolean {
    const { groups, pages, numbers } = this.#unwritten;
    const { changedGroups, changedPages, changedNumbers } = this.#limits;
    return groups >= changedGroups || pages >= changedPages || numbers >= changedNumbers;
  }

  get isChanged(): boolean {
    return this.#changedGroups.size + this.#changedMarks.size > 0;
  }

  /** Writes the changes together with `others`. Pages may change meanwhile. If the disk fails, the changes stay. */
  async flush(others: readonly PageWrite[] = []): Promise<void> {
    const [flush, taken] = [this.#nextFlush++, this.#unwritten];
    this.#unwritten = { groups: 0, pages: 0, numbers: 0 };
    try {
      await this.#disk.writeThrough([...this.#changes(), ...others]);
    } catch (error) {
      for (const count of ['groups', 'pages', 'numbers'] as const) this.#unwritten[count] += taken[count];
      throw error;
    }
    for (const [key, mark] of this.#changedMarks) {
      this.#gaps.close(key);
      if (mark.flush <= flush) this.#changedMarks.delete(key);
    }
    for (const [group, slots] of this.#changedGroups) {
      this.#gaps.close(group);
      for (const slot of slots) if (slot.flush <= flush) slot.flush = slot.untilMs = 0;
      if (slots.every((slot) => slot.flush === 0)) this.#changedGroups.delete(group);
    }
  }

  /** A page may have been changed after its deletion, so the groups come last. */
  #changes(): PageWrite[] {
    const writes = Array.from(this.#changedMarks, ([key, mark]) => writeOf(key, mark));
    for (const [group, slots] of this.#changedGroups)
      for (const slot of slots) if (slot.flush > 0) writes.push(writeOf(keyOf(group, slot.series, slot.span), slot));
    return writes;
  }

  /** Notes that the disk has no page between these two of its keys. Without `before`, it has none behind `after`. */
  noteGap(after: Buffer, before: Buffer | undefined): void {
    this.#gaps.open(after.toString('latin1', 1), before?.toString('latin1', 1));
  }

  /** Deletes a stored page by its key on the disk, unless it has changed since. */
  delete(stored: Buffer): void {
    const key = stored.toString('latin1', 1);
    const group = key.slice(0, HASH_BYTES);
    const slot = this.#cached(group)?.find(({ series, span }) => keyOf(group, series, span) === key);
    if (this.#changedMarks.has(key) || (slot?.flush ?? 0) > 0) return;
    this.writeMark(key, NO_PAGE, 0);
    if (slot !== undefined) slot.page = NO_PAGE;
  }

  #cached(group: string): Slot[] | undefined {
    return this.#young.get(group) ?? this.#changedGroups.get(group) ?? this.#old.get(group);
  }

  #slotOf(group: string, series: number, span: number): Slot {
    if (group !== this.#group) this.#use(group);
    const slots = this.#slots;
    for (const slot of slots) if (slot.series === series && slot.span === span) return slot;
    const page = this.#gaps.has(group) ? NO_PAGE : this.#load(keyOf(group, series, span));
    const slot = { series, span, page, untilMs: 0, flush: 0 };
    if (slots.length >= MAX_SLOTS) slots.splice(0, slots.length, ...slots.filter(({ flush }) => flush > 0));
    slots.push(slot);
    this.#weight += SLOT_WEIGHT + slot.page.length;
    return slot;
  }

  #use(group: string): void {
    if (this.#weight > this.#limits.generation) [this.#old, this.#young, this.#weight] = [this.#young, new Map(), 0];
    let slots = this.#young.get(group);
    if (slots === undefined) {
      slots = this.#cached(group) ?? [];
      this.#young.set(group, slots);
      this.#weight += slots.reduce((sum, { page }) => sum + SLOT_WEIGHT + page.length, GROUP_WEIGHT);
    }
    this.#group = group;
    this.#slots = slots;
  }

  #load(key: string): Page {
    const changed = this.#changedMarks.size === 0 ? undefined : this.#changedMarks.get(key);
    if (changed !== undefined) return changed.page;
    const value = this.#gaps.has(key) ? undefined : this.#disk.get(diskKeyOf(key));
    if (value === undefined) return NO_PAGE;
    const view = new DataView(value.buffer, value.byteOffset, value.length);
    const page: Page = [];
    for (let at = 8; at < value.length; at += 8) page.push(view.getFloat64(at, true));
    return page;
  }
}

function writeOf(key: string, { page, untilMs }: Entry): PageWrite {
  if (page.length === 0) return { key: diskKeyOf(key) };
  const value = Buffer.allocUnsafe(8 * (page.length + 1));
  value.writeDoubleLE(untilMs, 0);
  for (let i = 0; i < page.length; i++) value.writeDoubleLE(page[i]!, 8 * (i + 1));
  return { key: diskKeyOf(key), value };
}

/** For such short texts, a loop is quicker than `Buffer.from`. */
function diskKeyOf(key: string): Buffer {
  const bytes = Buffer.allocUnsafe(1 + key.length);
  bytes[0] = PAGE_TABLE.charCodeAt(0);
  for (let i = 0; i < key.length; i++) bytes[1 + i] = key.charCodeAt(i);
  return bytes;
}
