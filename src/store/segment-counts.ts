import type { IndexWrites } from './decision-index.ts';
import type { SortedReads } from './merged-view.ts';
import { rangesOf } from './place.ts';

/** Keys: 0 ‖ 1 ‖ segment u32, before those of all tables. Values: u32. Both big-endian. There is no entry for a segment without blocks. */
const START = Buffer.from([0, 1]);
const END = Buffer.from([0, 2]);

/** The number of blocks by segment. */
export function readSegmentCounts(index: Pick<SortedReads, 'upwards'>): Map<number, number> {
  const counts = new Map<number, number>();
  for (const { key, value } of index.upwards(START, END)) counts.set(readU32(key, 2), readU32(value));
  return counts;
}

/** The changes of one transaction. */
export class SegmentCounts {
  readonly #root: IndexWrites;
  readonly #changes = new Map<number, number>();

  constructor(root: IndexWrites) {
    this.#root = root;
  }

  /** A block that was at one place is at another one now. Undefined: at none. */
  replace(before: Uint8Array | undefined, after: Uint8Array | undefined): void {
    if (before) this.#add(before, -1);
    if (after) this.#add(after, 1);
  }

  /** Writes the new numbers, and returns them. */
  write(): ReadonlyMap<number, number> {
    const counts = new Map<number, number>();
    for (const [segment, change] of this.#changes) {
      const key = Buffer.concat([START, u32(segment)]);
      const held = this.#root.get(key);
      const count = (held ? readU32(held) : 0) + change;
      counts.set(segment, count);
      if (count > 0) this.#root.put(key, u32(count));
      else this.#root.remove(key);
    }
    return counts;
  }

  #add(place: Uint8Array, change: number): void {
    for (const { segment } of rangesOf(place)) this.#changes.set(segment, (this.#changes.get(segment) ?? 0) + change);
  }
}

function u32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function readU32(bytes: Uint8Array, at = 0): number {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(at);
}
