/**
 * Gives small numbers to the groups of one `by`. When no window reaches a group any more, a new group gets its number. When the memory is
 * full, all groups go to the disk, and each comes back with its next row.
 */
import { extend, Rows } from '../../records/windows/page.ts';
import type { GroupBuckets } from './group-buckets.ts';
import { type SpilledGroup, SpilledGroups } from './spilled-groups.ts';

/** A slot has the two parts of a fingerprint, the group's number plus 1, and the group's newest time. */
const SLOT = 4;
const MIN_SLOTS = 64;
/** The table is made anew when this share of its slots is taken. */
const FULL = 0.75;
/** While the table is made anew, the old and the new one take up to this multiple of its memory. */
const PEAK = 1 + 2 * FULL;

export class LiveGroups {
  #slots = new Float64Array(SLOT * MIN_SLOTS);
  #count = 0;
  readonly #unused: number[] = [];
  readonly #reachMs: number;
  readonly #stores: readonly GroupBuckets[];
  readonly #disk = new SpilledGroups();

  /** `reachMs`: the longest time for which a row stays in a window. `stores`: the buckets of each series that has these groups. */
  constructor(reachMs: number, stores: readonly GroupBuckets[]) {
    this.#reachMs = reachMs;
    this.#stores = stores;
  }

  /** The memory that {@link spill} frees. */
  get bytes(): number {
    return this.#stores.reduce((sum, { bytes }) => sum + bytes, PEAK * this.#slots.byteLength);
  }

  /** The number of the group whose fingerprint begins at `at`. `timeMs`: the time of its row. No later window ends before `passedMs`. */
  numberOf(values: Float64Array, at: number, timeMs: number, passedMs: number): number {
    if (SLOT * this.#count >= FULL * this.#slots.length) this.#keepSince(passedMs - this.#reachMs);
    const slots = this.#slots;
    const slot = this.#slotOf(values, at);
    if (slots[slot + 2] === 0) {
      slots[slot] = values[at]!;
      slots[slot + 1] = values[at + 1]!;
      slots[slot + 2] = 1 + (this.#unused.pop() ?? this.#count);
      this.#count += 1;
      if (!this.#disk.isEmpty) this.#restore(slots[slot + 2]! - 1, this.#disk.read(values, at));
    }
    slots[slot + 3] = Math.max(slots[slot + 3]!, timeMs);
    return (slots[slot + 2]! - 1) | 0;
  }

  /** Moves all groups to the disk, and takes back their numbers. Throws `WINDOWS_DISK`. */
  spill(): void {
    this.#disk.write(this.#groups());
    for (const store of this.#stores) store.clear();
    this.#slots = new Float64Array(SLOT * MIN_SLOTS);
    this.#count = 0;
    this.#unused.length = 0;
  }

  close(): Promise<void> {
    return this.#disk.close();
  }

  /** The slots are nearly in the order of their fingerprints, which suits the disk. Each store gives its length, and then its numbers. */
  *#groups(): Generator<SpilledGroup> {
    const slots = this.#slots;
    const joined = new Rows();
    for (let at = 0; at < slots.length; at += SLOT) {
      if (slots[at + 2] === 0) continue;
      joined.resize(0);
      for (const store of this.#stores) {
        store.open(slots[at + 2]! - 1, store.oldest);
        const head = extend(joined, 1);
        joined.numbers[head] = store.to - store.from;
        joined.append(store);
      }
      yield { values: slots, at, buckets: joined.numbers.subarray(0, joined.to) };
    }
  }

  /** It also empties a group that the disk lacks, because the number's last owner may have come back only for an old row. */
  #restore(group: number, joined: ArrayLike<number> = []): void {
    let at = 0;
    for (const store of this.#stores) {
      const length = joined[at++] ?? 0;
      store.open(group, Infinity);
      store.resize(length);
      for (let to = store.from; to < store.to; to++) store.numbers[to] = joined[at++]!;
    }
  }

  /** The slot with this fingerprint, or else the empty one for it. */
  #slotOf(values: Float64Array, at: number): number {
    const slots = this.#slots;
    let slot = SLOT * Math.floor((values[at]! / 2 ** 48) * (slots.length / SLOT));
    while (slots[slot + 2] !== 0 && (slots[slot] !== values[at] || slots[slot + 1] !== values[at + 1]))
      slot = (slot + SLOT) % slots.length;
    return slot;
  }

  #keepSince(oldestMs: number): void {
    const old = this.#slots;
    for (let at = 0; at < old.length; at += SLOT) {
      if (old[at + 2] === 0 || old[at + 3]! >= oldestMs) continue;
      this.#unused.push(old[at + 2]! - 1);
      this.#count -= 1;
      old[at + 2] = 0;
    }
    this.#slots = new Float64Array(SLOT * Math.max(MIN_SLOTS, 2 * this.#count));
    for (let at = 0; at < old.length; at += SLOT) {
      if (old[at + 2] === 0) continue;
      for (let i = 0, slot = this.#slotOf(old, at); i < SLOT; i++) this.#slots[slot + i] = old[at + i]!;
    }
  }
}
