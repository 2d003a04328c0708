import { FairQueue } from '../common/fair-queue.ts';
import { type ClientName, Shares } from '../qzmq/shares.ts';

/** Limit for the bytes of waiting messages, of all clients together. {@link Shares} divides it among them. */
const INBOX_BYTES_MAX = 64 * 1024 * 1024;
/** Added to the size of each message, so that a flood of small messages is limited too. */
const MESSAGE_OVERHEAD_BYTES = 256;
/** Time for clients in one turn of the event loop, in milliseconds. */
const TURN_MS = 2;
/**
 * Share of this thread's time that clients may use on average, and milliseconds that they may use at once after a pause. The rest is for
 * the consensus.
 */
const TIME_SHARE = 0.25;
const BURST_MS = 250;

interface Message {
  readonly client: ClientName;
  readonly bytes: Uint8Array;
}

/**
 * The queue of client messages. Clients take turns by the time that their messages take. So no client waits for all queries of another one,
 * and the consensus waits for a few messages at most.
 */
export class ClientInbox {
  readonly #handle: (session: number, bytes: Uint8Array) => void;
  readonly #nowMs: () => number;
  readonly #queue = new FairQueue<Message>();
  readonly #held = new Shares(INBOX_BYTES_MAX);
  #scheduled = false;
  /** Milliseconds that clients may use now. While it is 0 or less, no message is handled. */
  #creditMs = BURST_MS;
  #creditedMs: number;

  /** `nowMs`: a clock that never goes back. */
  constructor(handle: (session: number, bytes: Uint8Array) => void, nowMs = () => performance.now()) {
    this.#handle = handle;
    this.#nowMs = nowMs;
    this.#creditedMs = nowMs();
  }

  /** Returns false, and drops the message, if too many bytes of this client wait. */
  push(client: ClientName, bytes: Uint8Array): boolean {
    if (!this.#held.take(client, sizeOf(bytes))) return false;
    this.#queue.push(client.session, { client, bytes });
    this.#schedule();
    return true;
  }

  #schedule(): void {
    if (this.#scheduled || this.#queue.size === 0) return;
    this.#scheduled = true;
    if (this.#creditMs > 0) setImmediate(() => this.#turn());
    else setTimeout(() => this.#turn(), -this.#creditMs / TIME_SHARE);
  }

  #turn(): void {
    this.#scheduled = false;
    const startMs = this.#nowMs();
    this.#creditMs = Math.min(BURST_MS, this.#creditMs + (startMs - this.#creditedMs) * TIME_SHARE);
    this.#creditedMs = startMs;
    for (let nowMs = startMs; nowMs - startMs < TURN_MS && this.#creditMs > 0;) {
      const message = this.#queue.shift();
      if (message === undefined) return;
      const { client, bytes } = message;
      this.#held.give(client, sizeOf(bytes));
      this.#handle(client.session, bytes);
      const tookMs = this.#nowMs() - nowMs;
      this.#queue.charge(client.session, tookMs);
      this.#creditMs -= tookMs;
      nowMs += tookMs;
    }
    this.#schedule();
  }
}

function sizeOf({ length }: Uint8Array): number {
  return length + MESSAGE_OVERHEAD_BYTES;
}
