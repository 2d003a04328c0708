/** A Bloom filter of keys. Each key sets four bits of one word, so a search reads one place in memory. */

/** About one in 250 searches for a missing key then finds it, in each run. */
const BITS_PER_KEY = 20;

/** A hash of a key, which is given by the place of its length. Nobody can choose keys, because they begin with a keyed hash. */
export function keyHashOf(bytes: Uint8Array, at: number): number {
  let hash = 0x811c9dc5;
  for (let i = at + 1, end = i + bytes[at]!; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
}

function bitsOf(hash: number): number {
  const mixed = Math.imul(hash, 0x9e3779b1);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12));
}

export function filterBytesFor(keys: number): number {
  return 4 * (1 + Math.floor((keys * BITS_PER_KEY) / 32));
}

function placeOf(bytes: number, hash: number): number {
  return 4 * Math.floor(((hash >>> 0) / 2 ** 32) * (bytes / 4));
}

/** The filter has the first `bytes` bytes of the view. */
export function addToFilter(view: DataView, bytes: number, hash: number): void {
  const at = placeOf(bytes, hash);
  view.setInt32(at, view.getInt32(at, true) | bitsOf(hash), true);
}

/** The filter has `bytes` bytes of the view, from `at` on. */
export function filterMayHave(view: DataView, at: number, bytes: number, hash: number): boolean {
  const bits = bitsOf(hash);
  return (view.getInt32(at + placeOf(bytes, hash), true) & bits) === bits;
}
