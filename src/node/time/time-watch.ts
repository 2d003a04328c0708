/** Tells the operator and the clients what is wrong with the time, and takes the confirmations of a leap. */
import type { ClockStatus, Refusal } from '../../client/messages.ts';
import { commonCodeOf } from '../../client/node-problems.ts';
import { PqError } from '../../common/errors.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import type { AuthorIndex } from '../../protocol/types.ts';
import { ClockWatch, type ClockWatchParts } from '../monitor/clock-watch.ts';
import { keepTime, type TimeStore } from './kept-time.ts';
import { MAX_SKEW_MS, type Timekeeper } from './timekeeper.ts';

/** An operator's time may differ from the system clock by this much. Milliseconds. */
const STATED_WITHIN_MS = 300_000;
/** The least time between two requests for blocks that show the members' times. Milliseconds. */
const ASK_AGAIN_MS = 2_000;
/** After a smaller leap back, an expiry by the system clock may belong to a record that has just expired. Milliseconds. */
export const SMALL_LEAP_MS = 600_000;
/** A member that is not connected counts for this long after it has made a block, which others may have passed on. Milliseconds. */
const PRESENT_MS = 10_000;
/** The state is stored this often, so that a crash or a backup does not look like a long stop. Milliseconds. */
const KEEP_EVERY_MS = 240_000;
const CONFIRM = 'pq clock confirm';

export const CLOCK_SKEW = {
  code: 'CLOCK_SKEW',
  message: 'The clock of this validator differs from those of the others: tell its operator, and try again here.',
} as const;

interface TimeWatchParts extends ClockWatchParts {
  readonly clock: Timekeeper;
  readonly store: TimeStore;
  /** The members that are connected and sign. */
  readonly signers: () => readonly AuthorIndex[];
  /** The length of the shortest window in milliseconds; infinite if there is none. */
  readonly shortestWindowMs: () => number;
  /** Must tell the peers whether this node follows commit time, before its blocks do. */
  readonly onConfirmed: () => void;
  readonly onFailed: (error: unknown) => void;
}

export class TimeWatch {
  /** Compares this node's clock with those of the others. */
  readonly peers: ClockWatch;
  readonly #parts: TimeWatchParts;
  /** The time of each member's newest block. */
  readonly #blockTimesMs = new Map<number, number>();
  /** The state that is on disk and in the log. */
  #noted: string | undefined;
  #keptMs = Number.NEGATIVE_INFINITY;
  #askedMs = Number.NEGATIVE_INFINITY;
  #hasWarned = false;
  #isStopped = false;

  constructor(parts: TimeWatchParts) {
    this.#parts = parts;
    this.peers = new ClockWatch(parts);
  }

  record(event: ConsensusEvent): void {
    const { clock } = this.#parts;
    if (event.type === 'committed') clock.committed(event.timestampMs);
    if (event.type === 'accepted') this.#blockTimesMs.set(event.block.ref.author, event.block.header.timestampMs);
    if (event.type === 'epoch') this.#blockTimesMs.clear();
    if (event.type === 'certified') this.#note();
    // Blocks that follow commit time say nothing about clocks.
    if (clock.followsCommits) this.peers.forget();
    else this.peers.record(event);
  }

  /** The reason why this node can take no proposal now. Undefined if the time is no obstacle. */
  look(): (Refusal & { readonly code: 'CLOCK_SKEW' | 'COMMIT_TIME_AHEAD' }) | undefined {
    const { clock } = this.#parts;
    this.#note();
    if ((!clock.followsCommits && this.peers.look()) || this.#mayCommitsLeap) return CLOCK_SKEW;
    if (!clock.isCommitAhead || (clock.followsCommits && this.#doesQuorumFollow)) return undefined;
    // After a start and in a new epoch, only new blocks show who follows.
    if (clock.followsCommits && clock.now() >= this.#askedMs + ASK_AGAIN_MS) {
      this.#askedMs = clock.now();
      this.#parts.makeRounds();
    }
    return {
      code: 'COMMIT_TIME_AHEAD',
      message: `The network's time is ahead of this validator's clock. It takes no records until ${this.#until}, unless the operators act: tell them, and send the record again later.`,
    };
  }

  /** The reason why this node is not ready. While commit time may stand still, it takes records, because some commits can still open them. */
  problem(): 'CLOCK_SKEW' | 'COMMIT_TIME_AHEAD' | undefined {
    return this.look()?.code ?? (this.#mayCommitsStand ? CLOCK_SKEW.code : undefined);
  }

  /** The result of {@link look} for a client. */
  refusal(): Refusal | undefined {
    const found = this.look();
    return found && { ...found, code: commonCodeOf(found.code) };
  }

  /** The refusal of a proposal whose expiry is right by the system clock, but not by the time of blocks. Undefined for all others. */
  refusalOf(expiryMs: number): Refusal | undefined {
    const { clock } = this.#parts;
    const lifetimeMs = expiryMs - clock.ownMs();
    if (lifetimeMs > 0 && clock.followsCommits)
      return {
        code: 'COMMIT_TIME_AHEAD',
        message: `The network's time is ahead of this expiry until ${this.#until} or later. Send the record over HTTP: without an expiry, or with a key and an expiry within ${this.#maxLifetimeMs / 1000} s. With connect() or pq propose, give it a key.`,
      };
    if (lifetimeMs <= 0 && !this.#fits(lifetimeMs - clock.leapMs)) return undefined;
    return {
      ...CLOCK_SKEW,
      message:
        "This expiry has passed by the network's time, but not by the clock of this validator's machine. Check your clock, and tell the operator.",
    };
  }

  /**
   * Moves an expiry from the system clock to the time of blocks, where they differ. That changes the id of the proposal, so it is safe
   * only for a record with a key.
   */
  inBlockTime(expiryMs: number): number {
    const { clock } = this.#parts;
    const { leapMs, followsCommits } = clock;
    if (leapMs <= 0 && leapMs >= -SMALL_LEAP_MS && !followsCommits) return expiryMs;
    const blockMs = clock.systemMs();
    if (!followsCommits && this.#fits(expiryMs - blockMs)) return expiryMs;
    const lifetimeMs = expiryMs - clock.ownMs() - (followsCommits ? 0 : leapMs);
    return this.#fits(lifetimeMs) ? blockMs + lifetimeMs : expiryMs;
  }

  /** Undefined while there is nothing to say. */
  status(): ClockStatus | undefined {
    const { leapMs, commitAheadMs, commitMs, followsCommits, isCommitAhead } = this.#parts.clock;
    const notes = this.#notes().map(({ message }) => message);
    if (notes.length === 0) return undefined;
    return {
      leapMs,
      blockMs: this.#parts.clock.systemMs(),
      commitMs,
      commitAheadMs: isCommitAhead ? commitAheadMs : 0,
      followsCommits,
      unseenMs: this.#parts.clock.kept.downtime?.forMs ?? 0,
      notes,
      ...(this.#hasOutlastedWindow && { hasOutlastedWindow: true }),
    };
  }

  /** Takes the operator's word that the time is `statedMs`. Resolves when that is on disk. Throws `CLOCK_DIFFERS` if the system clock disagrees. */
  async confirm(statedMs: number): Promise<void> {
    const { clock, store, makeRounds, onConfirmed } = this.#parts;
    const systemMs = clock.ownMs() + clock.leapMs;
    // A small leap must not be confirmed by a time that is nearer to the clock before it.
    if (!(Math.abs(statedMs - systemMs) <= Math.min(STATED_WITHIN_MS, Math.abs(statedMs - systemMs + clock.leapMs)))) {
      const message = `The clock of this machine says ${new Date(systemMs).toISOString()}, so nothing was confirmed. Check the time that you gave. If that is right, set the clock to it.`;
      throw new PqError('CLOCK_DIFFERS', message, { systemMs });
    }
    clock.confirm();
    onConfirmed();
    makeRounds();
    await keepTime(clock, store);
  }

  /** Notes the time of the stop, so that the next start knows for how long the node was down. */
  stop(): Promise<void> {
    this.#isStopped = true;
    // Without the note, the next start only waits longer with deletions. A failed store has been reported already.
    return this.#noted === undefined
      ? Promise.resolve()
      : keepTime(this.#parts.clock, this.#parts.store).catch(() => undefined);
  }

  get #maxLifetimeMs(): number {
    return this.#parts.consensus.committee.parameters.maxExpiryMs / 2;
  }

  #fits(lifetimeMs: number): boolean {
    return lifetimeMs > 0 && lifetimeMs <= this.#maxLifetimeMs;
  }

  get #hasOutlastedWindow(): boolean {
    const { downtime } = this.#parts.clock.kept;
    return downtime !== undefined && downtime.forMs > this.#parts.shortestWindowMs();
  }

  get #until(): string {
    return new Date(this.#parts.clock.commitMs).toISOString();
  }

  /** True if enough clocks are ahead to move commit time at any moment. Every open proposal of this node would expire then. */
  get #mayCommitsLeap(): boolean {
    const { clock, consensus } = this.#parts;
    const { quorum, validity } = consensus.committee;
    const isAhead = (offsetMs: number, author: AuthorIndex): boolean =>
      offsetMs > MAX_SKEW_MS && this.#isPresent(author);
    const stake = this.peers.stakeWith(isAhead);
    return stake >= validity && stake > quorum / 2 && !clock.isCommitAhead;
  }

  /** True if the clocks of half of the signers are behind. Commit time is their lower median. Liars alone are too few. */
  get #mayCommitsStand(): boolean {
    const { stakes, validity } = this.#parts.consensus.committee;
    const signers = this.#parts.signers();
    const stake = this.peers.stakeWith((offsetMs, author) => offsetMs < -MAX_SKEW_MS && signers.includes(author));
    return stake >= validity && 2 * stake >= signers.reduce((sum, author) => sum + stakes[author]!, 0);
  }

  /** The clock of a member that is gone moves no commit time. Its last block must not add to the stake of a liar. */
  #isPresent(author: AuthorIndex): boolean {
    const { clock, signers } = this.#parts;
    return clock.now() < this.peers.aliveMsOf(author) + PRESENT_MS || signers().includes(author);
  }

  /** True if the clocks of more than f of the stake have made this node's leap. One of them is honest then. */
  get #isLeapShared(): boolean {
    const { leapMs } = this.#parts.clock;
    const isSame = (offsetMs: number): boolean =>
      Math.abs(offsetMs - leapMs) < Math.min(MAX_SKEW_MS, Math.abs(leapMs) / 2);
    return leapMs !== 0 && this.peers.stakeWith(isSame) >= this.#parts.consensus.committee.validity;
  }

  /** Commit time goes on only if the blocks of a quorum follow it. */
  get #doesQuorumFollow(): boolean {
    const { clock, consensus } = this.#parts;
    const follows = (author: number): boolean =>
      author === consensus.self || (this.#blockTimesMs.get(author) ?? 0) >= clock.commitMs - MAX_SKEW_MS;
    const { validators, quorum } = consensus.committee;
    return validators.reduce((sum, { index, stake }) => sum + (follows(index) ? stake : 0), 0) >= quorum;
  }

  /** Logs and stores each change of the state. */
  #note(): void {
    const { clock, store, log, makeRounds, onFailed } = this.#parts;
    if (this.#isStopped) return;
    if (this.#isLeapShared) clock.confirmLeap();
    const { leap, downtime } = clock.kept;
    const state = `${leap?.sinceMs} ${downtime?.countsAtMs} ${clock.followsCommits} ${clock.isCommitAhead}`;
    if (state === this.#noted && clock.now() < this.#keptMs + KEEP_EVERY_MS) return;
    this.#keptMs = clock.now();
    keepTime(clock, store).catch(onFailed);
    if (state === this.#noted) return;
    this.#noted = state;
    const notes = this.#notes();
    for (const note of notes) log(note);
    const hasWarning = notes.some(({ level, code }) => level === 'warn' && code !== 'CLOCK_LIMITS');
    if (this.#hasWarned && !hasWarning)
      log({ level: 'warn', code: 'CLOCK_RIGHT', message: 'This validator goes by the clock of its machine again.' });
    this.#hasWarned = hasWarning;
    if (!hasWarning) return;
    makeRounds();
    // A peer can measure this clock only by a block that links a new one of its own.
    clock.after(ASK_AGAIN_MS, () => this.#isStopped || makeRounds());
  }

  #notes(): { level: 'info' | 'warn'; code: string; message: string }[] {
    const { clock } = this.#parts;
    const { leap, downtime } = clock.kept;
    const notes = [];
    if (leap !== undefined) {
      const { leapCountsInMs } = clock;
      const byItself = Number.isFinite(leapCountsInMs)
        ? ` Otherwise the leap counts in ${spanText(leapCountsInMs)}.`
        : '';
      const message = `The clock of this machine has leapt ${spanText(leap.byMs)} ${leap.byMs > 0 ? 'ahead' : 'back'}, and this validator goes on with the time from before. If the clock is wrong, set it right. If it is right, run ${CONFIRM}.${byItself}`;
      notes.push({ level: 'warn', code: 'CLOCK_LEAP', message } as const);
    }
    if (clock.isCommitAhead && clock.followsCommits) {
      const message = `Commit time is ${spanText(clock.commitAheadMs)} ahead, and this validator follows it until the true time has caught up. Records are decided once a quorum has run ${CONFIRM}. Their decisions show the later time.`;
      notes.push({ level: 'warn', code: 'COMMIT_TIME_FOLLOWED', message } as const);
    } else if (clock.isCommitAhead) {
      const message = `Commit time is ahead of this machine's clock, so this validator takes no records until ${this.#until}. If the clock is behind, set it right. If it is right, every operator runs ${CONFIRM}.`;
      notes.push({ level: 'warn', code: 'COMMIT_TIME_AHEAD', message } as const);
    }
    if (downtime !== undefined) {
      const message = `The clock has moved on by ${spanText(downtime.forMs)} that this validator has not seen pass: it was down or paused, or the clock was set. That time counts for deletions and deadlines from ${new Date(downtime.countsAtMs).toISOString()}, or after ${CONFIRM}. If the clock is wrong, set it right now.`;
      notes.push({ level: 'info', code: 'CLOCK_DOWNTIME', message } as const);
    }
    if (downtime !== undefined && this.#hasOutlastedWindow) {
      const message = `The time that this validator has not seen pass is longer than one of its windows. They still count the records from before that until ${new Date(downtime.countsAtMs).toISOString()}, and then limits start again. Check the clock now.`;
      notes.push({ level: 'warn', code: 'CLOCK_LIMITS', message } as const);
    }
    return notes;
  }
}

const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
] as const;

function spanText(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => Math.abs(ms) >= 1.5 * each) ?? ['s', 1000];
  return `${Math.round(Math.abs(ms) / unitMs)} ${unit}`;
}
