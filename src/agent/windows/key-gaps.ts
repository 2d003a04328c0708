/**
 * The prefixes with which no stored key begins. Keys begin with a hash, so most keys that are not stored fall into such a gap, and their
 * lookup needs no disk. Keys are texts of one byte for each character.
 */

/** One bit for each prefix takes 8 MiB. With ten million different hashes, six of seven prefixes are still gaps. */
const PREFIX_BITS = 26;

export class KeyGaps {
  /** Absent until a first gap is known. */
  #bits: Uint8Array | undefined;

  /** True if this key is certainly not stored. */
  has(key: string): boolean {
    const prefix = prefixOf(key);
    return this.#bits !== undefined && (this.#bits[prefix >>> 3]! & (1 << (prefix & 7))) !== 0;
  }

  /** Call it for each key that has been stored. */
  close(key: string): void {
    const prefix = prefixOf(key);
    if (this.#bits !== undefined) this.#bits[prefix >>> 3]! &= ~(1 << (prefix & 7));
  }

  /** Notes that no key is stored between these two. Without `before`, none is stored behind `after`. */
  open(after: string, before: string | undefined): void {
    this.#bits ??= new Uint8Array(2 ** PREFIX_BITS / 8);
    let from = prefixOf(after) + 1;
    let to = before === undefined ? 2 ** PREFIX_BITS : prefixOf(before);
    for (; from < to && from % 8 !== 0; from++) this.#bits[from >>> 3]! |= 1 << (from & 7);
    for (; from < to && to % 8 !== 0; to--) this.#bits[(to - 1) >>> 3]! |= 1 << ((to - 1) & 7);
    if (from < to) this.#bits.fill(0xff, from / 8, to / 8);
  }
}

/** Prefixes have the order of their keys. A short key counts as filled up with zeros. */
function prefixOf(key: string): number {
  const word = (key.charCodeAt(0) << 24) | (key.charCodeAt(1) << 16) | (key.charCodeAt(2) << 8) | key.charCodeAt(3);
  return word >>> (32 - PREFIX_BITS);
}
