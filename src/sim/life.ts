import type { Clock } from '../node/clock.ts';
import type { VirtualClock } from './edges/clock.ts';

/**
 * One life of one process, from a start to a crash. Everything that reaches the process from outside goes through `do`. After the end of
 * the life it is ignored. While the process is frozen (SIGSTOP, a long pause of the machine) it waits.
 */
export class Life {
  /** Whole milliseconds that its monotonic clock has missed. */
  pausedMs = 0;
  #ended = false;
  #waiting: (() => void)[] | null = null;

  get ended(): boolean {
    return this.#ended;
  }

  do(work: () => void): void {
    if (this.#ended) return;
    if (this.#waiting) this.#waiting.push(work);
    else work();
  }

  freeze(): void {
    if (!this.#ended) this.#waiting ??= [];
  }

  /** Ends a freeze. Everything that waited happens now, in its order. */
  thaw(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const work of waiting) this.do(work);
  }

  end(): void {
    this.#ended = true;
    this.#waiting = null;
  }
}

/** Shortest delay of `setTimeout`. */
const LEAST_TIMER_MS = 1;

/** The clock that one process sees: virtual time, off by a constant, in whole milliseconds. Its system time may step. */
export class ProcessClock implements Clock {
  readonly #clock: VirtualClock;
  readonly #life: Life;
  readonly #skewMs: number;
  readonly #stepMs: () => number;

  constructor(clock: VirtualClock, life: Life, skewMs: number, stepMs = () => 0) {
    this.#stepMs = stepMs;
    this.#clock = clock;
    this.#life = life;
    this.#skewMs = skewMs;
  }

  now(): number {
    return Math.floor(this.#clock.nowMs + this.#skewMs) - this.#life.pausedMs;
  }

  systemMs(): number {
    return this.now() + this.#life.pausedMs + this.#stepMs();
  }

  after(delayMs: number, run: () => void): () => void {
    let off = false;
    const [dueMs, { pausedMs }] = [this.now() + delayMs, this.#life];
    let cancel = this.#clock.after(Math.max(delayMs, LEAST_TIMER_MS), () => {
      this.#life.do(() => {
        if (off) return;
        if (pausedMs === this.#life.pausedMs) run();
        else cancel = this.after(dueMs - this.now(), run);
      });
    });
    return () => {
      off = true;
      cancel();
    };
  }
}
