/**
 * A timer wheel that finds expired entries. It has a bucket for each tick of 8 ms, and a bucket is a linked list of entries.
 * Entries that expire more than one turn (65 s) ahead share their buckets with nearer ones.
 */
const BUCKETS = 8192;
const TICK_MS = 8;

export class ExpiryWheel {
  /**
   * `#heads`: by bucket, its first entry + 1, or 0. `#links`: by entry, the next entry + 1, or 0. `#expiries`: by entry, −∞ once
   * it is released.
   */
  readonly #heads = new Uint32Array(BUCKETS);
  #links = new Uint32Array(0);
  #expiries = new Float64Array(0);
  /** Tick of the last {@link popBefore}. Entries that expire earlier go into the bucket of this tick. */
  #current = Number.NEGATIVE_INFINITY;
  /** Buckets with released entries. */
  readonly #suspects = new Set<number>();

  /** Makes room for `capacity` entries. */
  reserve(capacity: number): void {
    const [links, expiries] = [this.#links, this.#expiries];
    this.#links = new Uint32Array(capacity);
    this.#links.set(links);
    this.#expiries = new Float64Array(capacity);
    this.#expiries.set(expiries);
  }

  push(entry: number, expiry: number): void {
    const bucket = this.#bucketOf(expiry);
    this.#expiries[entry] = expiry;
    this.#links[entry] = this.#heads[bucket]!;
    this.#heads[bucket] = entry + 1;
  }

  /** Marks an entry as released. The next {@link popReleased} removes it. */
  release(entry: number): void {
    if (this.#expiries[entry] === Number.NEGATIVE_INFINITY) return;
    this.#suspects.add(this.#bucketOf(this.#expiries[entry]!));
    this.#expiries[entry] = Number.NEGATIVE_INFINITY;
  }

  /** Removes the released entries and passes each to `gone`. Looks through each bucket once. */
  popReleased(gone: (entry: number) => void): void {
    for (const bucket of this.#suspects) this.#sweep(bucket, -Number.MAX_VALUE, gone);
    this.#suspects.clear();
  }

  /** Removes the entries that expire before `now` and passes each to `gone`. */
  popBefore(now: number, gone: (entry: number) => void): void {
    const to = Math.max(this.#current, Math.floor(now / TICK_MS));
    const from = Math.max(this.#current, to - BUCKETS + 1);
    this.#current = to;
    for (let tick = from; tick <= to; tick++) this.#sweep(placeOf(tick), now, gone);
  }

  #bucketOf(expiry: number): number {
    return placeOf(Math.max(Math.floor(expiry / TICK_MS), this.#current));
  }

  #sweep(bucket: number, now: number, gone: (entry: number) => void): void {
    let last = -1;
    for (let next = this.#heads[bucket]!; next !== 0;) {
      const entry = next - 1;
      next = this.#links[entry]!;
      if (this.#expiries[entry]! >= now) {
        last = entry;
        continue;
      }
      if (last < 0) this.#heads[bucket] = next;
      else this.#links[last] = next;
      gone(entry);
    }
  }
}

/** The bucket of a tick. The mask is right for every safe integer, also below 0. */
function placeOf(tick: number): number {
  return tick & (BUCKETS - 1);
}
