import type { Slot } from './keys.ts';
import { nameOf } from './merged-view.ts';

/** Rounds whose blocks are remembered. Older blocks are searched in the index. */
const MAX_ROUNDS = 256;
const ROUNDS_PER_EPOCH = 2 ** 32;

/** Remembers the blocks of the newest rounds, so that a new block need not be searched in the index. */
export class RecentBlocks {
  /** Digests by round, for all rounds above `#floor`. */
  readonly #rounds = new Map<number, Set<string>>();
  #floor: number;

  /** `highest`: the newest round in the store; undefined if it has no blocks. */
  constructor(highest: Slot | undefined) {
    this.#floor = highest === undefined ? -1 : roundOf(highest);
  }

  /** True if the store certainly lacks the block. */
  lacks(slot: Slot, digest: Uint8Array): boolean {
    const round = roundOf(slot);
    return round > this.#floor && !this.#rounds.get(round)?.has(nameOf(digest));
  }

  add(slot: Slot, digest: Uint8Array): void {
    const round = roundOf(slot);
    if (round <= this.#floor) return;
    const held = this.#rounds.get(round);
    if (held) return void held.add(nameOf(digest));
    this.#rounds.set(round, new Set([nameOf(digest)]));
    if (this.#rounds.size <= MAX_ROUNDS) return;
    // Rounds come almost in order. An older one that came late may stay longer. Its blocks are searched in the index like all below the floor.
    const [oldest] = this.#rounds.keys();
    this.#rounds.delete(oldest!);
    this.#floor = Math.max(this.#floor, oldest!);
  }
}

/** Rounds start again in every epoch. */
function roundOf({ epoch, round }: Slot): number {
  return epoch * ROUNDS_PER_EPOCH + round;
}
