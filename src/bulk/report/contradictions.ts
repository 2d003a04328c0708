/** Finds keys that have both labels in one table. Every run would otherwise change their labels twice. */
import { hash } from 'node:crypto';
import type { LabelRow } from './rows.ts';

/** Hashes of keys that are held at once. A table with more keys of its rarer label is read in several parts. */
const MAX_KEYS = 2 ** 18;

/** The rows with the commoner label whose key also has the rarer one. `rows` reads the table again. The memory does not grow with it. */
export async function* contradictionsIn(
  rows: () => AsyncIterable<LabelRow>,
  counts: { readonly reject: number; readonly approve: number },
  maxKeys = MAX_KEYS,
): AsyncGenerator<LabelRow> {
  const rarer = counts.reject <= counts.approve;
  const parts = Math.ceil(Math.min(counts.reject, counts.approve) / maxKeys);
  // Open addressing, with room for parts of unequal size. 0 is a free slot.
  const slots = new BigUint64Array(2 * maxKeys);
  const slotOf = (value: bigint): number => {
    let slot = Number((value >> 1n) % BigInt(slots.length));
    while (slots[slot] !== 0n && slots[slot] !== value) slot = (slot + 1) % slots.length;
    return slot;
  };
  for (let part = 0; part < parts; part++) {
    slots.fill(0n);
    for (const isFilling of [true, false]) {
      for await (const row of rows()) {
        if ((row.reject === rarer) !== isFilling) continue;
        const digest = hash('sha256', `${row.kind ?? ''}\0${row.name}`, 'hex');
        if (Number.parseInt(digest.slice(16, 24), 16) % parts !== part) continue;
        const value = BigInt(`0x${digest.slice(0, 16)}`) | 1n;
        if (isFilling) slots[slotOf(value)] = value;
        else if (slots[slotOf(value)] === value) yield row;
      }
    }
  }
}
