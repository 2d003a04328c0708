/** Proposes rulings, claims, and the records that begin reviews. Members take turns, and repeat an attempt with growing pauses. */

import { type JsonRecord, recordProposal, SALT_BYTES } from '../../app/record-format.ts';
import { type Answer, beginRecord, rulingRecord } from '../../app/ruling-format.ts';
import { DEFAULT_EXPIRY_MS } from '../../client/limits.ts';
import type { SubmitResult } from '../../client/messages.ts';
import { fromHex, toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import type { Clock } from '../../node/clock.ts';
import type { NodeTime } from '../../node/time/timekeeper.ts';
import { encodeProposal } from '../../protocol/blocks/proposal.ts';
import { weightOf } from '../../protocol/record-weight.ts';
import type { Proposal } from '../../protocol/types.ts';
import { awaitsRuling, type Case, senderOf } from './case-book.ts';
import { AGREED_PAUSES, LOOK_MS, MAX_ATTEMPT, PAUSES, PROPOSALS_PER_LOOK, TURN_MS } from './limits.ts';
import type { Reviews } from './reviews.ts';
import type { RulingsParts } from './rulings.ts';

export interface AttemptsParts extends RulingsParts {
  readonly clock: Clock;
  readonly consensus: Pick<Consensus, 'committee' | 'self'>;
  readonly submit: (proposals: readonly Uint8Array[]) => Promise<SubmitResult[]>;
  readonly onFailed: (error: unknown) => void;
}

/** This node's next attempt. `atMs` is monotonic time. */
interface Attempt {
  readonly number: number;
  readonly atMs: number;
}

export class Attempts {
  readonly #parts: AttemptsParts;
  readonly #reviews: Reviews;
  readonly #ofCases = new WeakMap<Case, Attempt>();
  readonly #ofKinds = new Map<string, Attempt>();
  /** The cases that are due by this node's clock. */
  readonly #due = new WeakSet<Case>();
  /** The encoded proposals that this node is submitting, in hex. */
  readonly #own = new Set<string>();

  constructor(parts: AttemptsParts, reviews: Reviews) {
    this.#parts = parts;
    this.#reviews = reviews;
  }

  isOwn(encoded: string): boolean {
    return this.#own.has(encoded);
  }

  /** Lets the attempts on a case begin again. Default: at this node's turn. */
  restart(open: Case, delayMs = this.#turnMs(open)): void {
    this.#ofCases.set(open, { number: 0, atMs: this.#parts.clock.now() + delayMs });
  }

  /** Brings the next attempt on a case forward. Default: to this node's turn. */
  hasten(open: Case, delayMs = this.#turnMs(open)): void {
    const { number, atMs } = this.#ofCases.get(open)!;
    this.#ofCases.set(open, { number, atMs: Math.min(atMs, this.#parts.clock.now() + delayMs) });
  }

  /** Makes the attempts that are due. Returns the milliseconds until the next one. */
  makeDue(time: NodeTime): number {
    // In an idle network, only the attempt itself moves commit time past a deadline.
    const systemMs = time.earliestMs();
    const reviews = this.#reviews;
    const { beginning, book } = reviews;
    const nowMs = this.#parts.clock.now();
    const { canRule } = beginning;
    const { listeners } = reviews.notices;
    const proposals: Proposal[] = [];
    let extraWeight = 0;
    let waitMs = AGREED_PAUSES.mostMs;
    const isDue = ({ number, atMs }: Attempt, pauses: typeof PAUSES): Attempt | undefined => {
      const pauseMs = Math.min(pauses.mostMs, this.#parts.consensus.committee.size * TURN_MS * pauses.factor ** number);
      const isNow = atMs <= nowMs && proposals.length + extraWeight < PROPOSALS_PER_LOOK;
      waitMs = Math.min(waitMs, isNow ? pauseMs : atMs - nowMs);
      return isNow ? { number: number + 1, atMs: nowMs + pauseMs } : undefined;
    };
    for (const kind of beginning.waiting) {
      const next = beginning.isReady(kind) && isDue(this.#ofKinds.get(kind) ?? { number: 0, atMs: 0 }, AGREED_PAUSES);
      if (!next) continue;
      this.#ofKinds.set(kind, next);
      proposals.push(this.#proposalOf(beginRecord(kind), new Uint8Array(SALT_BYTES).fill(this.#self)));
    }
    for (const open of book.all()) {
      const leftMs = awaitsRuling(open) ? reviews.deadlineOf(open) - systemMs : Number.POSITIVE_INFINITY;
      if (leftMs > 0) waitMs = Math.min(waitMs, leftMs);
      else if (!this.#due.has(open)) {
        this.#due.add(open);
        this.restart(open);
      }
      const answer = leftMs <= 0 || open.unruled !== undefined ? 'reject' : reviews.approvals.findingOn(open)?.answer;
      if (!canRule || (answer === undefined && !open.isClaiming)) continue;
      const attempt = this.#ofCases.get(open)!;
      if (answer === 'approve' && !open.isClaiming && !this.#canApprove(open, attempt.atMs <= nowMs, listeners))
        continue;
      const next = isDue(attempt, leftMs <= 0 || open.isClaiming || open.isVetoed ? AGREED_PAUSES : PAUSES);
      if (next === undefined) continue;
      this.#ofCases.set(open, next);
      const made = this.#proposalsOn(open, answer, attempt, time);
      proposals.push(...made);
      extraWeight += made.reduce((sum, { body }) => sum + weightOf(body.length) - 1, 0);
    }
    if (proposals.length > 0) void this.#submit(proposals);
    return waitMs;
  }

  get #self(): number {
    return this.#parts.consensus.self ?? 0;
  }

  /** Time until this node's turn on a case. The id says who is first. */
  #turnMs({ id }: Case): number {
    return (
      LOOK_MS + ((Number.parseInt(id.slice(0, 4), 16) + this.#self) % this.#parts.consensus.committee.size) * TURN_MS
    );
  }

  /** False while the sender is away, or the checks must be asked first. The attempt then stays due. */
  #canApprove(open: Case, isDue: boolean, listeners: ReadonlySet<string>): boolean {
    if (this.#reviews.approvals.awaitsSender(open) && !listeners.has(senderOf(open))) return false;
    return !isDue || this.#reviews.objections.refresh(open, 'idle');
  }

  #proposalsOn(open: Case, answer: Answer | undefined, attempt: Attempt, time: NodeTime): Proposal[] {
    if (open.isClaiming) return this.#claimOf(open, time.passedMs());
    if (answer === 'approve' && this.#reviews.approvals.awaitsSender(open)) {
      this.#reviews.notices.tell('ready', open.id);
      return [];
    }
    // The other members could carry this ruling alone, so the sender's own vote would come too late.
    const isLastWord = answer === 'approve' && this.#reviews.needsSender(open);
    if (isLastWord && this.#reviews.approvals.confirm(open) !== 'approve') return [];
    return this.#rulingsOn(open, answer!, attempt);
  }

  /** A rejection is proposed for every undecided id of the record at once. */
  #rulingsOn(open: Case, answer: Answer, { number }: Attempt): Proposal[] {
    const ids = open.unruled ?? [open.id, ...(answer === 'reject' ? (open.copies ?? []) : [])];
    const held = ids.flatMap((id) => this.#parts.archive.byId(fromHex(id)) ?? []);
    // Nobody can vote on a record whose decision is deleted.
    if (held.length === 0) this.#reviews.book.remove(open);
    return held.map((ruled) => {
      const ruling = { of: toHex(ruled.decided.id), answer, attempt: Math.min(number, MAX_ATTEMPT) };
      return this.#proposalOf(rulingRecord(ruling), this.#reviews.rulings.saltOf(ruled));
    });
  }

  /** The approved record once more. Without its body, the record's client has as long again as the review to send it. */
  #claimOf(open: Case, passedMs: number): Proposal[] {
    const held = this.#parts.archive.byId(fromHex(open.id))?.proposal()?.proposal;
    if (held !== undefined) return [{ ...held, expiryMs: this.#expiryMs }];
    const deadlineMs = this.#reviews.deadlineOf(open);
    if (passedMs > deadlineMs + (deadlineMs - open.openedMs)) this.#reviews.book.remove(open);
    return [];
  }

  #proposalOf(record: JsonRecord, salt: Uint8Array): Proposal {
    return recordProposal(this.#parts.kernels, record, salt, this.#expiryMs, this.#parts.rules);
  }

  get #expiryMs(): number {
    const { maxExpiryMs } = this.#parts.consensus.committee.parameters;
    return this.#parts.clock.systemMs() + Math.min(DEFAULT_EXPIRY_MS, Math.floor(maxExpiryMs / 2));
  }

  /** A refused proposal needs no care: the next attempt follows. */
  async #submit(proposals: readonly Proposal[]): Promise<void> {
    const encoded = proposals.map((proposal) => encodeProposal(proposal));
    const names = encoded.map((bytes) => toHex(bytes));
    for (const name of names) this.#own.add(name);
    try {
      await this.#parts.submit(encoded);
    } catch (error) {
      if (!isPqError(error, 'NODE_STOPPED')) this.#parts.onFailed(error);
    } finally {
      for (const name of names) this.#own.delete(name);
    }
  }
}
