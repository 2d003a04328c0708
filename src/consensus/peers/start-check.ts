/**
 * After a start, the disk may be an old copy that lacks blocks which this validator has signed. So the validator signs nothing new until
 * it has heard where the others are, and has fetched their newest blocks. If a lost block is among them, the proposer stops for good.
 *
 * This is no guarantee: an honest peer that answers must hold the lost block. docs/protocol.md, section 8, has the rules.
 */
import { equalBytes } from '../../common/bytes.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Message } from '../../protocol/messages.ts';
import type { AuthorIndex, CommitDigest, CommitIndex, PeerNumber, Ref, Round } from '../../protocol/types.ts';
import { START_ASK_AGAIN_MS, START_QUIET_MS, START_WAIT_MS } from '../limits.ts';
import type { Outbox } from '../outbox.ts';
import type { PeerTable } from '../peer-table.ts';
import type { Dag } from '../prism/dag.ts';
import type { Intake } from './intake.ts';

type Status = Extract<Message, { kind: 'status' }>;

const NO_DIGEST = new Uint8Array(DIGEST_BYTES) as CommitDigest;

/**
 * True for a status that only asks for the receiver's status. It names no commit and no round. So older releases, which answer every peer
 * that is behind, answer it too.
 */
export function isStatusRequest({ digest }: Status): boolean {
  return equalBytes(digest, NO_DIGEST);
}

function requestFrom(own: Status): Status {
  return { ...own, index: 0 as CommitIndex, digest: NO_DIGEST, highestRound: 0 as Round };
}

/** The statuses that the connected peers have sent since this node's start. They outlive an epoch. */
export class StartReports {
  readonly #reports = new Map<PeerNumber, Status>();
  /** True once the check is passed. It is not repeated in later epochs. */
  isPassed: boolean;

  constructor(isPassed: boolean) {
    this.isPassed = isPassed;
  }

  of(peer: PeerNumber): Status | undefined {
    return this.#reports.get(peer);
  }

  /**
   * Keeps the lowest position of each peer. Lost blocks were signed before this start, so later progress does not matter. And a peer that
   * has lost its own newest blocks in a crash cannot send them any more.
   */
  add(peer: PeerNumber, status: Status): void {
    if (this.isPassed || isStatusRequest(status)) return;
    const known = this.#reports.get(peer);
    if (!known || (status.epoch - known.epoch || status.highestRound - known.highestRound) < 0) {
      this.#reports.set(peer, status);
    }
  }

  /** A peer that is gone cannot send the blocks that it has reported. */
  remove(peer: PeerNumber): void {
    this.#reports.delete(peer);
  }
}

export interface StartCheckParts {
  readonly committee: Committee;
  /** The roster numbers of the committee's members, by author. */
  readonly numbers: readonly PeerNumber[];
  readonly reports: StartReports;
  readonly dag: Dag;
  readonly peers: PeerTable;
  readonly out: Outbox;
  readonly intake: Pick<Intake, 'isChecking'>;
}

/** The check in one epoch. */
export class StartCheck {
  readonly #parts: StartCheckParts;
  /** The time at which each asked peer's answer with blocks counts as complete. It is Infinity until the answer begins. */
  readonly #answeredAtMs = new Map<AuthorIndex, number>();
  /** Asked peers that have sent no status since. The status that is requested after the blocks marks the end of the answer. */
  readonly #answering = new Set<AuthorIndex>();
  #askedMs = Number.NEGATIVE_INFINITY;
  /** When missing statuses are requested next; null before the first look. */
  #requestAtMs: number | null = null;
  /** The time from which a quorum has reported and the DAG has caught up; null while this is not so. */
  #levelSinceMs: number | null = null;

  constructor(parts: StartCheckParts) {
    this.#parts = parts;
  }

  get isPassed(): boolean {
    return this.#parts.reports.isPassed;
  }

  /** Call it with every message of a member, whatever its epoch. */
  heard(nowMs: number, peer: AuthorIndex, message: Message): void {
    const { reports, numbers } = this.#parts;
    if (reports.isPassed) return;
    if (message.kind === 'status') reports.add(numbers[peer]!, message);
    if (message.kind === 'status' && !isStatusRequest(message)) this.#answering.delete(peer);
    if (message.kind === 'blockReply' && this.#answeredAtMs.has(peer)) {
      this.#answeredAtMs.set(peer, nowMs + START_QUIET_MS);
    }
  }

  /**
   * Asks peers for statuses and blocks, and passes the check when it is time. Returns the time of the next call. `signedRound`: the round of
   * the last-signed record; `own`: this node's status.
   */
  look(nowMs: number, self: AuthorIndex, signedRound: number, own: Status): number {
    const { committee, numbers, reports, peers, intake } = this.#parts;
    const others = committee.validators.filter(({ index }) => index !== self);
    let [reportedStake, aheadStake] = [committee.stakes[self]!, 0];
    for (const { index, stake } of others) {
      const report = reports.of(numbers[index]!);
      if (!report) continue;
      reportedStake += stake;
      if (this.#isAhead(report)) aheadStake += stake;
      // The status may have come while this node was in an earlier epoch.
      if (report.epoch === committee.epoch) peers.sawRound(index, report.highestRound);
    }
    // Liars alone cannot keep this validator waiting: the honest members are a quorum, and one of those that are ahead is honest.
    const isLevel = reportedStake >= committee.quorum && aheadStake < committee.validity;
    let settledAtMs = Number.NEGATIVE_INFINITY;
    for (const { index } of isLevel ? others : []) {
      const report = reports.of(numbers[index]!);
      if (report) this.#askBlocks(nowMs, index, report, signedRound, own);
      settledAtMs = Math.max(settledAtMs, report ? this.#settledAtMs(index, report) : Number.POSITIVE_INFINITY);
    }
    this.#levelSinceMs = isLevel ? (this.#levelSinceMs ?? nowMs) : null;
    const sinceMs = this.#levelSinceMs ?? Number.POSITIVE_INFINITY;
    // A member that reports late gets time for its answer, but the wait is extended only once.
    const endMs = Math.min(Math.max(sinceMs, this.#askedMs), sinceMs + START_WAIT_MS) + START_WAIT_MS;
    const passAtMs = isLevel ? Math.min(settledAtMs, endMs) : Number.POSITIVE_INFINITY;
    if (nowMs < passAtMs) return Math.min(passAtMs, this.#requestStatuses(nowMs, own));
    // A lost block may have arrived already. The result of its signature check brings the next call.
    if (intake.isChecking(self, signedRound)) return Number.POSITIVE_INFINITY;
    reports.isPassed = true;
    return Number.POSITIVE_INFINITY;
  }

  /**
   * True while this node lacks rounds that it can certainly get if the peer is honest. The peer's highest round is not one of them: it may
   * hold only a liar's block, which this node refuses.
   */
  #isAhead({ epoch, highestRound }: Status): boolean {
    const { committee, dag } = this.#parts;
    return epoch === committee.epoch ? highestRound > dag.highestRound + 1 : epoch > committee.epoch;
  }

  /** The time from which this peer has nothing more to show; Infinity while blocks of it are missing. */
  #settledAtMs(peer: AuthorIndex, { epoch, highestRound, last }: Status): number {
    const { committee, dag } = this.#parts;
    if (epoch < committee.epoch) return Number.NEGATIVE_INFINITY;
    if (epoch > committee.epoch || highestRound > dag.highestRound || this.#lacks(last) || this.#answering.has(peer))
      return Number.POSITIVE_INFINITY;
    return this.#answeredAtMs.get(peer) ?? Number.NEGATIVE_INFINITY;
  }

  #lacks(ref: Ref): boolean {
    const { dag } = this.#parts;
    return ref.round > dag.gcRound && dag.find(ref) === undefined;
  }

  /**
   * Asks a peer once for the rounds in which this validator may sign next: those after its record, and the peer's newest two. A lost block
   * there may be the ancestor of no other block.
   */
  #askBlocks(
    nowMs: number,
    peer: AuthorIndex,
    { epoch, highestRound }: Status,
    signedRound: number,
    own: Status,
  ): void {
    const { committee, dag, out } = this.#parts;
    // A validator whose record is at or below gcRound always skips to the highest round with a quorum.
    const isLeftBehind = dag.gcRound > 0 && signedRound <= dag.gcRound;
    const lowest = isLeftBehind ? Math.max(dag.gcRound + 1, dag.highestQuorumRound()) : signedRound + 1;
    if (epoch !== committee.epoch || highestRound < lowest || this.#answeredAtMs.has(peer)) return;
    this.#answeredAtMs.set(peer, Number.POSITIVE_INFINITY);
    this.#askedMs = nowMs;
    for (const fromRound of new Set([Math.max(lowest, highestRound - 1), lowest])) {
      out.send(peer, { kind: 'fetchRounds', epoch, fromRound: fromRound as Round });
    }
    this.#answering.add(peer);
    out.send(peer, requestFrom(own));
  }

  /** Each peer sends its status when a session begins, but that message may be lost. Returns the time of the next call. */
  #requestStatuses(nowMs: number, own: Status): number {
    const { numbers, reports, peers, out } = this.#parts;
    const silent = peers.up().filter((peer) => reports.of(numbers[peer]!) === undefined);
    if (silent.length === 0) {
      this.#requestAtMs = null;
      return Number.POSITIVE_INFINITY;
    }
    this.#requestAtMs ??= nowMs + START_ASK_AGAIN_MS;
    if (nowMs < this.#requestAtMs) return this.#requestAtMs;
    this.#requestAtMs = nowMs + START_ASK_AGAIN_MS;
    for (const peer of silent) out.send(peer, requestFrom(own));
    return this.#requestAtMs;
  }
}
