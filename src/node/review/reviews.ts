/**
 * Reviews give an answer to records that the first vote left undecided. They are made of ordinary records, and change no rule of the
 * consensus. This folder has the cases, this node's findings, and its votes on rulings. It may use the archive and the peer channel.
 */
import { DEFAULT_EXPIRY_MS } from '../../api/limits.ts';
import type { FindingSource, Review } from '../../api/review.ts';
import {
  isRulingKey,
  type JsonRecord,
  RULING_KIND,
  readRecord,
  recordProposal,
  SALT_BYTES,
} from '../../app/record-format.ts';
import {
  type Answer,
  beginRecord,
  CLIENT_OVERFLOW,
  readBegin,
  readRuling,
  rulingRecord,
} from '../../app/ruling-format.ts';
import { fromHex, toHex } from '../../bytes.ts';
import type { SubmitResult } from '../../client/messages.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { isPqError, PqError } from '../../errors.ts';
import { decodeCommit } from '../../protocol/blocks/commit.ts';
import { encodeProposal } from '../../protocol/blocks/proposal.ts';
import { statedKind } from '../../protocol/blocks/stated-kind.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { IdentifiedProposal, PeerNumber, Proposal } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import type { Clock } from '../clock.ts';
import { OWN } from '../drive/judge.ts';
import type { Log } from '../log.ts';
import { connectedStake } from '../monitor/quorum-watch.ts';
import type { PeerChannel } from '../peer-channel.ts';
import { type Alarm, type MissedCause, ReviewAlarms } from './alarms.ts';
import { type Case, CaseBook, type Finding, type Terms } from './case-book.ts';
import { CaseTracker, type TrackerParts } from './case-tracker.ts';
import { AGREED_PAUSES, CLIENT_OVERFLOW_MS, LOOK_MS, PAUSES, PROPOSALS_PER_LOOK, TURN_MS } from './limits.ts';
import { ModelFindings, type Models } from './model-findings.ts';
import { rulingFields } from './review-queue.ts';
import { Timers } from './timers.ts';

const REVIEWS_FEATURE = 'reviews/1';
/** Votes by rule, as P(should be rejected). */
const [FOR, ABSTAIN, AGAINST] = [0, 0.5, 1];
/** Most bodies differ from that of a ruling in the last letter of their kind. */
const LAST_LETTER = RULING_KIND.charCodeAt(RULING_KIND.length - 1);

/** The reviewed kinds of a node. `models`: its slow models, apart from those that vote. */
export type ReviewOptions = Readonly<Record<string, Terms & { readonly models?: Models | undefined }>>;

export interface ReviewsParts extends Omit<TrackerParts, 'name'> {
  readonly options: ReviewOptions;
  readonly clock: Clock;
  readonly log: Log;
  readonly store: Pick<Store, 'getMeta' | 'setMeta' | 'sync' | 'commit' | 'lastCommitIndex'>;
  readonly channel: Pick<PeerChannel, 'offer' | 'peersWith' | 'onAnnounced'>;
  readonly consensus: Pick<Consensus, 'committee' | 'self' | 'authorsOf'>;
  readonly agent: Models;
  readonly submit: (proposals: readonly Uint8Array[]) => Promise<SubmitResult[]>;
  /** Called when a case opens or ends. */
  readonly onCase: (changed: Case, review: Omit<Review, 'evidence' | 'verified'>) => void;
  readonly onAlarm: (alarm: Alarm) => void;
}

export interface ReviewFigures {
  readonly open: number;
  readonly unanswered: number;
  readonly overdue: number;
  readonly missed: Readonly<Record<MissedCause, number>>;
  readonly rulings: Readonly<CaseTracker['rulings']>;
}

/** This node's next attempt to end a case, or to begin the reviews of a kind. `atMs` is monotonic time. */
interface Attempt {
  readonly number: number;
  readonly atMs: number;
}

export class Reviews {
  readonly book: CaseBook;
  readonly tracker: CaseTracker;
  readonly #parts: ReviewsParts;
  readonly #clock: Timers;
  readonly #models: ModelFindings;
  readonly #alarms: ReviewAlarms;
  /** The configured kinds whose reviews have not begun. */
  readonly #waiting = new Map<string, Attempt>();
  readonly #attempts = new WeakMap<Case, Attempt>();
  /** The cases that are due by this node's clock, and those that have had their alarm. */
  readonly #due = new WeakSet<Case>();
  readonly #alarmed = new WeakSet<Case>();
  /** The peers whose newest announcement had the feature. */
  readonly #supporters = new Set<PeerNumber>();
  /** The encoded proposals that this node is submitting, in hex. */
  readonly #own = new Set<string>();
  readonly #isOn: boolean;
  #commitMs = 0;
  /** False until all final decisions are read. Findings may be out of date then. */
  #isCurrent = false;
  #isReadDue = false;
  #nextLook: { readonly atMs: number; readonly cancel: () => void } | undefined;

  constructor(parts: ReviewsParts) {
    const { options, channel, archive, agent } = parts;
    this.#parts = parts;
    const clock = new Timers(parts.clock);
    this.#clock = clock;
    this.book = new CaseBook(parts.store);
    this.#alarms = new ReviewAlarms(clock, parts.onAlarm);
    this.tracker = new CaseTracker({ ...parts, name: () => this.#nameOf(OWN) }, this.book, {
      opened: (open) => {
        // Under the quorum rule, the counted votes would end a ruling as they ended the record. A member with a new finding proposes it.
        const isSettled = open.finding !== undefined && !open.overflow && parts.rules[open.kind] !== 'pooled';
        this.#schedule(open, isSettled ? Number.POSITIVE_INFINITY : undefined);
        this.#models.add(open);
        if (open.overflow !== undefined) this.#alarm(open, 'overflow');
        parts.onCase(open, { state: 'OPEN', deadlineMs: this.deadlineOf(open) });
      },
      changed: (open) => this.#schedule(open),
      disputed: (open) => this.#disputed(open),
      ended: (open, by, isOverflow) => this.#ended(open, by, isOverflow),
      dropped: () => this.#alarms.count('dropped'),
    });
    this.#models = new ModelFindings({
      ...{ clock, archive, voting: agent, onFailed: (error) => this.#warn(error) },
      slowFor: (kind) => (Object.hasOwn(options, kind) ? options[kind]!.models : undefined),
      isWanted: (open) => !clock.isStopped && this.isOpen(open) && this.findingOn(open) === undefined,
      onJudged: (open, finding) => this.#judged(open, finding),
    });
    for (const [kind, { withinMs, limit }] of Object.entries(options)) {
      if (this.book.termsOf(kind) === undefined) this.#waiting.set(kind, { number: 0, atMs: 0 });
      else this.book.head.kinds[kind] = { withinMs, limit };
    }
    this.#isOn = this.#waiting.size > 0 || this.kinds.length > 0;
    if (!this.#isOn) return;
    channel.offer(REVIEWS_FEATURE);
    channel.onAnnounced((peer) => {
      if (channel.peersWith(REVIEWS_FEATURE).includes(peer)) this.#supporters.add(peer);
      else this.#supporters.delete(peer);
      this.#lookIn(LOOK_MS);
    });
  }

  /** The kinds whose reviews have begun. */
  get kinds(): string[] {
    return Object.keys(this.book.head.kinds);
  }

  get waitingKinds(): string[] {
    return [...this.#waiting.keys()];
  }

  /** Call it after the recovery. */
  start(): void {
    if (!this.#isOn) return;
    const { store } = this.#parts;
    const last = store.commit(store.lastCommitIndex);
    if (last !== undefined) this.executed(decodeCommit(last.commit).timestampMs);
    if (this.kinds.length > 0) this.book.saveHead();
    for (const open of this.book.all()) {
      this.#schedule(open);
      this.#models.add(open);
    }
    this.#parts.archive.onFinal(() => this.#readSoon());
    this.#read();
    for (const kind of this.#waiting.keys()) {
      const message = `Reviews of ${kind} begin when every member has the setting review and is connected.`;
      this.#parts.log({ level: 'info', code: 'REVIEWS_WAITING', message, data: { kind } });
    }
  }

  /** Call it with the time of each executed commit. */
  executed(commitMs: number): void {
    this.#commitMs = Math.max(this.#commitMs, commitMs);
  }

  stop(): void {
    this.#clock.stop();
  }

  /** The problem with a client's proposal: only validators make rulings. Null if there is none. */
  problemOf({ proposal, bytes }: IdentifiedProposal): PqError | null {
    if (this.#reserved(proposal) === undefined || this.#own.has(toHex(bytes))) return null;
    const message = `Only validators propose records of the kind ${RULING_KIND}. Answer a case with pq review, or choose another kind.`;
    return new PqError('KIND_RESERVED', message, { kind: RULING_KIND });
  }

  /**
   * P(should be rejected) of a ruling, or of a record that a ruling has approved. Undefined for all other proposals. It reads only what
   * this node has stored. `author`: the author of the block that carries the proposal.
   */
  ruleOn({ proposal }: IdentifiedProposal, author: number): number | undefined {
    const record = this.#reserved(proposal);
    if (record === undefined) return this.book.size > 0 && this.#isClaim(proposal) ? FOR : undefined;
    if (record === null) return AGAINST;
    const kind = readBegin(record);
    if (kind !== undefined) return this.#waiting.has(kind) && this.#haveAllAnnounced ? FOR : ABSTAIN;
    const ruling = readRuling(record);
    if (ruling === undefined) return AGAINST;
    const open = this.book.get(ruling.of);
    if (open === undefined || open.isClaiming || !this.#isCurrent) return ABSTAIN;
    if (ruling.attempt === CLIENT_OVERFLOW) {
      const isEarly = this.#commitMs < open.openedMs + CLIENT_OVERFLOW_MS;
      return isEarly && this.#nameOf(author) === open.proposer ? FOR : ABSTAIN;
    }
    const finding = this.findingOn(open);
    if (finding === undefined) return ABSTAIN;
    return finding.answer === ruling.answer ? FOR : AGAINST;
  }

  isOpen(open: Case): boolean {
    return this.book.get(open.id) === open && !open.isClaiming;
  }

  deadlineOf({ kind, openedMs }: Pick<Case, 'kind' | 'openedMs'>): number {
    return openedMs + this.book.termsOf(kind)!.withinMs;
  }

  /** The finding that this node votes by. */
  findingOn(open: Case): (Omit<Finding, 'source'> & { readonly source: FindingSource }) | undefined {
    if (open.overflow !== undefined) return { answer: 'reject', source: 'OVERFLOW' };
    if (open.isVetoed) return { answer: 'reject', source: 'VETO' };
    return this.#commitMs >= this.deadlineOf(open) ? { answer: 'reject', source: 'DEADLINE' } : open.finding;
  }

  /** Replaces the finding on an open case by that of a person. Resolves when it is on disk. */
  async answer(open: Case, answer: Answer, by: string): Promise<void> {
    [open.finding, open.ask] = [{ answer, source: 'PERSON', by }, undefined];
    this.book.save(open);
    await this.#parts.store.sync();
    this.#schedule(open, 0);
  }

  figures(): ReviewFigures {
    const figures = { open: 0, unanswered: 0, overdue: 0, missed: this.#alarms.missed, rulings: this.tracker.rulings };
    const nowMs = Math.max(this.#commitMs, this.#clock.systemMs());
    for (const open of this.book.all()) {
      if (open.isClaiming) continue;
      figures.open += 1;
      if (this.findingOn(open) === undefined) figures.unanswered += 1;
      if (open.overflow !== undefined || nowMs >= this.deadlineOf(open)) figures.overdue += 1;
    }
    return figures;
  }

  /**
   * The record of a proposal that no model may judge; null if it cannot be read. Undefined for all other proposals. A node without reviews
   * leaves the kind to its clients, except for the keys of rulings.
   */
  #reserved(proposal: Proposal): JsonRecord | null | undefined {
    const { kind, body } = proposal;
    if (body[body.length - 3] !== LAST_LETTER || !isRecordKind(kind) || statedKind(body) !== RULING_KIND)
      return undefined;
    const record = readRecord(this.#parts.kernels, proposal);
    return this.#isOn || (record !== null && isRulingKey(record.kind, record.key)) ? record : undefined;
  }

  #isClaim(proposal: Proposal): boolean {
    const open = isRecordKind(proposal.kind) ? this.book.underKey(toHex(proposal.sender)) : undefined;
    return open?.isClaiming === true && this.tracker.textHashOf(proposal) === open.textHash;
  }

  #nameOf(author: number): string | undefined {
    const { committee, self } = this.#parts.consensus;
    return committee.validators[author === OWN ? (self ?? -1) : author]?.name;
  }

  #stakeOf(peers: readonly PeerNumber[]): number {
    const { consensus } = this.#parts;
    return connectedStake(consensus.committee, consensus.self, consensus.authorsOf(peers));
  }

  get #haveAllAnnounced(): boolean {
    return this.#stakeOf([...this.#supporters]) === this.#parts.consensus.committee.total;
  }

  #readSoon(): void {
    if (this.#isReadDue) return;
    this.#isReadDue = true;
    this.#clock.after(0, () => this.#read());
  }

  #read(): void {
    this.#isReadDue = false;
    const wasCurrent = this.#isCurrent;
    try {
      for (const kind of this.#waiting.keys()) this.#begin(kind);
      this.#isCurrent = this.tracker.read();
      if (!this.#isCurrent) this.#readSoon();
    } catch (error) {
      // The archive calls its listeners again when it has filled the gap.
      this.#isCurrent = false;
      if (!isPqError(error, 'NODE_STARTING') && !isPqError(error, 'ARCHIVE_DAMAGED')) this.#warn(error);
    }
    if (this.#isCurrent && !wasCurrent) this.#lookIn(LOOK_MS);
  }

  #begin(kind: string): void {
    const begin = this.tracker.beginOf(kind);
    if (begin === undefined) return;
    const { withinMs, limit } = this.#parts.options[kind]!;
    this.tracker.adopt(kind, { withinMs, limit }, begin);
    this.#waiting.delete(kind);
    const message = `Undecided records of the kind ${kind} are reviewed from now on.`;
    this.#parts.log({ level: 'info', code: 'REVIEWS_BEGUN', message, data: { kind } });
  }

  #judged(open: Case, finding: Finding | undefined): void {
    open.finding = finding;
    open.ask = finding === undefined && open.ask === 'voting' ? 'slow' : undefined;
    this.book.save(open);
    this.#models.add(open);
    if (finding !== undefined) this.#schedule(open);
  }

  #ended(open: Case, by: ArchivedDecision, isOverflow: boolean): void {
    this.#models.remove(open);
    if (isOverflow) this.#alarm(open, 'overflow');
    else if (by.entry.timeMs >= this.deadlineOf(open) && !open.isClaiming) this.#alarm(open, 'deadline');
    const isRuled = open.keyHash === undefined || toHex(by.entry.keyHash!) !== open.keyHash;
    const review = isRuled ? { state: 'RULED' as const, ...rulingFields(by) } : { state: 'CLOSED' as const };
    this.#parts.onCase(open, { deadlineMs: this.deadlineOf(open), ...review });
  }

  #alarm(open: Case, cause: MissedCause): void {
    if (this.#alarmed.has(open)) return;
    this.#alarmed.add(open);
    this.#alarms.count(cause);
  }

  /** Lets the attempts on a case begin again. */
  #schedule(open: Case, delayMs = this.#turnMs(open)): void {
    this.#attempts.set(open, { number: 0, atMs: this.#clock.now() + delayMs });
    this.#lookIn(LOOK_MS);
  }

  /** If the findings are divided, only a rejected approval ends the case before its deadline. So a member that approves tries now. */
  #disputed(open: Case): void {
    if (this.findingOn(open)?.answer !== 'approve') return;
    const { number, atMs } = this.#attempts.get(open)!;
    this.#attempts.set(open, { number, atMs: Math.min(atMs, this.#clock.now() + this.#turnMs(open)) });
    this.#lookIn(LOOK_MS);
  }

  /** Time until this node's turn on a case. The id says who is first. */
  #turnMs(open: Case): number {
    const { committee, self } = this.#parts.consensus;
    const turn =
      open.overflow === 'client' ? 0 : (Number.parseInt(open.id.slice(0, 4), 16) + (self ?? 0)) % committee.size;
    return LOOK_MS + turn * TURN_MS;
  }

  #lookIn(delayMs: number): void {
    const atMs = this.#clock.now() + delayMs;
    if (this.#nextLook !== undefined && this.#nextLook.atMs <= atMs) return;
    this.#nextLook?.cancel();
    const cancel = this.#clock.after(delayMs, () => {
      this.#nextLook = undefined;
      try {
        this.#look();
      } catch (error) {
        this.#warn(error);
        this.#lookIn(AGREED_PAUSES.mostMs);
      }
    });
    this.#nextLook = { atMs, cancel };
  }

  /** Starts the models, and makes the attempts that are due. */
  #look(): void {
    if (!this.#isCurrent) return;
    const { consensus, channel } = this.#parts;
    const [nowMs, systemMs] = [this.#clock.now(), Math.max(this.#clock.systemMs(), this.#commitMs)];
    const canPropose = this.#stakeOf(channel.peersWith(REVIEWS_FEATURE)) >= consensus.committee.quorum;
    const proposals: Proposal[] = [];
    let waitMs = AGREED_PAUSES.mostMs;
    this.#models.run();
    for (const [kind, { number, atMs }] of this.#haveAllAnnounced ? this.#waiting : []) {
      const pauseMs = this.#pauseAfter(number, AGREED_PAUSES);
      waitMs = Math.min(waitMs, atMs > nowMs ? atMs - nowMs : pauseMs);
      if (atMs > nowMs) continue;
      this.#waiting.set(kind, { number: number + 1, atMs: nowMs + pauseMs });
      proposals.push(this.#proposalOf(beginRecord(kind), new Uint8Array(SALT_BYTES).fill(consensus.self ?? 0)));
    }
    for (const open of this.book.all()) {
      const leftMs = open.isClaiming ? Number.POSITIVE_INFINITY : this.deadlineOf(open) - systemMs;
      if (leftMs > 0) waitMs = Math.min(waitMs, leftMs);
      else if (!this.#due.has(open)) {
        this.#due.add(open);
        this.#schedule(open);
      }
      const finding = open.isClaiming ? undefined : this.findingOn(open);
      if (finding?.source === 'DEADLINE') this.#alarm(open, 'deadline');
      if (!canPropose || (finding === undefined && leftMs > 0 && !open.isClaiming)) continue;
      const { number, atMs } = this.#attempts.get(open)!;
      const isAgreed = leftMs <= 0 || open.isClaiming || open.isVetoed || open.overflow === 'proposer';
      const pauseMs = this.#pauseAfter(number, isAgreed ? AGREED_PAUSES : PAUSES);
      const isNow = atMs <= nowMs && proposals.length < PROPOSALS_PER_LOOK;
      waitMs = Math.min(waitMs, isNow ? pauseMs : atMs - nowMs);
      if (!isNow) continue;
      this.#attempts.set(open, { number: number + 1, atMs: nowMs + pauseMs });
      const proposal = open.isClaiming
        ? this.#claimOf(open)
        : this.#rulingOn(open, leftMs > 0 ? finding!.answer : 'reject', number);
      if (proposal !== undefined) proposals.push(proposal);
    }
    if (proposals.length > 0) void this.#submit(proposals);
    if (this.book.size + this.#waiting.size > 0) this.#lookIn(Math.max(LOOK_MS, waitMs));
  }

  #pauseAfter(attempt: number, { factor, mostMs }: typeof PAUSES): number {
    return Math.min(mostMs, this.#parts.consensus.committee.size * TURN_MS * factor ** attempt);
  }

  #rulingOn(open: Case, answer: Answer, number: number): Proposal {
    const isForClient = open.overflow === 'client' && this.#commitMs < open.openedMs + CLIENT_OVERFLOW_MS;
    const ruling = { of: open.id, answer, attempt: isForClient ? CLIENT_OVERFLOW : number };
    return this.#proposalOf(rulingRecord(ruling), this.tracker.saltOf(open));
  }

  /** The approved record once more. Without its body, this node leaves the claim to the record's client. */
  #claimOf(open: Case): Proposal | undefined {
    const held = this.#parts.archive.byId(fromHex(open.id))?.proposal()?.proposal;
    if (held === undefined) this.book.remove(open);
    return held && { ...held, expiryMs: this.#expiryMs };
  }

  #proposalOf(record: JsonRecord, salt: Uint8Array): Proposal {
    return recordProposal(this.#parts.kernels, record, salt, this.#expiryMs, this.#parts.rules);
  }

  get #expiryMs(): number {
    const { maxExpiryMs } = this.#parts.consensus.committee.parameters;
    return this.#clock.systemMs() + Math.min(DEFAULT_EXPIRY_MS, Math.floor(maxExpiryMs / 2));
  }

  /** A refused proposal needs no care: the next attempt follows. */
  async #submit(proposals: readonly Proposal[]): Promise<void> {
    const encoded = proposals.map((proposal) => encodeProposal(proposal));
    const names = encoded.map((bytes) => toHex(bytes));
    for (const name of names) this.#own.add(name);
    try {
      await this.#parts.submit(encoded);
    } catch (error) {
      if (!isPqError(error, 'NODE_STOPPED')) this.#warn(error);
    } finally {
      for (const name of names) this.#own.delete(name);
    }
  }

  #warn(error: unknown): void {
    if (this.#clock.isStopped) return;
    const message = `A step of the reviews failed, and will be tried again: ${error instanceof Error ? error.message : error}`;
    this.#parts.log({ level: 'warn', code: 'REVIEW_FAILED', message });
  }
}
