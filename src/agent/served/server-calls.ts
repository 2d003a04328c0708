/** The calls to the server of a served model. Few run at once, owners take turns, and all wait while the server says that it is busy. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FairQueue } from '../../common/fair-queue.ts';
import { parseJson } from '../../common/json.ts';
import type { Budget } from '../../records/budget.ts';
import { Retry } from '../call-queue.ts';
import { MAX_SERVED_ANSWER_BYTES, SERVED_CALLS } from '../limits.ts';
import type { ModelServer } from '../model-server.ts';
import type { Send } from './protocols.ts';

/** The part of a budget that calls need. Its signal also ends them when the time is up. */
export interface Caller extends Pick<Budget, 'owner' | 'signal' | 'isWanted' | 'onWork'> {
  /** True if the status 503 is a failure, and not load. */
  readonly needsReadyServer?: boolean;
  /** True if errors repeat the server's own text, which may quote the rows that it got. */
  readonly quotesServer?: boolean;
}

/** Load has ended a call. No record is to blame. The cause is the server's last answer, if it gave one. */
export class Overload extends Error {}

/** Half of a small batch is taken from the sample, and four rows of a larger one. */
export const LOWER_BATCH = `lower "batch" in the model's file. Below 8, a call is less likely to notice another model`;

/** Times that a busy server is asked in one call. */
const MAX_BUSY_ATTEMPTS = 8;
/** A longer timer would end at once. Milliseconds. */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** One reason for all aborts, because an error is slow to make. */
const ENDED = new Overload();

export class ServerCalls {
  readonly #server: ModelServer;
  readonly #waiting = new FairQueue<() => void>();
  #running = 0;
  #pausedUntilMs = 0;

  constructor(server: ModelServer) {
    this.#server = server;
  }

  /** The function throws {@link Overload} and `MODEL_ENDPOINT`. */
  senderFor(caller: Caller): Send {
    return async (body, path = (given) => given) => {
      const { owner, signal, isWanted } = caller;
      if (this.#running < SERVED_CALLS) this.#running += 1;
      else await new Promise<void>((resolve) => this.#waiting.push(owner, resolve));
      const startedMs = performance.now();
      try {
        if (isWanted?.() === false) throw new Overload();
        return this.#parsed(await this.#call(body, path, caller));
      } catch (error) {
        throw signal.aborted ? new Overload() : error;
      } finally {
        const tookMs = performance.now() - startedMs;
        caller.onWork?.(tookMs);
        this.#waiting.charge(owner, tookMs);
        const next = this.#waiting.shift();
        if (next === undefined) this.#running -= 1;
        else next();
      }
    };
  }

  async #call(body: unknown, path: (given: string) => string, caller: Caller): Promise<string> {
    const { signal, needsReadyServer, quotesServer } = caller;
    const explain = (status: number, text: string): string => this.#explain(status, quotesServer ? text : undefined);
    const request = { body, path, signal, maxBytes: MAX_SERVED_ANSWER_BYTES, explain };
    for (let attempt = 0; ; attempt += 1) {
      const pauseMs = this.#pausedUntilMs - performance.now();
      if (pauseMs > 0) await sleep(pauseMs, undefined, { signal });
      try {
        return await this.#server.call({ ...request, attempt });
      } catch (error) {
        if (!(error instanceof Retry)) throw error;
        const { reason, cause, afterMs } = error;
        // A server may close an idle connection just as it is used again, and a proxy may fail once.
        if (reason === 'fault' && attempt === 0) continue;
        if (reason === 'fault' || (reason === 'unavailable' && needsReadyServer)) throw cause;
        this.#pausedUntilMs = Math.max(this.#pausedUntilMs, performance.now() + afterMs);
        if (attempt + 1 >= MAX_BUSY_ATTEMPTS) throw new Overload('The server is busy.', { cause });
      }
    }
  }

  #explain(status: number, text: string | undefined): string {
    const reason = text?.trim() ? ` (${this.#server.quoted(text)})` : '';
    if (status === 401 || status === 403) return `${reason}. ${this.#server.keyAdvice()}`;
    if (status < 400 || status === 404 || status === 405) return `${reason}. Check "url"`;
    if (text === undefined) return '. Its log may say why';
    return `${reason}. If it wants another form of JSON, write that as "body". If it takes fewer rows, ${LOWER_BATCH}`;
  }

  #parsed(text: string): unknown {
    try {
      return parseJson(text);
    } catch {
      throw this.#server.error('gave an answer that is not JSON');
    }
  }
}

/** The result of `work`; null if the time or `outer` ends first. The signal that it gets is aborted afterwards, which ends its other calls. */
export async function within<Value>(
  ms: number,
  outer: AbortSignal,
  work: (signal: AbortSignal) => Promise<Value>,
): Promise<Value | null> {
  const own = new AbortController();
  const signal = AbortSignal.any([outer, own.signal]);
  const { promise: ended, resolve } = Promise.withResolvers<null>();
  signal.addEventListener('abort', () => resolve(null), { once: true });
  const timer = setTimeout(() => own.abort(ENDED), Math.min(Math.max(0, ms), MAX_TIMER_MS));
  try {
    return outer.aborted ? null : await Promise.race([ended, work(signal)]);
  } finally {
    clearTimeout(timer);
    own.abort(ENDED);
  }
}
