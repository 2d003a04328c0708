import { randomBytes } from 'node:crypto';
import { LABELS_KIND } from '../../app/labels-format.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { laneOf } from '../../consensus/photon/lanes.ts';
import { type ValidatorVote, verdictOf } from '../../node/archive/votes.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import { IdMap } from '../../protocol/id-map.ts';
import type { AcceptedBlock, ProposalId, Vote } from '../../protocol/types.ts';
import { MAX_MEMBERS } from '../labels/member-tally.ts';
import { isRuled } from './learner.ts';

/** Proposals that are followed from their block to their decision: one of each block. */
const MAX_FOLLOWED = 4096;

interface Followed {
  readonly id: ProposalId;
  readonly block: string;
  /** The place of the proposal in its block. */
  readonly position: number;
  /** By the name of the member. */
  readonly verdicts: Map<string, ValidatorVote['verdict']>;
  decision?: 'APPROVED' | 'REJECTED';
}

interface Counts {
  agreed: number;
  disagreed: number;
  abstained: number;
}

const NONE: Counts = { agreed: 0, disagreed: 0, abstained: 0 };

/**
 * Compares the members' votes with the decisions, for one proposal of each block. Votes that come after the decision count too. Under rules 3,
 * the proposer's own vote is usually one of them.
 */
export class VoteBook {
  readonly #nameOf: (author: number) => string;
  /** The newest followed proposals. The next one replaces the oldest. */
  readonly #followed: (Followed | undefined)[] = [];
  #next = 0;
  /** The same by the digest of their block. */
  readonly #byBlock = new Map<string, Followed>();
  /** Their places in the list, by id. */
  readonly #places = new IdMap(randomBytes(16));
  readonly #members = new BoundedMap<string, Counts>(MAX_MEMBERS);

  /** `nameOf` returns the name of the member at this place in the committee. */
  constructor(nameOf: (author: number) => string) {
    this.#nameOf = nameOf;
  }

  /** Call it with the blocks of each commit, in their order. */
  committed(blocks: readonly AcceptedBlock[]): void {
    for (const { ref, payload } of blocks) {
      const position = payload.kinds.findIndex((kind, i) => !isRuled({ kind }) && laneOf(payload, i) !== LABELS_KIND);
      if (position < 0) continue;
      // A view would keep the ids of the whole block in memory.
      const id = payload.idOf(position).slice() as ProposalId;
      this.#follow({ id, block: digestKey(ref.digest), position, verdicts: new Map() });
    }
    // An early vote may come before its target.
    for (const { ref, header } of blocks) for (const vote of header.votes) this.#take(this.#nameOf(ref.author), vote);
  }

  #take(name: string, vote: Vote): void {
    const followed = this.#byBlock.get(digestKey(vote.target.digest));
    if (followed === undefined || followed.verdicts.has(name)) return;
    const verdict = verdictOf(vote, followed.position);
    followed.verdicts.set(name, verdict);
    if (followed.decision !== undefined) this.#compare(name, verdict, followed.decision);
  }

  #follow(followed: Followed): void {
    const place = this.#next;
    this.#next = (place + 1) % MAX_FOLLOWED;
    this.#forget(place);
    this.#followed[place] = followed;
    this.#byBlock.set(followed.block, followed);
    this.#places.set(followed.id, 0, place);
  }

  #forget(place: number): void {
    const followed = this.#followed[place];
    if (followed === undefined) return;
    this.#followed[place] = undefined;
    this.#byBlock.delete(followed.block);
    // A later block may have the same proposal.
    if (this.#places.get(followed.id) === place) this.#places.delete(followed.id);
  }

  decided(decisions: DecisionList): void {
    if (this.#places.size === 0) return;
    for (let i = 0; i < decisions.length; i++) {
      const place = this.#places.get(decisions.leaves, decisions.idAt(i));
      if (place < 0) continue;
      const decision = decisions.decisionOf(i);
      if (decision !== 'APPROVED' && decision !== 'REJECTED') {
        this.#forget(place);
        continue;
      }
      const followed = this.#followed[place]!;
      followed.decision = decision;
      this.#places.delete(followed.id);
      for (const [name, verdict] of followed.verdicts) this.#compare(name, verdict, decision);
    }
  }

  of(member: string): Readonly<Counts> {
    return this.#members.get(member) ?? NONE;
  }

  #compare(name: string, verdict: ValidatorVote['verdict'], decision: 'APPROVED' | 'REJECTED'): void {
    const counts = this.#countsOf(name);
    if (verdict === 'ABSTAIN') counts.abstained++;
    else if ((verdict === 'APPROVE') === (decision === 'APPROVED')) counts.agreed++;
    else counts.disagreed++;
  }

  #countsOf(name: string): Counts {
    const counts = this.#members.get(name) ?? { ...NONE };
    this.#members.set(name, counts);
    return counts;
  }
}
