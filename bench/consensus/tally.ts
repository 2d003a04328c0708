import { type Percentiles, percentiles } from '../../src/backtest/statistics.ts';

export interface Outcome {
  readonly submitted: number;
  readonly decisions: Readonly<Record<string, number>>;
  /** Refused or lost, by code. */
  readonly failed: Readonly<Record<string, number>>;
  /** From the first submission to the last certified decision. */
  readonly spanSeconds: number;
  /** Certified in the middle of the run, while load comes and goes at one pace, per second. */
  readonly finalizedPerSecond: number;
  readonly latencyMs: Percentiles;
}

/** Counts what became of the proposals of one load, and how long each took. */
export class Tally {
  readonly #latencies: number[] = [];
  readonly #decisions: Record<string, number> = {};
  readonly #failed: Record<string, number> = {};
  readonly #atMs: number[] = [];
  readonly #total: number;
  readonly #done = Promise.withResolvers<void>();
  settled = 0;
  #lastMs = performance.now();

  constructor(total: number) {
    this.#total = total;
  }

  get done(): Promise<void> {
    return this.#done.promise;
  }

  certified(decision: string, dueMs: number): void {
    this.#lastMs = performance.now();
    this.#latencies.push(this.#lastMs - dueMs);
    this.#atMs.push(this.#lastMs);
    this.#decisions[decision] = (this.#decisions[decision] ?? 0) + 1;
    this.#settle();
  }

  refused(code: string): void {
    this.#failed[code] = (this.#failed[code] ?? 0) + 1;
    this.#settle();
  }

  #settle(): void {
    this.settled += 1;
    if (this.settled === this.#total) this.#done.resolve();
  }

  result(beginMs: number): Outcome {
    return {
      submitted: this.#total,
      decisions: this.#decisions,
      failed: this.#failed,
      spanSeconds: (this.#lastMs - beginMs) / 1000,
      finalizedPerSecond: this.#middleRate(),
      latencyMs: percentiles(this.#latencies),
    };
  }

  /** Per second, between the first and the last tenth of what was certified. */
  #middleRate(): number {
    const from = Math.floor(this.#atMs.length / 10);
    const to = this.#atMs.length - 1 - from;
    if (to <= from) return 0;
    return (1000 * (to - from)) / (this.#atMs[to]! - this.#atMs[from]!);
  }
}
