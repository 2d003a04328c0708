/**
 * This folder decides which time a node believes. No other part of a node reads the system clock, except for handshakes and log lines.
 * Nothing here is agreed, and it imports no feature.
 */
import type { Clock } from '../clock.ts';

// All times are milliseconds.
/** A larger step of the system clock is a leap. Proposals expire after 20 s or more, so a smaller step costs none. */
export const MAX_STEP_MS = 10_000;
/** A leap counts once it has lasted as long as it is large, or this long. */
const MAX_HOLD_MS = 3_600_000;
/** No machine is paused for longer than this. A larger leap needs the peers or the operator. */
const MAX_PAUSE_MS = 30 * 86_400_000;
/** After a start, the time for which the node was down counts for deletions only once it has run this long. Shorter stops count at once. */
const DOWNTIME_HOLD_MS = 600_000;
/** Clocks that differ by more disagree. */
export const MAX_SKEW_MS = 20_000;
/** While the node follows commit time, its blocks are at most this far ahead of it. So commit time stands still in an idle network. */
const MAX_LEAD_MS = 5_000;

/** The part of the state that outlasts a restart. So a restart confirms nothing. */
export interface KeptTime {
  /** The latest time at which the node is known to have run. It leaves out `downtime`, and a clock that is behind does not lower it. */
  readonly ranMs?: number | undefined;
  /** `sinceMs` is by the system clock after the leap. */
  readonly leap?: { readonly byMs: number; readonly sinceMs: number } | undefined;
  /** The time for which the node was down or paused, while it does not count yet. */
  readonly downtime?: { readonly forMs: number; readonly countsAtMs: number } | undefined;
  /** The commit time, while the node follows it. A home with new keys has no commits yet that would show it. */
  readonly followedMs?: number | undefined;
  /** How often the operator has confirmed the clock. Of two homes, the one with more confirmations knows better. */
  readonly confirmations?: number | undefined;
  /** True if commit time was ahead, so that it does not show how long the node ran. */
  readonly isCommitAhead?: boolean | undefined;
}

/** The times that the parts of a node ask for, beside that of its blocks. */
export type NodeTime = Pick<
  Timekeeper,
  'passedMs' | 'earliestMs' | 'latestMs' | 'commitAheadMs' | 'followsCommits' | 'leapMs' | 'doubtedStop'
>;

/**
 * The clock of a node. It follows the system clock through small steps. After a leap it goes on by the monotonic clock, until the leap is
 * confirmed or undone. It needs no timer, because each reading looks for a leap.
 */
export class Timekeeper implements Clock {
  readonly #machine: Clock;
  readonly #genesisMs: number;
  /** This node's time minus the monotonic time. */
  #offsetMs: number;
  /** The offset if no time had passed while the node was down. Soon after the start, a leap back to it may correct a wrong clock. */
  readonly #start: { readonly atMs: number; readonly leastOffsetMs: number | undefined };
  /** The offset before the last leap that nobody has confirmed. A leap back to it undoes that one. */
  #formerOffsetMs = Number.NaN;
  /** `ranMs` of {@link KeptTime} minus the monotonic time. A clock that comes back to this offset shows no stop. */
  #ranOffsetMs: number;
  #sleptMs: number;
  #commitMs: number;
  #leap: KeptTime['leap'];
  #downtime: KeptTime['downtime'];
  #confirmations: number;
  /** The node follows commit time at least until its clock has reached this time. */
  #followedMs: number;
  /** The time of blocks while it follows commit time, and the monotonic time at which that was computed. */
  #following: { readonly timeMs: number; readonly atMs: number } | undefined;

  /** `commitMs`: the time of the newest stored commit; 0 if there is none. */
  constructor(machine: Clock, commitMs: number, kept: KeptTime, genesisMs = 0) {
    const [nowMs, systemMs] = [machine.now(), machine.systemMs()];
    this.#machine = machine;
    this.#genesisMs = genesisMs;
    this.#commitMs = commitMs;
    this.#sleptMs = machine.sleptMs?.() ?? 0;
    this.#leap = kept.leap && mayStillHold(kept.leap, systemMs) ? kept.leap : undefined;
    const ownMs = systemMs - (this.#leap?.byMs ?? 0);
    this.#offsetMs = ownMs - nowMs;
    const isCommitWrong = kept.isCommitAhead === true || kept.followedMs !== undefined;
    const ranMs = Math.max(isCommitWrong ? 0 : commitMs - (kept.downtime?.forMs ?? 0), kept.ranMs ?? 0);
    this.#ranOffsetMs = (ranMs || ownMs) - nowMs;
    this.#downtime = downtimeOf(ranMs, ownMs, kept.downtime);
    this.#start = { atMs: nowMs, leastOffsetMs: ranMs === 0 ? undefined : Math.min(ranMs, ownMs) - nowMs };
    this.#confirmations = kept.confirmations ?? 0;
    this.#followedMs = kept.followedMs ?? 0;
    if (kept.followedMs !== undefined) this.#following = { timeMs: commitMs, atMs: nowMs };
  }

  readonly now = (): number => this.#machine.now();
  readonly after: Clock['after'] = (delayMs, run) => this.#machine.after(delayMs, run);

  /** The time for blocks and expiries. While it follows commit time, it runs at half speed, so that the true time catches up. */
  readonly systemMs = (): number => {
    const ownMs = this.ownMs();
    if (this.#following === undefined) return ownMs;
    const atMs = this.now();
    const slowMs = this.#following.timeMs + (atMs - this.#following.atMs) / 2;
    const timeMs = Math.min(Math.max(slowMs, this.#commitMs), this.#commitMs + MAX_LEAD_MS);
    this.#following = { timeMs, atMs };
    return Math.max(ownMs, Math.floor(timeMs));
  };

  /** The system time without a leap that is not confirmed. */
  ownMs(): number {
    const nowMs = this.#machine.now();
    const systemMs = this.#machine.systemMs();
    const byMs = systemMs - nowMs - this.#offsetMs;
    if (Math.abs(byMs) <= MAX_STEP_MS) this.#follow(byMs);
    else if (this.#mayFollow(byMs, systemMs)) this.#followLeap(byMs, systemMs);
    const ownMs = nowMs + this.#offsetMs;
    if (this.#downtime !== undefined && !isHeld(this.#downtime, ownMs)) this.#downtime = undefined;
    this.#ranOffsetMs = Math.max(this.#ranOffsetMs, this.#offsetMs - (this.#downtime?.forMs ?? 0));
    if (ownMs >= Math.max(this.#commitMs, this.#followedMs, this.#following?.timeMs ?? 0)) this.#following = undefined;
    return ownMs;
  }

  /** The time that has surely passed: commit time and this node's clock both say so. Whatever cannot be undone goes by this time alone. */
  readonly passedMs = (): number => Math.min(this.#commitMs, this.earliestMs());

  /** The earliest that the time may be, by this node's clock. */
  earliestMs(): number {
    const ownMs = this.ownMs();
    return ownMs - Math.max(0, -(this.#leap?.byMs ?? 0), this.#downtime?.forMs ?? 0);
  }

  /** The time for the stamps by which data is deleted later. A clock that is behind the network must not make data look old. */
  latestMs(): number {
    const ownMs = this.ownMs();
    return this.#following === undefined ? Math.max(ownMs, this.#commitMs) : ownMs;
  }

  /** The time for which the node was down or paused, while a wrong clock may have made it up. */
  get doubtedStop(): { readonly fromMs: number; readonly toMs: number } | undefined {
    this.ownMs();
    if (this.#downtime === undefined) return undefined;
    const toMs = this.#downtime.countsAtMs - DOWNTIME_HOLD_MS;
    return { fromMs: toMs - this.#downtime.forMs, toMs };
  }

  get commitMs(): number {
    return this.#commitMs;
  }

  /** The time by which commit time is ahead of this node's clock; 0 if it is not. */
  get commitAheadMs(): number {
    return Math.max(0, this.#commitMs - this.ownMs());
  }

  /** True if that is more than clocks may differ. */
  get isCommitAhead(): boolean {
    return this.commitAheadMs > MAX_SKEW_MS;
  }

  /** True from the operator's word that commit time is wrongly ahead, until this node's clock has reached it. */
  get followsCommits(): boolean {
    this.ownMs();
    return this.#following !== undefined;
  }

  /** The size of a leap that is not confirmed; negative if it went back, and 0 if there is none. */
  get leapMs(): number {
    this.ownMs();
    return this.#leap?.byMs ?? 0;
  }

  /** The time until the leap counts by itself; infinite if it never does. */
  get leapCountsInMs(): number {
    return this.#leap === undefined ? 0 : this.#leap.sinceMs + holdMsOf(this.#leap.byMs) - this.#machine.systemMs();
  }

  get kept(): KeptTime {
    const { followsCommits } = this;
    return {
      ranMs: this.now() + this.#ranOffsetMs,
      leap: this.#leap,
      downtime: this.#downtime,
      followedMs: followsCommits ? Math.max(this.#commitMs, this.#followedMs) : undefined,
      confirmations: this.#confirmations,
      isCommitAhead: this.isCommitAhead,
    };
  }

  /** Call it with the time of each commit. */
  committed(timeMs: number): void {
    if (timeMs <= this.#commitMs) return;
    this.#commitMs = timeMs;
    // The network agrees with this clock. So if the node has run at a later time, its clock was ahead then.
    if (this.#downtime === undefined && Math.abs(timeMs - this.now() - this.#offsetMs) <= MAX_SKEW_MS)
      this.#ranOffsetMs = this.#offsetMs;
  }

  /** Call it when the clocks of other validators have made the same leap. They may share a wrong source, so deletions still wait. */
  confirmLeap(): void {
    this.#followLeap(this.leapMs, this.#machine.systemMs());
  }

  /** Takes the operator's word that the system clock is right. */
  confirm(): void {
    this.#follow(this.leapMs);
    this.#downtime = undefined;
    this.#formerOffsetMs = Number.NaN;
    this.#ranOffsetMs = this.#offsetMs;
    this.#confirmations += 1;
    if (this.isCommitAhead) this.#following ??= { timeMs: this.#commitMs, atMs: this.now() };
  }

  /** Notes a leap, and says whether it needs no further confirmation. */
  #mayFollow(byMs: number, systemMs: number): boolean {
    if (this.#leap === undefined || Math.abs(byMs - this.#leap.byMs) > MAX_STEP_MS) {
      this.#leap = { byMs, sinceMs: systemMs };
      const sleptMs = this.#machine.sleptMs?.() ?? 0;
      const isSleep = Math.abs(sleptMs - this.#sleptMs - byMs) <= MAX_STEP_MS;
      this.#sleptMs = sleptMs;
      if (isSleep || this.#isCorrection(byMs, systemMs)) return true;
    }
    return this.leapCountsInMs <= 0;
  }

  #isCorrection(byMs: number, systemMs: number): boolean {
    const offsetMs = this.#offsetMs + byMs;
    if (Math.abs(offsetMs - this.#formerOffsetMs) <= MAX_STEP_MS) return true;
    // In a home that never ran before, only the network's time shows that a leap goes back too far.
    const { atMs, leastOffsetMs = (this.#commitMs || this.#genesisMs) - this.now() } = this.#start;
    if (byMs < 0) return this.now() < atMs + MAX_HOLD_MS && offsetMs >= leastOffsetMs - MAX_STEP_MS;
    const wasBehind = this.#following === undefined && systemMs - byMs < this.#commitMs - MAX_STEP_MS;
    return wasBehind && systemMs < this.#commitMs + MAX_PAUSE_MS;
  }

  #followLeap(byMs: number, systemMs: number): void {
    this.#formerOffsetMs = this.#downtime === undefined ? this.#offsetMs : Number.NaN;
    this.#downtime = downtimeOf(this.now() + this.#ranOffsetMs, systemMs, this.#downtime);
    this.#follow(byMs);
  }

  #follow(byMs: number): void {
    this.#offsetMs += byMs;
    this.#leap = undefined;
  }
}

function holdMsOf(byMs: number): number {
  return Math.abs(byMs) > MAX_PAUSE_MS ? Number.POSITIVE_INFINITY : Math.min(Math.abs(byMs), MAX_HOLD_MS);
}

/** False if the leap has counted by now, or the clock was corrected while the node was down. */
function mayStillHold({ byMs, sinceMs }: NonNullable<KeptTime['leap']>, systemMs: number): boolean {
  return systemMs >= sinceMs - MAX_STEP_MS && systemMs < sinceMs + Math.min(holdMsOf(byMs), Math.abs(byMs));
}

/** False once the node has run long enough, and after its clock was set back to before the start. */
function isHeld({ countsAtMs }: NonNullable<KeptTime['downtime']>, ownMs: number): boolean {
  return ownMs < countsAtMs && ownMs >= countsAtMs - DOWNTIME_HOLD_MS - MAX_STEP_MS;
}

/** A start with a clock that is ahead looks like a long stop. */
function downtimeOf(ranMs: number, ownMs: number, earlier: KeptTime['downtime']): KeptTime['downtime'] {
  const forMs = ownMs - ranMs;
  const addedMs = forMs - (earlier?.forMs ?? 0);
  if (earlier !== undefined && addedMs >= -MAX_STEP_MS && addedMs <= DOWNTIME_HOLD_MS)
    return isHeld(earlier, ownMs) ? earlier : undefined;
  return ranMs > 0 && forMs > DOWNTIME_HOLD_MS ? { forMs, countsAtMs: ownMs + DOWNTIME_HOLD_MS } : undefined;
}
