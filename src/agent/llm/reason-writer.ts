/**
 * Asks a language model for its reason in words, once for each record. Words take far longer than a vote, and many servers answer one call
 * at a time. So a reason starts only while the model is idle, and is cancelled as soon as the model gets other work. With
 * `"reason": "concurrent"`, it gives way only when that work needs all of the model's `calls`.
 *
 * A reason is tried three times within two minutes, and stays in memory until a restart or reload. Its invisible characters become spaces.
 *
 * Without `"reason": true`, an explanation tries up to 32 changed records instead.
 */
import { hash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { BoundedMap } from '../../common/bounded-map.ts';
import { type Budget, failureText } from '../../records/budget.ts';
import { Retry } from '../call-queue.ts';
import type { Reason } from '../model.ts';

/** Reasons that are kept in memory. They quote records, so they are not written to the disk. */
const MAX_REASONS = 4096;
/** Calls for one reason, cancelled ones included. */
const MAX_ATTEMPTS = 3;
/** Time for one reason, waiting included. It goes on after the explanation that asked for it. Milliseconds. */
const REASON_MS = 120_000;
/** After a failure, the model is not asked about that record for this long. Milliseconds. */
const FAILED_MS = 60_000;
/** An explanation stops waiting this long before its end, so that its answer still arrives. Milliseconds. */
const MARGIN_MS = 3000;
const POLL_MS = 50;

const WRITING: Reason = { problem: 'is still writing: look again later' };
const BUSY: Reason = {
  problem:
    'is busy: look again in a minute. If its server answers several calls at once, its file can say "reason": "concurrent", and raise "calls"',
};

interface WriterParts {
  readonly write: (record: string, call: { signal: AbortSignal; attempt: number }) => Promise<string>;
  readonly mayStart: () => boolean;
}

interface Entry {
  readonly reason: Promise<Reason>;
  /** Set after a failure. */
  askAgainMs?: number;
}

export class ReasonWriter {
  readonly #parts: WriterParts;
  /** Each reason is kept under the hash of its record. */
  readonly #entries = new BoundedMap<string, Entry>(MAX_REASONS);
  #running: AbortController | undefined;

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  /** Resolves within the budget, and never rejects. */
  async reasonFor(record: string, { signal, untilMs }: Budget): Promise<Reason> {
    const { promise: late, resolve } = Promise.withResolvers<Reason>();
    const waitMs = Math.max(0, untilMs - MARGIN_MS - performance.now());
    const timer = setTimeout(() => resolve(this.#running === undefined ? BUSY : WRITING), waitMs);
    return Promise.race([this.#entryFor(record, signal).reason, late]).finally(() => clearTimeout(timer));
  }

  /** Cancels the running call. It is made again when the model has room for it. */
  giveWay(): void {
    this.#running?.abort();
  }

  #entryFor(record: string, closing: AbortSignal): Entry {
    const key = hash('sha256', record);
    const known = this.#entries.get(key);
    if (known !== undefined && performance.now() < (known.askAgainMs ?? Number.POSITIVE_INFINITY)) return known;
    const end = AbortSignal.any([closing, AbortSignal.timeout(REASON_MS)]);
    const entry: Entry = {
      reason: this.#write(record, end).catch((thrown: unknown) => {
        entry.askAgainMs = performance.now() + FAILED_MS;
        const error = thrown instanceof Retry ? thrown.cause : thrown;
        if (end.aborted || (error as Error).name === 'AbortError') return BUSY;
        return { problem: failureText({ cause: 'error', error }, REASON_MS) };
      }),
    };
    this.#entries.set(key, entry);
    return entry;
  }

  async #write(record: string, end: AbortSignal): Promise<Reason> {
    let pauseMs = 0;
    for (let attempt = 0; ; attempt++) {
      await delay(pauseMs, undefined, { signal: end });
      while (this.#running !== undefined || !this.#parts.mayStart()) await delay(POLL_MS, undefined, { signal: end });
      this.#running = new AbortController();
      const { signal: cancelled } = this.#running;
      try {
        return { words: await this.#parts.write(record, { signal: AbortSignal.any([end, cancelled]), attempt }) };
      } catch (error) {
        if (attempt + 1 === MAX_ATTEMPTS || !(cancelled.aborted || error instanceof Retry)) throw error;
        pauseMs = error instanceof Retry ? error.afterMs : 0;
      } finally {
        this.#running = undefined;
      }
    }
  }
}
