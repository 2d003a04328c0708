import { RUN_MS } from '../../agent/limits.ts';
import { FairQueue } from '../../common/fair-queue.ts';
import type { ProposalData } from '../../records/proposals.ts';
import type { Life } from '../life.ts';
import type { SimWorld } from '../world.ts';

interface Job {
  readonly owner: number;
  readonly untilMs: number;
  readonly isWanted: () => boolean;
  readonly end: (isJudged: boolean) => void;
  left: number;
}

/** One model for each kind, with a limited speed. As at real models, owners take turns in short runs. */
export class SerialModels {
  readonly #clock: SimWorld['clock'];
  readonly #life: Life;
  readonly #recordMs: (kind: string) => number;
  /** A kind has a queue while its model is at work. */
  readonly #queues = new Map<string, FairQueue<Job>>();

  constructor(clock: SimWorld['clock'], life: Life, recordMs: (kind: string) => number) {
    this.#clock = clock;
    this.#life = life;
    this.#recordMs = recordMs;
  }

  /** Resolves with false if the time runs out, or if the work is no longer wanted. */
  async judge(
    items: readonly ProposalData[],
    owner: number,
    totalMs: number,
    isWanted: () => boolean,
  ): Promise<boolean> {
    const jobs = Array.from(
      Map.groupBy(items, ({ kind }) => kind),
      ([kind, { length }]) => {
        const { promise, resolve: end } = Promise.withResolvers<boolean>();
        const known = this.#queues.get(kind);
        const queue = known ?? new FairQueue<Job>();
        this.#queues.set(kind, queue);
        queue.push(owner, { owner, untilMs: this.#clock.nowMs + totalMs, isWanted, end, left: length });
        if (known === undefined) this.#run(kind, queue);
        return promise;
      },
    );
    return !(await Promise.all(jobs)).includes(false);
  }

  #run(kind: string, queue: FairQueue<Job>): void {
    let job = queue.shift();
    for (; job !== undefined && (this.#clock.nowMs > job.untilMs || !job.isWanted()); job = queue.shift())
      job.end(false);
    if (job === undefined) return void this.#queues.delete(kind);
    const [running, recordMs] = [job, this.#recordMs(kind)];
    const records = Math.min(job.left, Math.ceil(RUN_MS / recordMs));
    this.#clock.after(records * recordMs, () => {
      this.#life.do(() => {
        queue.charge(running.owner, records);
        running.left -= records;
        if (running.left === 0) running.end(true);
        else queue.push(running.owner, running);
        this.#run(kind, queue);
      });
    });
  }
}
