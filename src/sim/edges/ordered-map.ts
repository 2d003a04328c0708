import { bisect } from '../../store/bisect.ts';

/** A map from byte strings (as latin1 text) to bytes that can be walked in order. Sorts when it is walked, not when it grows. */
export class OrderedMap {
  readonly #values = new Map<string, Uint8Array>();
  /** All keys of `#values`, and perhaps some that were removed. They are sorted if `#isOrdered` is true. */
  #keys: string[] = [];
  #isOrdered = true;

  copy(): OrderedMap {
    const copy = new OrderedMap();
    for (const [key, value] of this.#values) copy.set(key, value);
    return copy;
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  /** Sets a value; undefined removes the key. Returns the earlier value. */
  set(key: string, value: Uint8Array | undefined): Uint8Array | undefined {
    const before = this.#values.get(key);
    if (value === undefined) {
      this.#values.delete(key);
      return before;
    }
    this.#values.set(key, value);
    if (before === undefined) {
      const last = this.#keys.at(-1);
      if (last !== undefined && key <= last) this.#isOrdered = false;
      this.#keys.push(key);
    }
    return before;
  }

  /** The first entry with low ≤ key < high (or low < key, if `after`). */
  first(low: string, high: string, after = false): [key: string, value: Uint8Array] | undefined {
    const keys = this.#order();
    for (let at = bisect(keys.length, (i) => keys[i]! < low); at < keys.length; at++) {
      const key = keys[at] as string;
      if (key >= high) return undefined;
      const value = this.#values.get(key);
      if (value !== undefined && !(after && key === low)) return [key, value];
    }
    return undefined;
  }

  /** The last entry with low ≤ key < high. */
  last(low: string, high: string): [key: string, value: Uint8Array] | undefined {
    const keys = this.#order();
    for (let at = bisect(keys.length, (i) => keys[i]! < high) - 1; at >= 0; at--) {
      const key = keys[at] as string;
      if (key < low) return undefined;
      const value = this.#values.get(key);
      if (value !== undefined) return [key, value];
    }
    return undefined;
  }

  #order(): string[] {
    if (this.#isOrdered) return this.#keys;
    this.#keys = [...this.#values.keys()].sort();
    this.#isOrdered = true;
    return this.#keys;
  }
}
