/** A map from the names of groups to small numbers, in one flat array. A search reads one place in memory, and makes no objects. */

/** Each place has the three words of a name, and then the value plus one. That is 0 for a free place. */
const [WIDTH, VALUE] = [4, 3];
const FIRST_PLACES = 64;

function wordOf(name: string, at: number): number {
  return (
    name.charCodeAt(at) |
    (name.charCodeAt(at + 1) << 8) |
    (name.charCodeAt(at + 2) << 16) |
    (name.charCodeAt(at + 3) << 24)
  );
}

/** Names are keyed hashes of twelve bytes, so nobody can choose some that share a place. */
export class GroupMap {
  #words = new Int32Array(WIDTH * FIRST_PLACES);
  #size = 0;

  /** -1 if the name has no value. */
  get(name: string): number {
    return this.#words[this.#find(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8)) + VALUE]! - 1;
  }

  /** `value`: 0 … 2³¹ − 2. */
  set(name: string, value: number): void {
    if (2 * WIDTH * this.#size > this.#words.length) this.#grow();
    this.#put(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8), value + 1);
  }

  delete(name: string): void {
    const words = this.#words;
    const mask = words.length - 1;
    let free = this.#find(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8));
    if (words[free + VALUE] === 0) return;
    this.#size--;
    // A search ends at a free place. So later names move up, unless they would come before the place where their search begins.
    for (let at = (free + WIDTH) & mask; words[at + VALUE] !== 0; at = (at + WIDTH) & mask) {
      const first = this.#firstOf(words[at]!, words[at + 1]!, words[at + 2]!);
      if (((at - first) & mask) < ((at - free) & mask)) continue;
      for (let i = 0; i < WIDTH; i++) words[free + i] = words[at + i]!;
      free = at;
    }
    words[free + VALUE] = 0;
  }

  clear(): void {
    this.#words.fill(0);
    this.#size = 0;
  }

  #firstOf(a: number, b: number, c: number): number {
    return ((a ^ b ^ c) << 2) & (this.#words.length - 1);
  }

  /** The place of a name, or the free one where it belongs. */
  #find(a: number, b: number, c: number): number {
    const words = this.#words;
    for (let at = this.#firstOf(a, b, c); ; at = (at + WIDTH) & (words.length - 1))
      if (words[at + VALUE] === 0 || (words[at] === a && words[at + 1] === b && words[at + 2] === c)) return at;
  }

  #put(a: number, b: number, c: number, stored: number): void {
    const words = this.#words;
    const at = this.#find(a, b, c);
    if (words[at + VALUE] === 0) this.#size++;
    words[at] = a;
    words[at + 1] = b;
    words[at + 2] = c;
    words[at + VALUE] = stored;
  }

  #grow(): void {
    const old = this.#words;
    this.#words = new Int32Array(2 * old.length);
    this.#size = 0;
    for (let at = 0; at < old.length; at += WIDTH)
      if (old[at + VALUE] !== 0) this.#put(old[at]!, old[at + 1]!, old[at + 2]!, old[at + VALUE]!);
  }
}
