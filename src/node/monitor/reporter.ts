import {
  type BlockName,
  type DecisionReport,
  MAX_DESCRIBED_PROPOSALS,
  type NodeEvent,
  type ProposalOpinion,
} from '../../client/events.ts';
import { withoutFolders } from '../../client/file-names.ts';
import type { Topic } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import type { CommitVotes } from '../../consensus/focus/vote-notes.ts';
import type { ConsensusStatus } from '../../consensus/options.ts';
import { OPINION } from '../../kernels/kernels.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { encodeCertificate } from '../../protocol/proofs/certificate.ts';
import type { AcceptedBlock, Decision, IdentifiedProposal, Ref } from '../../protocol/types.ts';
import { confidenceOf, recordConfidenceOf, verdictOf } from '../archive/votes.ts';
import type { Clock } from '../clock.ts';
import type { Judgement } from '../drive/judge.ts';
import { EventHub, type Listener } from './event-hub.ts';
import { RecentEvents } from './recent-events.ts';

/** Recent blocks whose number of proposals is remembered. Votes name only their target block. */
const MAX_REMEMBERED_BLOCKS = 8_192;
/** Commits whose number of blocks is remembered until they are executed. */
const MAX_REMEMBERED_COMMITS = 1_024;
const VERDICT_NAMES = {
  [OPINION.APPROVE]: 'APPROVE',
  [OPINION.REJECT]: 'REJECT',
  [OPINION.ABSTAIN]: 'ABSTAIN',
} as const;
const VERDICT_SIGNS = { APPROVE: 'A', REJECT: 'R', ABSTAIN: '-' } as const;

/** Counters of consensus events. */
export interface Counters {
  blocksAccepted: number;
  blocksEmitted: number;
  equivocations: number;
  readonly decided: Record<Decision['decision'], number>;
}

/**
 * Counts the events of the consensus, and publishes them as plain JSON, named after the five phases. An event is built only if somebody
 * listens to its topic.
 */
export class Reporter {
  readonly counters: Counters = {
    blocksAccepted: 0,
    blocksEmitted: 0,
    equivocations: 0,
    decided: { APPROVED: 0, REJECTED: 0, CONFLICT: 0, EXPIRED: 0 },
  };
  /** Gets each event of the consensus as it is, which costs less than a topic's JSON. It must not throw. */
  tap: ((event: ConsensusEvent) => void) | undefined;
  readonly #hub: EventHub;
  readonly #clock: Clock;
  readonly #summary: (proposal: IdentifiedProposal) => string;
  readonly #status: () => Pick<ConsensusStatus, 'dagBlocks' | 'self'>;
  readonly #payloads = new BoundedMap<string, number>(MAX_REMEMBERED_BLOCKS);
  /** The early votes that were reported, by voter and target. The voter's next block repeats them. */
  readonly #earlyVotes = new BoundedMap<string, true>(MAX_REMEMBERED_BLOCKS);
  readonly #commitBlocks = new BoundedMap<number, number>(MAX_REMEMBERED_COMMITS);
  #recent: RecentEvents<Reporter> | undefined;

  /**
   * `summary` describes a proposal in one line. `status` returns the current state of the consensus. Both are called only when somebody
   * listens.
   */
  constructor(
    hub: EventHub,
    clock: Clock,
    summary: (proposal: IdentifiedProposal) => string,
    status: () => Pick<ConsensusStatus, 'dagBlocks' | 'self'>,
  ) {
    this.#hub = hub;
    this.#clock = clock;
    this.#summary = summary;
    this.#status = status;
  }

  /** From now on, the newest events are kept for {@link replay}. */
  remember(): void {
    this.#recent ??= new RecentEvents();
  }

  /** Tells the newest blocks, votes, commits, certificates and alarms of this epoch again. `onAge` comes first, with their age in milliseconds. */
  replay(topics: readonly Topic[], listener: Listener, onAge: (ageMs: number) => void): void {
    const hub = new EventHub((error) => {
      throw error;
    });
    hub.subscribe(topics, listener);
    const status = this.#status();
    const again = new Reporter(hub, this.#clock, this.#summary, () => status);
    const nowMs = this.#clock.now();
    for (const { atMs, tell } of this.#recent?.all ?? []) {
      onAge(nowMs - atMs);
      tell(again);
    }
  }

  #keep(bytes: number, tell: (again: Reporter) => void): void {
    this.#recent?.add({ atMs: this.#clock.now(), bytes, tell });
  }

  report(event: ConsensusEvent): void {
    this.tap?.(event);
    switch (event.type) {
      case 'emitted':
        this.counters.blocksEmitted++;
        return this.#photon(event.block);
      case 'accepted':
        this.counters.blocksAccepted++;
        return this.#accepted(event.block);
      case 'committed':
        return this.#commitBlocks.set(event.index, event.blocks.length);
      case 'executed':
        return this.#prism(event, this.#commitBlocks.get(event.commit.index) ?? 0, event.decided.votes);
      case 'equivocation':
        this.counters.equivocations++;
        return this.#evidence(event.first.ref, event.second.ref);
      case 'alarm':
        return this.alarm(event.fatal, event.code, event.message, event.data);
      case 'epoch':
        return this.#epoch(event.committee);
      case 'certified':
      case 'closing':
      case 'lapsed':
      case 'refused':
      case 'synced':
      case 'roundsWanted':
        return;
    }
  }

  alarm(fatal: boolean, code: string, text: string, data: Readonly<Record<string, unknown>>): void {
    this.#keep(text.length, (again) => again.alarm(fatal, code, text, data));
    const message = withoutFolders(text, data);
    this.#hub.emit({ type: 'alarm', atMs: this.#clock.systemMs(), fatal, code, message });
  }

  peer(validator: number, up: boolean): void {
    this.#hub.emit({ type: 'peer', atMs: this.#clock.systemMs(), validator, up });
  }

  quorum(isReached: boolean, connectedStake: number, quorum: number): void {
    this.#hub.emit({ type: 'quorum', atMs: this.#clock.systemMs(), isReached, connectedStake, quorum });
  }

  horizon(event: Extract<ConsensusEvent, { type: 'certified' }>): void {
    const { index, digest, certificate } = event;
    // Its signatures are those of blocks, which count already.
    this.#keep(0, (again) => again.horizon(event));
    if (!this.#hub.wants('horizon')) return;
    const signers = certificate.entries.map((entry) => entry.fields.author);
    this.#hub.emit({
      type: 'horizon',
      atMs: this.#clock.systemMs(),
      index,
      digest: toHex(digest),
      signers,
      // The page never reads this. Most certificates are not encoded for anything else.
      get bytes(): number {
        return encodeCertificate(certificate).length;
      },
    });
  }

  opinion(block: AcceptedBlock, judgement: Judgement): void {
    if (!this.#hub.wants('opinion')) return;
    const proposals = block.payload.all().map(
      (proposal, i): ProposalOpinion => ({
        id: toHex(proposal.id),
        summary: this.#summary(proposal),
        verdict: VERDICT_NAMES[judgement.verdicts[i] as keyof typeof VERDICT_NAMES],
        p: judgement.p[i]!,
      }),
    );
    const { confidence } = judgement;
    this.#hub.emit({ type: 'opinion', atMs: this.#clock.systemMs(), block: nameOf(block.ref), confidence, proposals });
  }

  #photon(block: AcceptedBlock): void {
    if (!this.#hub.wants('photon')) return;
    const { header } = block;
    const proposals = block.payload.all();
    this.#hub.emit({
      type: 'photon',
      atMs: this.#clock.systemMs(),
      block: nameOf(block.ref),
      parents: header.parents.length,
      votes: header.votes.length,
      proposals: proposals.map((proposal) => toHex(proposal.id)),
      summaries: proposals.map(this.#summary),
      confidence: header.confidence,
      bytes: block.bytes.length,
    });
  }

  #accepted(block: AcceptedBlock): void {
    this.#keep(block.bytes.length, (again) => again.#accepted(block));
    if (block.payload.count > 0) this.#payloads.set(digestKey(block.ref.digest), block.payload.count);
    if (this.#hub.wants('dag')) this.#dag(block);
    if (this.#hub.wants('wave')) for (const event of this.#waves(block)) this.#hub.emit(event);
  }

  #dag(block: AcceptedBlock): void {
    this.#hub.emit({
      type: 'dag',
      atMs: this.#clock.systemMs(),
      block: nameOf(block.ref),
      parents: block.header.parents.length,
      links: block.header.parents.map(({ round, author }) => [round, author] as const),
      proposals: block.payload.count,
      described: Array.from({ length: Math.min(block.payload.count, MAX_DESCRIBED_PROPOSALS) }, (_, i) => {
        const proposal = block.payload.at(i);
        return { id: toHex(proposal.id), summary: this.#summary(proposal) };
      }),
      size: this.#status().dagBlocks,
    });
  }

  *#waves(block: AcceptedBlock): Generator<NodeEvent> {
    const atMs = this.#clock.systemMs();
    for (const vote of block.header.votes) {
      const { target, confidence, rejects, abstains } = vote;
      if (!this.#hub.wantsVotesOn(target)) continue;
      const key = `${block.ref.author} ${digestKey(target.digest)}`;
      if (this.#earlyVotes.delete(key)) continue;
      const isEarly = target.round === block.ref.round;
      // An early vote may arrive before its target. Its verdicts can be read when the voter's next block repeats it.
      if (isEarly && !this.#payloads.has(digestKey(target.digest))) continue;
      if (isEarly) this.#earlyVotes.set(key, true);
      const rejected = countBits(rejects.bytes);
      const abstained = countBits(abstains.bytes);
      // If the target block is no longer remembered, a list that is not empty still shows its number of proposals.
      const proposals = this.#payloads.get(digestKey(target.digest)) ?? Math.max(rejects.length, abstains.length);
      const positions = Array.from({ length: Math.min(proposals, MAX_DESCRIBED_PROPOSALS) }, (_, i) => i);
      yield {
        type: 'wave',
        atMs,
        voter: block.ref.author,
        round: block.ref.round,
        target: nameOf(target),
        approves: Math.max(0, proposals - rejected - abstained),
        rejects: rejected,
        abstains: abstained,
        confidence,
        verdicts: positions.map((i) => VERDICT_SIGNS[verdictOf(vote, i)]).join(''),
        sure: positions.map((i) => confidenceOf(vote, i)),
      };
    }
  }

  #prism(
    { commit, decisions }: Pick<Extract<ConsensusEvent, { type: 'executed' }>, 'commit' | 'decisions'>,
    blocks: number,
    votes?: CommitVotes,
  ): void {
    this.#keep(decisions.leaves.length, (again) => again.#prism({ commit, decisions }, blocks));
    for (let i = 0; i < decisions.length; i++) this.counters.decided[decisions.decisionOf(i)]++;
    if (!this.#hub.wants('prism')) return;
    const { index, leader } = commit;
    const reports: DecisionReport[] = [];
    const hex = toHex(decisions.leaves);
    for (let i = 0; i < decisions.length; i++) {
      const report = {
        id: hex.slice(2 * decisions.idAt(i), 2 * (decisions.idAt(i) + DIGEST_BYTES)),
        decision: decisions.decisionOf(i),
        reason: decisions.reasonOf(i),
        confidence: decisions.confidenceOf(i),
        receipt: decisions.receiptOf(i),
      };
      reports.push(Object.assign(report, votes && { recordConfidence: recordConfidenceOf(report, votes, i) }));
    }
    this.#hub.emit({
      type: 'prism',
      atMs: this.#clock.systemMs(),
      index,
      leader: nameOf(leader),
      blocks,
      decisions: reports,
    });
  }

  #epoch({ epoch, origin, validators }: Committee): void {
    // Events name validators by their numbers, which change with the epoch.
    this.#recent &&= new RecentEvents();
    if (!this.#hub.wants('epoch')) return;
    const names = validators.map(({ name, stake }) => ({ name, stake }));
    const atMs = this.#clock.systemMs();
    this.#hub.emit({ type: 'epoch', atMs, epoch, index: origin.index, validators: names, self: this.#status().self });
  }

  #evidence(first: Ref, second: Ref): void {
    this.#keep(0, (again) => again.#evidence(first, second));
    const digests = [toHex(first.digest), toHex(second.digest)] as const;
    this.#hub.emit({
      type: 'evidence',
      atMs: this.#clock.systemMs(),
      author: first.author,
      round: first.round,
      digests,
    });
  }
}

function nameOf(ref: Ref): BlockName {
  return { round: ref.round, author: ref.author, digest: toHex(ref.digest) };
}

function countBits(bytes: Uint8Array): number {
  let count = 0;
  for (let byte of bytes) for (; byte !== 0; byte &= byte - 1) count++;
  return count;
}
