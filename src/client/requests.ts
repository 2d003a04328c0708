/** The questions of a client that wait for their answers. Each answer carries the number of its question. */
import { PqError } from '../common/errors.ts';
import type { NodeMessage } from './messages.ts';

/** Questions that may wait for answers at the same time. */
export const MAX_REQUESTS = 4096;
/** Time in which an answer must come. Milliseconds. */
export const REQUEST_TIMEOUT_MS = 15_000;

/** Gets the answer to a question, before the next message is handled. */
export interface Asker {
  readonly resolve: (message: NodeMessage) => void;
  readonly reject: (error: PqError) => void;
}

interface Waiting extends Asker {
  readonly timer: NodeJS.Timeout;
}

export class ClientRequests {
  readonly #waiting = new Map<number, Waiting>();
  #next = 1;

  /** A fresh number, never 0, for the question of `asker`. Throws `CLIENT_REQUESTS`; `CLIENT_TIMEOUT` comes without an answer. */
  open(asker: Asker): number {
    if (this.#waiting.size >= MAX_REQUESTS) {
      throw new PqError('CLIENT_REQUESTS', `At most ${MAX_REQUESTS} questions wait for an answer at once.`);
    }
    const requestId = this.#next;
    this.#next = requestId === 0xffff_ffff ? 1 : requestId + 1;
    const timer = setTimeout(() => this.#timedOut(requestId), REQUEST_TIMEOUT_MS);
    timer.unref();
    this.#waiting.set(requestId, { ...asker, timer });
    return requestId;
  }

  /** Hands an answer to its question; false if there is none. An `error` message rejects with its code. */
  answer(message: NodeMessage): boolean {
    if (!('requestId' in message)) return false;
    const waiting = this.#take(message.requestId);
    if (waiting === null) return false;
    if (message.kind === 'error') waiting.reject(new PqError(message.code, message.message));
    else waiting.resolve(message);
    return true;
  }

  /** Drops a question that could not be sent. */
  abandon(requestId: number): void {
    this.#take(requestId);
  }

  rejectAll(error: PqError): void {
    for (const requestId of [...this.#waiting.keys()]) this.#take(requestId)?.reject(error);
  }

  #timedOut(requestId: number): void {
    const error = new PqError(
      'CLIENT_TIMEOUT',
      `The node did not answer within ${REQUEST_TIMEOUT_MS / 1000} s; is it overloaded?`,
    );
    this.#take(requestId)?.reject(error);
  }

  #take(requestId: number): Waiting | null {
    const waiting = this.#waiting.get(requestId);
    if (waiting === undefined) return null;
    this.#waiting.delete(requestId);
    clearTimeout(waiting.timer);
    return waiting;
  }
}
