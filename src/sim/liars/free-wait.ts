/** Follows the pace of one honest validator, so that a liar's block can reach it in the last moment of its free wait. */
import { FREE_WAIT_DIVISOR, ROUNDS_AVERAGED } from '../../consensus/photon/pacemaker.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Ref } from '../../protocol/types.ts';
import type { SimWorld } from '../world.ts';

/** A block needs less than this to arrive and be checked. Milliseconds. */
const MARGIN_MS = 1;

export class FreeWait {
  readonly #clock: SimWorld['clock'];
  /** The stake of the blocks that the validator holds, by round. */
  readonly #stakes = new Map<number, number>();
  #held: { readonly round: number; readonly share: number; readonly tell: () => void }[] = [];
  #ownBlockMs: number;
  #roundMs = 0;

  constructor(clock: SimWorld['clock']) {
    this.#clock = clock;
    this.#ownBlockMs = clock.nowMs;
  }

  /** `share`: of the free wait. Above 1, the liar also spends its budget. */
  hold(round: number, share: number, tell: () => void): void {
    this.#held.push({ round, share, tell });
  }

  /** The validator has accepted a block. Its wait begins when it has a quorum of a round. */
  accepted({ round, author }: Ref, isOwn: boolean, { stakes, quorum }: Committee): void {
    if (isOwn) {
      this.#roundMs += Math.trunc((this.#clock.nowMs - this.#ownBlockMs - this.#roundMs) / ROUNDS_AVERAGED);
      this.#ownBlockMs = this.#clock.nowMs;
    }
    this.#stakes.set(round, (this.#stakes.get(round) ?? 0) + stakes[author]!);
    if (this.#stakes.get(round)! < quorum) return;
    const freeMs = Math.floor(this.#roundMs / FREE_WAIT_DIVISOR);
    for (const { share, tell } of this.#held.filter((each) => each.round <= round))
      this.#clock.after(Math.max(0, share * freeMs - MARGIN_MS), tell);
    this.#held = this.#held.filter((each) => each.round > round);
  }
}
