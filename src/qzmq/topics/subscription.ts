/** The unread messages of one subscriber. */
import { PqError } from '../../common/errors.ts';
import { MESSAGE_COST_BYTES, WAITING_BYTES_MAX } from './limits.ts';
import type { QzmqMessage } from './qzmq.ts';

type Result = IteratorResult<QzmqMessage, undefined>;
const DONE: Result = { done: true, value: undefined };

export class Subscription implements AsyncIterableIterator<QzmqMessage> {
  readonly prefix: string;
  readonly #onEnd: () => void;
  /** Messages arrive in one array, and are read from the end of the other, because `shift` is slow on long arrays. */
  #arrived: QzmqMessage[] = [];
  #reversed: QzmqMessage[] = [];
  #bytes = 0;
  readonly #readers: ((result: Result) => void)[] = [];
  #isEnded = false;
  #hasOverflowed = false;

  constructor(prefix: string, onEnd: () => void) {
    this.prefix = prefix;
    this.#onEnd = onEnd;
  }

  push(message: QzmqMessage): void {
    const reader = this.#readers.shift();
    if (reader !== undefined) return reader({ done: false, value: message });
    this.#bytes += costOf(message);
    if (this.#bytes <= WAITING_BYTES_MAX) return void this.#arrived.push(message);
    this.#hasOverflowed = true;
    this.end();
  }

  /** Takes no more messages. Those that it holds can still be read. */
  end(): void {
    this.#isEnded = true;
    this.#onEnd();
    for (const reader of this.#readers.splice(0)) reader(DONE);
  }

  next(): Promise<Result> {
    if (this.#reversed.length === 0) [this.#reversed, this.#arrived] = [this.#arrived.reverse(), this.#reversed];
    const value = this.#reversed.pop();
    if (value !== undefined) {
      this.#bytes -= costOf(value);
      return Promise.resolve({ done: false, value });
    }
    if (!this.#isEnded) return new Promise((resolve) => this.#readers.push(resolve));
    if (!this.#hasOverflowed) return Promise.resolve(DONE);
    this.#hasOverflowed = false;
    const message =
      'messages came faster than this subscription was read, and later ones are lost; read faster, and subscribe again';
    return Promise.reject(new PqError('QZMQ_SLOW_SUBSCRIBER', message, { prefix: this.prefix }));
  }

  async return(): Promise<Result> {
    this.#arrived = [];
    this.#reversed = [];
    this.#hasOverflowed = false;
    this.end();
    return DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

function costOf({ bytes }: QzmqMessage): number {
  return bytes.length + MESSAGE_COST_BYTES;
}
