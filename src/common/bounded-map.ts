/** A map that drops its oldest entry when it is full. Use it only as a cache: any entry may be gone. */
export class BoundedMap<Key, Value> {
  readonly #entries = new Map<Key, Value>();
  /** Gives the oldest key that it has not given before. A new iterator would skip all deleted entries again at each call. */
  #oldest: Iterator<Key> | undefined;
  /** Deletions since the iterator was used. Until its next use, it keeps every table that the map has replaced in memory. */
  #deleted = 0;
  readonly #capacity: number;

  /** `capacity`: entries held, ≥ 1. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  set(key: Key, value: Value): void {
    if (!this.#entries.has(key) && this.#entries.size >= this.#capacity) {
      this.#oldest ??= this.#entries.keys();
      this.#deleted = 0;
      const oldest = this.#oldest.next();
      if (!oldest.done) this.#entries.delete(oldest.value);
    }
    this.#entries.set(key, value);
  }

  delete(key: Key): boolean {
    if (++this.#deleted >= this.#capacity) this.#oldest = undefined;
    return this.#entries.delete(key);
  }

  /** Deletes the oldest entries, up to the first one that is not done. */
  deleteOldestWhile(isDone: (value: Value) => boolean): void {
    for (const [key, value] of this.#entries) {
      if (!isDone(value)) return;
      this.delete(key);
    }
  }

  get size(): number {
    return this.#entries.size;
  }
}
