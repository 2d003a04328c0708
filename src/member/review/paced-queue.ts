/** Limits how often open cases are judged again, because checks may call a service that the votes need too. */
import type { Clock } from '../../node/clock.ts';
import type { Case } from './case-book.ts';
import { ASKS } from './limits.ts';

/** The work that waits for the answer, the most urgent first. */
export type Lane = keyof typeof ASKS;
const LANES = Object.keys(ASKS) as Lane[];

interface Entry {
  lane: Lane | 'running';
  readonly ended: PromiseWithResolvers<void>;
}

/** People are served in order. The other lanes take the newest case first, so that all members turn to the case of the newest ruling. */
export class PacedQueue {
  readonly #clock: Clock;
  readonly #work: (open: Case, lane: Lane) => Promise<void>;
  readonly #entries = new Map<Case, Entry>();
  /** A case that has moved to another lane leaves its place behind. */
  readonly #lanes: Record<Lane, Case[]> = { person: [], ruling: [], idle: [] };
  #running = 0;
  #startedMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;

  /** `work` must not reject. */
  constructor(clock: Clock, work: (open: Case, lane: Lane) => Promise<void>) {
    this.#clock = clock;
    this.#work = work;
  }

  /** True if a case would begin at once in this lane. */
  hasRoom(lane: Lane): boolean {
    return this.#running < ASKS[lane].atOnce && this.#clock.now() >= this.#startedMs + ASKS[lane].pauseMs;
  }

  has(open: Case): boolean {
    return this.#entries.has(open);
  }

  /** Resolves when the case has had its turn. A case is in the queue only once. */
  add(open: Case, lane: Lane): Promise<void> {
    const known = this.#entries.get(open);
    if (known !== undefined && (known.lane === 'running' || LANES.indexOf(known.lane) <= LANES.indexOf(lane)))
      return known.ended.promise;
    const entry = { lane, ended: known?.ended ?? Promise.withResolvers<void>() };
    this.#entries.set(open, entry);
    this.#lanes[lane].push(open);
    this.#run();
    return entry.ended.promise;
  }

  /** Lets go of all callers that still wait. */
  stop(): void {
    for (const { ended } of this.#entries.values()) ended.resolve();
  }

  #run(): void {
    this.#cancel?.();
    for (const lane of LANES) {
      const waiting = this.#lanes[lane];
      while (waiting.length > 0 && this.hasRoom(lane))
        this.#begin(lane === 'person' ? waiting.shift()! : waiting.pop()!, lane);
      if (waiting.length === 0) continue;
      const waitMs = Math.max(0, this.#startedMs + ASKS[lane].pauseMs - this.#clock.now());
      if (this.#running < ASKS[lane].atOnce) this.#cancel = this.#clock.after(Math.ceil(waitMs), () => this.#run());
      return;
    }
  }

  #begin(open: Case, lane: Lane): void {
    const entry = this.#entries.get(open);
    if (entry?.lane !== lane) return;
    entry.lane = 'running';
    this.#running += 1;
    if (lane !== 'person') this.#startedMs = this.#clock.now();
    void this.#work(open, lane).then(() => {
      this.#running -= 1;
      this.#entries.delete(open);
      entry.ended.resolve();
      this.#run();
    });
  }
}
