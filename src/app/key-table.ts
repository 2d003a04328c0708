import { IdHash } from '../protocol/id-map.ts';

export const KEY_BYTES = 32;
/** A key, and the id of the record that was approved under it. */
export const ENTRY_BYTES = 2 * KEY_BYTES;
/** A page is one piece of a snapshot. */
export const PAGE_ENTRIES = 4096;
const FIRST_SLOTS = 64;

/** The approved keys by their places in the Merkle tree. They are in flat arrays, which take 72 bytes for a key and are no work for the garbage collector. */
export class KeyTable {
  readonly #hash: IdHash;
  readonly #pages: Uint8Array[] = [];
  /** A hash table with linear probing that is at most half full. A slot holds the place of a key plus 1, or 0. */
  #slots = new Uint32Array(FIRST_SLOTS);
  #size = 0;

  /** `seed`: see {@link IdHash}. */
  constructor(seed: Uint8Array) {
    this.#hash = new IdHash(seed);
  }

  get size(): number {
    return this.#size;
  }

  /** The place of the key with which these bytes begin; −1 if it has none. */
  find(key: Uint8Array): number {
    return this.#slots[this.#slotOf(key, 0)]! - 1;
  }

  /** A view of the entry at a place. */
  entryAt(place: number): Uint8Array {
    const at = offsetOf(place);
    return this.#pageOf(place).subarray(at, at + ENTRY_BYTES);
  }

  /** A copy of the entries of a page that are among the first `size` of the table. */
  copyOfPage(page: number, size: number): Uint8Array {
    return this.#pages[page]!.slice(0, (size - page * PAGE_ENTRIES) * ENTRY_BYTES);
  }

  /** Puts the entry of a new key at the end, if `place` is {@link size}, or in the place of another key. */
  put(place: number, entry: Uint8Array): void {
    if (place < this.#size) this.#free(this.#slotOf(this.#pageOf(place), offsetOf(place)));
    else this.#append();
    this.#pageOf(place).set(entry, offsetOf(place));
    this.#slots[this.#slotOf(entry, 0)] = place + 1;
  }

  #append(): void {
    if (this.#size % PAGE_ENTRIES === 0) this.#pages.push(new Uint8Array(PAGE_ENTRIES * ENTRY_BYTES));
    if (2 * this.#size >= this.#slots.length) {
      this.#slots = new Uint32Array(2 * this.#slots.length);
      for (let place = 0; place < this.#size; place++) {
        let slot = this.#firstSlotOf(place);
        while (this.#slots[slot] !== 0) slot = (slot + 1) & (this.#slots.length - 1);
        this.#slots[slot] = place + 1;
      }
    }
    this.#size += 1;
  }

  /** A search ends at a free slot, so later keys move up unless they would come before the slot where their search begins. */
  #free(first: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let free = first;
    for (let slot = (free + 1) & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      if (((slot - this.#firstSlotOf(slots[slot]! - 1)) & mask) < ((slot - free) & mask)) continue;
      slots[free] = slots[slot]!;
      free = slot;
    }
    slots[free] = 0;
  }

  /** The slot of the key that begins at position `at`, or the free one where it belongs. */
  #slotOf(bytes: Uint8Array, at: number): number {
    const mask = this.#slots.length - 1;
    let slot = this.#hash.of(bytes, at) & mask;
    while (this.#slots[slot] !== 0 && !this.#holds(this.#slots[slot]! - 1, bytes, at)) slot = (slot + 1) & mask;
    return slot;
  }

  #firstSlotOf(place: number): number {
    return this.#hash.of(this.#pageOf(place), offsetOf(place)) & (this.#slots.length - 1);
  }

  #holds(place: number, bytes: Uint8Array, at: number): boolean {
    const page = this.#pageOf(place);
    const from = offsetOf(place);
    for (let i = 0; i < KEY_BYTES; i++) if (page[from + i] !== bytes[at + i]) return false;
    return true;
  }

  #pageOf(place: number): Uint8Array {
    return this.#pages[Math.floor(place / PAGE_ENTRIES)]!;
  }
}

function offsetOf(place: number): number {
  return (place % PAGE_ENTRIES) * ENTRY_BYTES;
}
