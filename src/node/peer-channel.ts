/**
 * Requests between validators outside the consensus. On every session both sides announce their features, and a request goes only to a
 * peer that has announced its feature. So a peer of an older release gets nothing but a few announcements, which it discards.
 */
import { isPqError, PqError } from '../common/errors.ts';
import {
  type ChannelMessage,
  decodeChannelMessage,
  encodeChannelMessage,
  FEATURE_NAME,
  MAX_CHANNEL_BODY_BYTES,
} from '../protocol/channel-messages.ts';
import type { PeerNumber } from '../protocol/types.ts';
import { TokenBucket } from '../qzmq/token-bucket.ts';
import type { Clock } from './clock.ts';

/** Bytes of requests and answers that one peer may cause in a second. Each request counts at least {@link REQUEST_COST_BYTES}. */
const PEER_BYTES_PER_SECOND = 16 * 1024 * 1024;
const REQUEST_COST_BYTES = 64 * 1024;
/** Requests of one peer whose handlers have not finished. */
const MAX_SERVING_PER_PEER = 8;
/** Milliseconds until a request is given up, and until it is sent again to a busy peer. */
const REQUEST_TIMEOUT_MS = 10_000;
const BUSY_RETRY_MS = 100;
/** Milliseconds from one announcement to the next, while the peer has sent none. */
const ANNOUNCE_AGAIN_MS = [1000, 4000, 16_000, 64_000];

/** Answers a peer's request. Undefined: this node has no answer. A coded error means that the request is wrong, and has the same effect. */
export type RequestHandler = (
  peer: PeerNumber,
  body: Uint8Array,
) => Uint8Array | undefined | Promise<Uint8Array | undefined>;

export interface PeerChannelParts {
  readonly clock: Clock;
  readonly send: (peer: PeerNumber, bytes: Uint8Array) => void;
  /** Called when a handler fails with an error that has no code, or answers with too many bytes. */
  readonly onFailed: (error: PqError) => void;
}

interface Asked {
  readonly peer: PeerNumber;
  readonly retry: () => void;
  readonly finish: (answer: Uint8Array | undefined) => void;
}

export class PeerChannel {
  readonly #parts: PeerChannelParts;
  readonly #handlers = new Map<string, RequestHandler>();
  readonly #listeners: ((peer: PeerNumber) => void)[] = [];
  /** The features of each connected peer that has announced them. */
  readonly #features = new Map<PeerNumber, readonly string[]>();
  /** Cancels the next announcement to a peer. */
  readonly #announcing = new Map<PeerNumber, () => void>();
  /** The work that each peer causes. A peer that connects again does not get a new budget. */
  readonly #loads = new Map<PeerNumber, { readonly budget: TokenBucket; serving: number }>();
  readonly #asked = new Map<number, Asked>();
  #nextId = 0;
  #isClosed = false;

  constructor(parts: PeerChannelParts) {
    this.#parts = parts;
  }

  /** Adds a feature of this node, such as `snapshots/1`. Call it before the first peer connects. Throws `CHANNEL_FEATURE`. */
  offer(feature: string, handler: RequestHandler = () => undefined): void {
    if (!FEATURE_NAME.test(feature) || this.#handlers.has(feature)) {
      throw new PqError('CHANNEL_FEATURE', 'A feature needs a name of its own, such as snapshots/1.', { feature });
    }
    this.#handlers.set(feature, handler);
  }

  /** The connected peers that have announced a feature. */
  peersWith(feature: string): PeerNumber[] {
    return [...this.#features].flatMap(([peer, features]) => (features.includes(feature) ? [peer] : []));
  }

  /** True if a connected peer has announced a feature. */
  has(peer: PeerNumber, feature: string): boolean {
    return this.#features.get(peer)?.includes(feature) === true;
  }

  /** Calls `listener` once for each session, when the peer has announced its features. */
  onAnnounced(listener: (peer: PeerNumber) => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Asks a peer. Resolves with undefined if the peer lacks the feature, has no answer, disconnects or takes longer than `timeoutMs`, and
   * when this node stops. Throws `CHANNEL_BODY_BYTES`.
   */
  request(
    peer: PeerNumber,
    feature: string,
    body: Uint8Array,
    timeoutMs = REQUEST_TIMEOUT_MS,
  ): Promise<Uint8Array | undefined> {
    if (body.length > MAX_CHANNEL_BODY_BYTES) throw tooLarge(feature, body);
    if (!this.has(peer, feature)) return Promise.resolve(undefined);
    const { clock } = this.#parts;
    const id = this.#nextId;
    this.#nextId = (id + 1) >>> 0;
    const send = (): void => this.#send(peer, { type: 'request', id, feature, body });
    return new Promise((resolve) => {
      let cancelRetry: (() => void) | undefined;
      const cancelTimeout = clock.after(timeoutMs, () => finish(undefined));
      const finish = (answer: Uint8Array | undefined): void => {
        cancelTimeout();
        cancelRetry?.();
        this.#asked.delete(id);
        resolve(answer);
      };
      const retry = (): void => {
        cancelRetry?.();
        cancelRetry = clock.after(BUSY_RETRY_MS, send);
      };
      this.#asked.set(id, { peer, retry, finish });
      send();
    });
  }

  peerUp(peer: PeerNumber): void {
    if (!this.#isClosed) this.#announce(peer, 0);
  }

  peerDown(peer: PeerNumber): void {
    this.#features.delete(peer);
    this.#stopAnnouncing(peer);
    for (const asked of this.#asked.values()) if (asked.peer === peer) asked.finish(undefined);
  }

  /** Takes a message that begins with `CHANNEL_KIND`. */
  receive(peer: PeerNumber, bytes: Uint8Array): void {
    const message = this.#isClosed ? undefined : decodeChannelMessage(bytes);
    if (message === undefined) return;
    if (message.type === 'announce') return this.#announced(peer, message.features, message.asks);
    if (message.type === 'request') return void this.#serve(peer, message);
    const asked = this.#asked.get(message.id);
    if (asked?.peer !== peer) return;
    if (message.type === 'busy') asked.retry();
    else asked.finish(message.type === 'answer' ? message.body : undefined);
  }

  /** Ends all requests. From now on, nothing is sent or answered. */
  close(): void {
    this.#isClosed = true;
    for (const peer of [...this.#features.keys(), ...this.#announcing.keys()]) this.peerDown(peer);
  }

  #announce(peer: PeerNumber, attempt: number): void {
    this.#stopAnnouncing(peer);
    this.#send(peer, { type: 'announce', asks: true, features: [...this.#handlers.keys()] });
    const delayMs = ANNOUNCE_AGAIN_MS[attempt];
    if (delayMs === undefined) return;
    const cancel = this.#parts.clock.after(delayMs, () => this.#announce(peer, attempt + 1));
    this.#announcing.set(peer, cancel);
  }

  #stopAnnouncing(peer: PeerNumber): void {
    this.#announcing.get(peer)?.();
    this.#announcing.delete(peer);
  }

  #announced(peer: PeerNumber, features: readonly string[], asks: boolean): void {
    this.#stopAnnouncing(peer);
    if (asks) this.#send(peer, { type: 'announce', asks: false, features: [...this.#handlers.keys()] });
    if (this.#features.has(peer)) return;
    this.#features.set(peer, features);
    for (const listener of this.#listeners) listener(peer);
  }

  async #serve(peer: PeerNumber, { id, feature, body }: Extract<ChannelMessage, { type: 'request' }>): Promise<void> {
    const load = this.#loads.getOrInsertComputed(peer, () => ({
      budget: new TokenBucket(PEER_BYTES_PER_SECOND),
      serving: 0,
    }));
    if (!load.budget.hasToken(this.#parts.clock.now()) || load.serving >= MAX_SERVING_PER_PEER)
      return this.#send(peer, { type: 'busy', id });
    load.budget.take(Math.max(REQUEST_COST_BYTES, body.length));
    load.serving += 1;
    const answer = await this.#answer(peer, feature, body);
    load.serving -= 1;
    load.budget.take(answer?.length ?? 0);
    this.#send(peer, answer === undefined ? { type: 'none', id } : { type: 'answer', id, body: answer });
  }

  async #answer(peer: PeerNumber, feature: string, body: Uint8Array): Promise<Uint8Array | undefined> {
    try {
      const answer = await this.#handlers.get(feature)?.(peer, body);
      if (answer === undefined || answer.length <= MAX_CHANNEL_BODY_BYTES) return answer;
      this.#parts.onFailed(tooLarge(feature, answer));
    } catch (error) {
      if (isPqError(error) || this.#isClosed) return undefined;
      const message = `A peer's request for ${feature} got no answer: ${String(error)}. Please report this.`;
      this.#parts.onFailed(new PqError('CHANNEL_HANDLER_FAILED', message, { feature }, error));
    }
    return undefined;
  }

  #send(peer: PeerNumber, message: ChannelMessage): void {
    if (!this.#isClosed) this.#parts.send(peer, encodeChannelMessage(message));
  }
}

function tooLarge(feature: string, { length }: Uint8Array): PqError {
  const message = `A request or an answer has at most ${MAX_CHANNEL_BODY_BYTES} bytes: send it in pieces.`;
  return new PqError('CHANNEL_BODY_BYTES', message, { feature, length });
}
