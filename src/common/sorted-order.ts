const DIGITS = 256;

/**
 * The places of the keys in ascending order. Equal keys keep their order. It sorts by one byte at a time, from the lowest one (radix sort).
 * So it compares nothing, and takes the same time for any keys.
 */
export function sortedOrder(keys: Uint32Array): Uint32Array {
  const starts = new Uint32Array(DIGITS + 1);
  let order = new Uint32Array(keys.length);
  let next = new Uint32Array(keys.length);
  for (let i = 0; i < order.length; i++) order[i] = i;
  for (let shift = 0; shift < 32; shift += 8) {
    starts.fill(0);
    for (let i = 0; i < keys.length; i++) starts[((keys[i]! >>> shift) & 0xff) + 1]!++;
    for (let digit = 1; digit < DIGITS; digit++) starts[digit]! += starts[digit - 1]!;
    for (let i = 0; i < order.length; i++) next[starts[(keys[order[i]!]! >>> shift) & 0xff]!++] = order[i]!;
    [order, next] = [next, order];
  }
  return order;
}
