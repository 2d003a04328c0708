import type { Clock } from '../clock.ts';

/** The pace is measured after this many decisions, or after a longer time, because the first decisions are slow. */
const SAMPLE_DECISIONS = 100;
const SAMPLE_MS_MIN = 1000;
const SAMPLE_MS_MAX = 10_000;
/** With so few waiting proposals, their waiting time says nothing about the pace. */
const FEW = 256;

/** Measures how fast this node's proposals are decided, to estimate how long another one has to wait. */
export class Pace {
  readonly #clock: Clock;
  #sinceMs = Number.NEGATIVE_INFINITY;
  #decided = 0;
  #perMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it when `count` waiting proposals were decided or have expired. */
  decided(count: number): void {
    this.#decided += count;
  }

  /** Milliseconds between two decisions; 0 if unknown. `waiting`: proposals that wait for a decision. */
  intervalMs(waiting: number): number {
    const now = this.#clock.now();
    if (waiting <= FEW) {
      this.#restart(now);
      return 0;
    }
    const tookMs = now - this.#sinceMs;
    if (tookMs >= (this.#decided < SAMPLE_DECISIONS ? SAMPLE_MS_MAX : SAMPLE_MS_MIN)) {
      const perMs = this.#decided / tookMs;
      this.#perMs = Math.max(perMs, (this.#perMs + perMs) / 2);
      this.#sinceMs = now;
      this.#decided = 0;
    }
    return this.#perMs === 0 ? 0 : 1 / this.#perMs;
  }

  #restart(now: number): void {
    this.#sinceMs = now;
    this.#decided = 0;
    this.#perMs = 0;
  }
}
