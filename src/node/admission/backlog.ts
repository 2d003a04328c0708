import type { Clock } from '../clock.ts';

/** The most records that are taken before the first decision, and the records that are taken whatever the pace. */
const FIRST_RECORDS = 16;
const FEWEST_RECORDS = 4;
/** A record is taken only if its turn should come within this share of its lifetime. */
const LIFETIME_SHARE = 1 / 5;
/** Beyond one full call, a backlog holds the decisions of this time at most. A longer one would only add latency. Milliseconds. */
const BACKLOG_MS = 1500;
const FULL_CALL = 1024;
/** The pace is that of the last one or two samples, each of at least this length. Milliseconds. */
const SAMPLE_MS = 1000;
/** A burst waits for room instead of being refused: for so many milliseconds, and with so many records of one kind at most. */
export const BURST_WAIT_MS = 3000;
const MAX_BURST_RECORDS = 2048;
/**
 * New code is slow until it is compiled, so the pace of a lane's first busy time is below its capacity. A patient burst may then be larger.
 * It waits longer if its records are so quick that the code, and not a model, sets the pace. Decisions in a millisecond.
 */
const WARMING = { ms: 60_000, records: 8192, leastPerMs: 0.1 };
export const PATIENT_WAIT_MS = 8000;
/** A record waits so long only if it still has this time afterwards. Milliseconds. */
const LIFETIME_AFTER_WAIT_MS = 15_000;
/** After a refusal, the load counts as lasting for this time, and no new burst waits for room. Milliseconds. */
const OVERLOAD_MS = 2000;

export interface LaneState {
  readonly validators: number;
  /** The most that a model may take for one record. Milliseconds. */
  readonly recordMs: number;
  /** The pending proposals that are in blocks already. */
  readonly emitted: number;
  /** The proposals that may be in blocks without the votes of a quorum. */
  readonly window: number;
}

/** The proposals of one lane that this node owes a decision for. For records, it knows how many more can be decided in time. */
export class Backlog {
  readonly #clock: Clock;
  readonly #state: () => LaneState;
  /** By session. */
  readonly #held = new Map<number, number>();
  #size = 0;
  /** Decisions and time of the last sample and of this one. Time counts only while something is pending. */
  #last = { decided: 0, ms: 0 };
  #sample = { decided: 0, ms: 0 };
  #countedMs = 0;
  #busyMs = 0;
  readonly #waiters = new Set<() => void>();
  #waiting = 0;
  #refusedMs = Number.NEGATIVE_INFINITY;
  /** The number of refusals that have ended the waiting bursts. */
  #endings = 0;

  constructor(clock: Clock, state: () => LaneState) {
    this.#clock = clock;
    this.#state = state;
  }

  get size(): number {
    return this.#size;
  }

  /** Clients take turns in the blocks. So a new proposal waits for no more proposals of another client than its client has itself. */
  aheadOf(session: number): number {
    const held = this.#held.get(session) ?? 0;
    return Math.min(this.#size, (held + 1) * (this.#held.size + (held === 0 ? 1 : 0)));
  }

  /** Decisions in a millisecond while something was pending. The network may be faster, if it was not used to the full. */
  pace(): number {
    this.#countTime();
    return (this.#last.decided + this.#sample.decided) / Math.max(1, this.#last.ms + this.#sample.ms);
  }

  /** At most so many more records that expire in `leftMs` can be decided in time. `perMs`: the result of {@link pace}. */
  room(session: number, leftMs: number, perMs: number): number {
    const { validators, recordMs, emitted, window } = this.#state();
    // With their longer lifetime, new records would take all room from those that have waited.
    const lifetimeMs = this.#waiting > 0 && this.#isWarming(perMs) ? Math.min(leftMs, LIFETIME_AFTER_WAIT_MS) : leftMs;
    // When all validators get busy, each keeps only its share of the models. The records that wait for a block must survive that.
    const turnMs = lifetimeMs / (validators + 1);
    const most =
      perMs === 0
        ? Math.min(Math.floor(turnMs / recordMs), FIRST_RECORDS)
        : Math.min(
            emitted + perMs * turnMs,
            perMs * LIFETIME_SHARE * lifetimeMs,
            Math.max(FULL_CALL, perMs * BACKLOG_MS),
          );
    // The pace shows only how much was sent, and the window may have held that down.
    return Math.max(most, Math.min(FULL_CALL, emitted + window), FEWEST_RECORDS) - this.aheadOf(session);
  }

  #isWarming(perMs: number): boolean {
    return this.#busyMs < WARMING.ms && perMs >= WARMING.leastPerMs;
  }

  /** True while records without room are refused at once. */
  get isOverloaded(): boolean {
    return this.#clock.now() < this.#refusedMs + OVERLOAD_MS;
  }

  /** Notes that records were refused. If a full call is pending, waiting bursts end too. Before that, the pace may just be unknown. */
  refused(): void {
    this.#refusedMs = this.#clock.now();
    if (this.#size < FULL_CALL) return;
    this.#endings += 1;
    this.#wake();
  }

  add(session: number): void {
    if (this.#size === 0) this.#countTime();
    this.#size += 1;
    this.#held.set(session, (this.#held.get(session) ?? 0) + 1);
  }

  /** `isDecided`: false if the proposals are gone for another reason, which says nothing about the pace. */
  remove(session: number, count: number, isDecided: boolean): void {
    this.#countTime();
    this.#size -= count;
    const held = this.#held.get(session)! - count;
    if (held === 0) this.#held.delete(session);
    else this.#held.set(session, held);
    if (isDecided) this.#sample.decided += count;
    if (isDecided && this.#sample.ms >= SAMPLE_MS) [this.#last, this.#sample] = [this.#sample, { decided: 0, ms: 0 }];
    this.#wake();
  }

  /**
   * Lets a burst of `count` records wait. Calls `enter` whenever there may be room; it returns how many records still wait. `lifetimeMs`: the
   * shortest one among them, if their client can wait for {@link PATIENT_WAIT_MS}.
   */
  async waitForRoom(count: number, enter: () => number, lifetimeMs = 0): Promise<void> {
    const isPatient = this.#busyMs < WARMING.ms && lifetimeMs >= PATIENT_WAIT_MS + LIFETIME_AFTER_WAIT_MS;
    const most = isPatient ? WARMING.records : MAX_BURST_RECORDS;
    if (this.isOverloaded || this.#waiting + count > most) return this.refused();
    const [beganMs, endings] = [this.#clock.now(), this.#endings];
    for (let left = count; left > 0; left = enter()) {
      const untilMs = beganMs + (isPatient && this.#isWarming(this.pace()) ? PATIENT_WAIT_MS : BURST_WAIT_MS);
      if (this.#clock.now() >= untilMs || this.#endings !== endings) return this.refused();
      this.#waiting += left;
      await this.#change(untilMs);
      this.#waiting -= left;
    }
  }

  /** Resolves when waiting bursts are woken, or at `untilMs`. */
  #change(untilMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        this.#waiters.delete(wake);
        resolve();
      };
      const cancel = this.#clock.after(untilMs - this.#clock.now(), wake);
      this.#waiters.add(wake);
    });
  }

  #wake(): void {
    for (const wake of this.#waiters) wake();
  }

  #countTime(): void {
    const nowMs = this.#clock.now();
    const busyMs = this.#size > 0 ? nowMs - this.#countedMs : 0;
    this.#sample.ms += busyMs;
    this.#busyMs += busyMs;
    this.#countedMs = nowMs;
  }
}
