/** Digests and refs as keys of maps. */
import { toHex } from '../common/bytes.ts';
import { DIGEST_BYTES } from './blocks/header.ts';
import type { Ref } from './types.ts';

/** Slots of a key table, enough for the digests of a few seconds. */
const KEY_SLOTS = 16_384;

/**
 * A cache of map keys, in slots by the first bytes of the digest. The same digest is looked up many times, as different arrays. If two
 * digests collide, the text is only made again.
 */
class KeyTable {
  readonly #digests = new Uint8Array(KEY_SLOTS * DIGEST_BYTES);
  readonly #places = new Float64Array(KEY_SLOTS);
  readonly #keys: string[] = new Array<string>(KEY_SLOTS).fill('');

  /** The text kept for `digest`, 32 bytes, with this place; empty when there is none. */
  find(digest: Uint8Array, place: number): string {
    const slot = slotOf(digest);
    if (this.#places[slot] !== place) return '';
    const from = slot * DIGEST_BYTES;
    for (let i = 0; i < DIGEST_BYTES; i++) if (this.#digests[from + i] !== digest[i]) return '';
    return this.#keys[slot]!;
  }

  keep(digest: Uint8Array, place: number, key: string): string {
    const slot = slotOf(digest);
    this.#digests.set(digest, slot * DIGEST_BYTES);
    this.#places[slot] = place;
    this.#keys[slot] = key;
    return key;
  }
}

function slotOf(digest: Uint8Array): number {
  return (digest[0]! | (digest[1]! << 8)) % KEY_SLOTS;
}

const refKeys = new KeyTable();
const digestKeys = new KeyTable();

/** Unique map key of a ref, by all three of its parts: a hostile ref may pair a known digest with another slot. */
export function refKey({ round, author, digest }: Ref): string {
  const place = round * 2 ** 16 + author;
  return refKeys.find(digest, place) || refKeys.keep(digest, place, `${round}.${author}.${digestKey(digest)}`);
}

/** Map key of a digest. */
export function digestKey(digest: Uint8Array): string {
  if (digest.length !== DIGEST_BYTES) return toHex(digest);
  return digestKeys.find(digest, 0) || digestKeys.keep(digest, 0, toHex(digest));
}
