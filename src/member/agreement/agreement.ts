/**
 * This folder shows how the members vote on each other's records. It keeps all votes on the newest records of this member's clients, and
 * this member's votes on the newest records of each other member. Nothing here is stored or agreed. It may import `src/node`.
 */
import type { Basis } from '../../agent/reasons/grounds.ts';
import type { RecentVotes } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { causeText } from '../../common/cause.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import { OPINION } from '../../kernels/kernels.ts';
import type { Clock } from '../../node/clock.ts';
import type { JudgedRecord, Judgement } from '../../node/drive/judge.ts';
import type { Feature } from '../../node/feature.ts';
import type { Problem } from '../../node/problem.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { isRecordKind, POOLED_RECORD_KIND } from '../../protocol/constants.ts';
import type { AcceptedBlock, DecisionName } from '../../protocol/types.ts';
import { type BlockVote, BlockVotes } from './block-votes.ts';
import { FLAG, VoteRing } from './vote-ring.ts';
import { isLacking, namedIn, othersProblem, ownProblem } from './warnings.ts';

/** A decided record is counted after one to two times this wait, so that later votes count too. Milliseconds. */
export const LATE_VOTES_MS = 500;
/** Kinds that are watched for each proposer. A further one takes the place of the one that has rested longest. */
export const MAX_KINDS = 32;
/** A warning ends after this time without a record. Milliseconds. */
const WARNING_MS = 24 * 3_600_000;
/** The newest causes of this member that are kept for each proposer and kind. */
const MAX_CAUSES = 32;
const MAX_RULED = 16_384;

type Executed = Extract<ConsensusEvent, { type: 'executed' }>;

interface Watched {
  readonly ring: VoteRing;
  readonly causes: string[];
}

export interface AgreementParts {
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly consensus: { readonly committee: Committee; readonly self: number | null };
  readonly policyId: () => string;
}

export class Agreement implements Feature {
  readonly #parts: AgreementParts;
  readonly #votes = new BlockVotes();
  /** One map of kinds for each proposer, in the order of the committee. */
  #watched: Map<string, Watched>[] = [];
  /** The beginnings of the ids of records on which a review has voted in place of the policy. */
  readonly #ruled = new BoundedMap<number, true>(MAX_RULED);
  /** Commits that wait for late votes. */
  #newer: Executed[] = [];
  #older: Executed[] = [];
  #cancel: (() => void) | undefined;
  #policyId: string | undefined;

  constructor(parts: AgreementParts) {
    this.#parts = parts;
  }

  recovered(): void {
    this.#policyId = this.#parts.policyId();
    this.#forget();
  }

  /** The votes under an earlier policy say nothing about the present one. */
  onPolicy(): void {
    if (this.#policyId !== this.#parts.policyId()) this.recovered();
  }

  onEvent(event: ConsensusEvent): void {
    const { consensus, clock } = this.#parts;
    // The members' places change.
    if (event.type === 'epoch') this.#forget();
    if (consensus.self === null) return;
    if (event.type === 'accepted') this.#votes.accepted(event.block, consensus.self);
    if (event.type !== 'executed' || event.replayed || event.decisions.length === 0) return;
    this.#newer.push(event);
    this.#cancel ??= clock.after(LATE_VOTES_MS, () => this.#countOlder());
  }

  onOpinion({ payload }: AcceptedBlock, { verdicts, logits }: Judgement): void {
    const { self } = this.#parts.consensus;
    if (self !== null) this.#votes.judged(payload, self, { verdicts, hasScores: logits.length > 0 });
  }

  /** Call it for a record on which a review votes. */
  noteRuled(id: Uint8Array): void {
    this.#ruled.set(beginningOf(id, 0), true);
  }

  /** Takes the cause of this member's last objection among some records of another member. */
  noteCauses(records: readonly JudgedRecord[], basis: Basis, author: number): void {
    let kind: string | undefined;
    for (let i = records.length - 1; i >= 0; i--) {
      const { verdict, answer, item } = records[i]!;
      if (verdict === OPINION.APPROVE || answer === undefined || item!.kind === kind) continue;
      kind = item!.kind;
      const cause = basis.causeAt(answer)!;
      const text = cause.code === 'SCHEMA' ? `SCHEMA (${basis.rulesAt(answer)!.breach})` : causeText(cause);
      const { causes } = this.#watch(author, kind);
      if (causes.push(text) > MAX_CAUSES) causes.shift();
    }
  }

  /** How each member has voted on the recent records of this member's clients. */
  recentVotes(): RecentVotes[] {
    const { committee, self } = this.#parts.consensus;
    const kinds = [...(this.#watched[self ?? -1] ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
    return kinds.flatMap(([kind, { ring }]) => {
      const named = this.#isFresh(ring) ? namedIn(ring) : [];
      return committee.validators.map(({ name, index }) => ({
        kind,
        validator: name,
        ...ring.votesOf(index),
        isNamed: named.includes(index),
      }));
    });
  }

  problems(): Problem[] {
    const { committee, self } = this.#parts.consensus;
    return this.#watched.flatMap((kinds, author) =>
      [...kinds].flatMap(([kind, { ring, causes }]) => {
        if (!this.#isFresh(ring)) return [];
        if (author === self) return ownProblem(kind, ring, committee);
        if (!isLacking(ring, 0)) return [];
        const [usual] = [...Map.groupBy(causes, (text) => text).values()].sort((a, b) => b.length - a.length);
        return othersProblem(kind, ring, { proposer: committee.validators[author]!.name, cause: usual?.[0] });
      }),
    );
  }

  stop(): void {
    this.#cancel?.();
    // No later event may begin a timer.
    this.#cancel = () => undefined;
  }

  #isFresh({ lastMs }: VoteRing): boolean {
    return this.#parts.clock.now() <= lastMs + WARNING_MS;
  }

  #forget(): void {
    this.#watched = [];
    this.#newer = [];
    this.#older = [];
  }

  #watch(author: number, kind: string): Watched {
    const { committee, self } = this.#parts.consensus;
    this.#watched[author] ??= new Map();
    const kinds = this.#watched[author];
    const watched = kinds.get(kind) ?? { ring: new VoteRing(author === self ? committee.size : 1), causes: [] };
    kinds.delete(kind);
    if (kinds.set(kind, watched).size > MAX_KINDS) kinds.delete(kinds.keys().next().value!);
    return watched;
  }

  #countOlder(): void {
    for (const event of this.#older) this.#count(event);
    this.#older = this.#newer;
    this.#newer = [];
    const isWaiting = this.#older.length > 0;
    this.#cancel = isWaiting ? this.#parts.clock.after(LATE_VOTES_MS, () => this.#countOlder()) : undefined;
  }

  #count({ commit, decisions, decided: { proposals, votes } }: Executed): void {
    const { committee, self } = this.#parts.consensus;
    if (commit.epoch !== committee.epoch || self === null) return;
    const row = new Uint8Array(committee.size);
    let last: { readonly author: number; readonly kind: string; readonly ring: VoteRing } | undefined;
    for (let i = 0; i < decisions.length; i++) {
      const payload = proposals.payloads[i]!;
      const position = proposals.positions[i]!;
      const author = votes.proposers[i]!;
      const kind = isRecordKind(payload.kinds[position]!) ? payload.statedKindOf(position) : undefined;
      const cast = this.#votes.on(payload);
      if (kind === undefined || kind.startsWith('pq.') || cast === undefined) continue;
      if (this.#ruled.size > 0 && this.#ruled.has(beginningOf(decisions.leaves, decisions.idAt(i)))) continue;
      if (last?.author !== author || last.kind !== kind) {
        last = { author, kind, ring: this.#watch(author, kind).ring };
        last.ring.lastMs = this.#parts.clock.now();
      }
      const decision = decisions.decisionOf(i);
      const verdict = cast[author]?.verdicts[position];
      // A slow member casts no vote on its own record if the others have approved it.
      const isWanted = verdict === undefined ? author !== self && decision === 'APPROVED' : verdict === OPINION.APPROVE;
      const mayDoubt = decision === 'APPROVED' && payload.kinds[position] === POOLED_RECORD_KIND;
      let all = 0;
      for (let column = 0; column < last.ring.members; column++) {
        row[column] = cellOf(cast[author === self ? column : self], position, isWanted, mayDoubt);
        all |= row[column]!;
      }
      last.ring.add(row, isWanted ? flagsOf(all, decision) : 0);
    }
  }
}

/** `mayDoubt`: a pooled score has approved the record. That needs a quorum of scores, and no quorum of approvals. */
function cellOf(vote: BlockVote | undefined, position: number, isWanted: boolean, mayDoubt: boolean): number {
  if (vote === undefined) return OPINION.NONE;
  const verdict = vote.verdicts[position]!;
  return isWanted && verdict !== OPINION.APPROVE && !(mayDoubt && vote.hasScores) ? verdict | FLAG.OBJECTS : verdict;
}

/** The flags of a wanted record. `cells`: all its cells together. An outage alone stops no record in this sense. */
function flagsOf(cells: number, decision: DecisionName): number {
  const isStopped = (cells & FLAG.OBJECTS) !== 0 && (decision === 'REJECTED' || decision === 'EXPIRED');
  return isStopped ? FLAG.WANTED | FLAG.STOPPED : FLAG.WANTED;
}

/** A small integer needs no allocation. If two ids begin alike, one more record is left out of the figures. */
function beginningOf(ids: Uint8Array, at: number): number {
  return (ids[at]! << 22) | (ids[at + 1]! << 14) | (ids[at + 2]! << 6) | (ids[at + 3]! >> 2);
}
