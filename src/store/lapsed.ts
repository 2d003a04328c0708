/**
 * The proposals of clients that expired outside any commit. They are further parts of the table of owners, which release 0.2.0 ignores:
 *
 *   5                  the number of the newest removed entry, u64
 *   6 ‖ number u64     id 32 ‖ time u64 ‖ owner 8 ‖ owner 8 ‖ …
 *   7 ‖ id             the number of its entry, u64
 */
import type { OrderedBytes } from './database.ts';
import { ownersKey, readU64, u64 } from './keys.ts';

const MAX_LAPSED = 100_000;
const PART = { removed: 5, entries: 6, ids: 7 } as const;
const TIME_AT = 32;
const OWNERS_AT = TIME_AT + 8;
/** Numbers follow commit time. So a home from a backup gives none that the lost home has given, and a reader misses no new entry. */
const NUMBERS_PER_MS = 1000;
/** A full table frees this share of its places at once. */
const FREED_SHARE = 0.01;

export interface Lapsed {
  readonly number: number;
  readonly id: Uint8Array;
  /** Milliseconds since 1970. */
  readonly timeMs: number;
  /** Each has 16 hex digits. */
  readonly owners: readonly string[];
}

export class LapsedTable {
  readonly #database: OrderedBytes;
  readonly #limit: number;
  /** It is read at the first write. */
  #totals: { count: number; last: number } | undefined;

  /** The table keeps at least the newest `limit` entries. */
  constructor(database: OrderedBytes, limit = MAX_LAPSED) {
    this.#database = database;
    this.#limit = limit;
  }

  /** Entries up to this number may have been removed. */
  get removedUpTo(): number {
    const value = this.#database.get(ownersKey(PART.removed));
    return value === undefined ? 0 : readU64(value);
  }

  get(id: Uint8Array): Lapsed | undefined {
    const number = this.#database.get(ownersKey(PART.ids, id));
    const value = number && this.#database.get(ownersKey(PART.entries, number));
    return value && lapsedIn(readU64(number), value);
  }

  /** At most `count` entries after a number, the oldest first. */
  after(number: number, count: number): Lapsed[] {
    const rows = this.#database.range(ownersKey(PART.entries, u64(number + 1)), ownersKey(PART.ids));
    return Array.from(rows.take(count), ([key, value]) => lapsedIn(readU64(key, 2), value));
  }

  /** Adds a proposal, or further owners to one. Returns false if nothing was new. `commitMs`: the time of the newest commit. */
  add(lapsed: Omit<Lapsed, 'number'>, commitMs: number): boolean {
    return this.#add({ ...lapsed, number: commitMs * NUMBERS_PER_MS });
  }

  /** Removes at most `count` of the oldest entries from before a time. Returns true if there may be more. */
  prune(beforeMs: number, count: number): boolean {
    for (const { number, id, timeMs } of this.after(this.removedUpTo, count)) {
      if (timeMs >= beforeMs) return false;
      this.#counted.count -= 1;
      this.#database.write([
        { key: ownersKey(PART.entries, u64(number)) },
        { key: ownersKey(PART.ids, id) },
        { key: ownersKey(PART.removed), value: u64(number) },
      ]);
    }
    return this.#counted.count > 0;
  }

  /** As `OwnerTable.rows`. */
  *rows(): Generator<[Uint8Array, Uint8Array]> {
    for (const [key, value] of this.#database.range(ownersKey(PART.removed), ownersKey(PART.ids)))
      yield [key.subarray(1), value];
  }

  /** As `OwnerTable.addRow`. */
  addRow(key: Uint8Array, value: Uint8Array): void {
    if (key[0] === PART.entries) this.#add(lapsedIn(readU64(key, 1), value));
    else if (key[0] === PART.removed && this.#counted.last === 0) {
      this.#counted.last = readU64(value);
      this.#database.write([{ key: ownersKey(PART.removed), value }]);
    }
  }

  /** A new entry always comes last, because a reader may have passed all others. */
  #add(added: Lapsed): boolean {
    const [held, totals] = [this.get(added.id), this.#counted];
    const owners = [...new Set([...(held?.owners ?? []), ...added.owners])];
    if (owners.length === held?.owners.length) return false;
    if (held === undefined) [totals.count, totals.last] = [totals.count + 1, Math.max(totals.last + 1, added.number)];
    const number = u64(held?.number ?? totals.last);
    const value = Buffer.concat([added.id, u64((held ?? added).timeMs), Buffer.from(owners.join(''), 'hex')]);
    this.#database.write([
      { key: ownersKey(PART.entries, number), value },
      { key: ownersKey(PART.ids, added.id), value: number },
    ]);
    const excess = totals.count - this.#limit;
    if (excess > this.#limit * FREED_SHARE) this.prune(Number.POSITIVE_INFINITY, excess);
    return true;
  }

  get #counted(): { count: number; last: number } {
    if (this.#totals === undefined) {
      this.#totals = { count: 0, last: this.removedUpTo };
      for (const key of this.#database.keys(ownersKey(PART.entries), ownersKey(PART.ids)))
        this.#totals = { count: this.#totals.count + 1, last: readU64(key, 2) };
    }
    return this.#totals;
  }
}

function lapsedIn(number: number, value: Uint8Array): Lapsed {
  const bytes = Buffer.from(value);
  const owners = bytes.toString('hex', OWNERS_AT).match(/.{16}/g) ?? [];
  return { number, id: bytes.subarray(0, TIME_AT), timeMs: readU64(bytes, TIME_AT), owners };
}
