/**
 * Three rules by the true time: nothing is deleted early, no case ends early, and a validator that has been ready for a while gets a good
 * record approved.
 *
 * The first two cannot hold once the clocks that set commit time have been ahead for ten minutes after a start, or for 70 minutes after a
 * leap. They hold only to within ten minutes, because a shorter leap across a restart looks like an ordinary stop. A record that was decided
 * while commit time was behind looks older by that much. The third cannot hold for a record that is open when commit time leaps.
 */

import type { Outcome } from '../../client/outcome.ts';
import { fromHex } from '../../common/bytes.ts';
import { VoteLog } from '../../member/policies/vote-log.ts';
import type { Invariants } from '../rules/invariants.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';

/** The time for which records and decisions are kept, and that of the window and of a review. Milliseconds. */
export const [KEEP_MS, SPAN_MS] = [86_400_000, 43_200_000];
/** The data of every card. */
export const CARD = { customer: 'c' };

interface Approved {
  readonly id: Uint8Array;
  readonly atMs: number;
  /** The validators that had the reasons of their vote. */
  readonly voters: Set<SimValidator>;
}

export class ClockRules {
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  readonly #approved: Approved[] = [];

  constructor(world: SimWorld, invariants: Invariants) {
    this.#world = world;
    this.#invariants = invariants;
  }

  /** Call it with the answer of a ready validator to a good card, or with the reason why it gave none. */
  answered(validator: number, answer: Outcome | string): void {
    if (typeof answer === 'string' || answer.act !== 'YES')
      return this.#invariants.fail('SIM_READY_IN_VAIN', { validator, answer });
    const atMs = Math.min(this.#world.clock.nowMs, answer.decidedMs!);
    this.#approved.push({ id: fromHex(answer.id), atMs, voters: new Set() });
  }

  /** Call it when the validator has caught up, and has synced its reasons. */
  checkKept(validator: SimValidator): void {
    const lost = (what: string): void =>
      this.#invariants.fail('SIM_DELETED_EARLY', { validator: validator.index, what });
    const votes = new VoteLog(validator.disk.policies, () => 0);
    for (const { id, voters } of this.#younger(KEEP_MS)) {
      const decision = validator.node!.service.archive.byId(id);
      if (decision?.record() === undefined) return lost(decision === undefined ? 'a decision' : 'a record');
      if (votes.near(id, decision.entry.commit) !== undefined) voters.add(validator);
      else if (voters.has(validator)) return lost('reasons');
    }
    const [count] = validator.node!.service.windows.show('card', CARD).values;
    const [least, most] = [this.#younger(SPAN_MS).length, this.#approved.length];
    if (typeof count !== 'number' || count < least || count > most) lost(`a window: ${count}, not ${least} to ${most}`);
    else this.#world.counters.windowValues += 1;
  }

  /** Call it when no validator doubts the time any more. A time that has truly passed must count then. */
  checkDeleted({ index: validator, node }: SimValidator): void {
    const { id, atMs } = this.#approved[0]!;
    if (atMs + 2 * KEEP_MS < this.#world.clock.nowMs && node!.service.archive.byId(id)?.record() !== undefined)
      this.#invariants.fail('SIM_BODY_KEPT', { validator });
  }

  /** Nobody has answered the only case, which was opened at `openedMs`. */
  checkCase({ index: validator, node }: SimValidator, openedMs: number): void {
    const { cases, open } = node!.service.reviews.list();
    if (this.#world.clock.nowMs >= openedMs + SPAN_MS) {
      if (open > 0) this.#invariants.fail('SIM_UNANSWERED', { validator });
    } else if (open !== 1 || cases[0]!.finding !== undefined)
      this.#invariants.fail('SIM_CASE_ENDED_EARLY', { validator, open });
  }

  #younger(ageMs: number): Approved[] {
    return this.#approved.filter(({ atMs }) => atMs + ageMs > this.#world.clock.nowMs);
  }
}
