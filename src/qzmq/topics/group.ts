/**
 * One member of a group. A message travels on the consensus channel as `length u8 ‖ topic ‖ bytes`. The sync channel carries the requests
 * for receipts that `close` waits for, and the receipts.
 */

import { free } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Identity } from '../../crypto/identity.ts';
import { type Endpoint, isSameEndpoint } from '../endpoint.ts';
import { checkSize } from '../session/batch.ts';
import { createTransport, type MessageKind, type Transport } from '../transport.ts';
import type { NamedMember } from './identities.ts';
import {
  BODY_BYTES_MAX,
  CLOSE_WAIT_MS,
  FULL_RETRY_MS,
  MESSAGE_COST_BYTES,
  TOPIC_BYTES_MAX,
  WAITING_BYTES_MAX,
} from './limits.ts';
import type { Qzmq, QzmqMessage } from './qzmq.ts';
import { Subscription } from './subscription.ts';
import { warningOf } from './warnings.ts';

const ASK_RECEIPT = 1;
const RECEIPT = 2;

export interface GroupOptions {
  readonly identity: Identity;
  /** The other members. */
  readonly members: readonly NamedMember[];
  readonly chainId: Uint8Array;
  readonly listen: Endpoint;
  readonly peers: readonly string[];
}

/** A frame on its way into the transport's queues. */
interface Outgoing {
  readonly frame: Uint8Array;
  readonly kind: MessageKind;
  /** Members whose queues have not taken it yet. */
  peers: readonly number[];
  queued: number;
  /** Members for which it is not encrypted yet. */
  unsealed: number;
  resolve?: (queued: number) => void;
  reject?: (error: PqError) => void;
}

export class Group implements Qzmq {
  readonly #names: ReadonlyMap<number, string>;
  readonly #subscriptions = new Set<Subscription>();
  #transport!: Transport;
  /** Members that have a session. The array is replaced, never changed. */
  #up: readonly number[] = [];
  #ready: PromiseWithResolvers<void> | undefined;
  /** Frames that wait for room, oldest first. */
  readonly #backlog: Outgoing[] = [];
  #backlogBytes = 0;
  #retry: NodeJS.Timeout | undefined;
  /** For each member whose receipt `close` awaits, the function that ends this wait. */
  readonly #receipts = new Map<number, () => void>();
  #closing: Promise<void> | undefined;

  private constructor(members: readonly NamedMember[]) {
    this.#names = new Map(members.map(({ index, name }) => [index, name]));
  }

  static async open({ peers, ...options }: GroupOptions): Promise<Group> {
    const group = new Group(options.members);
    const transport = await createTransport({
      ...options,
      // All members name the same committee, so that their lists of members may differ while one is added.
      epoch: 0,
      committeeHash: new Uint8Array(32),
      handlers: {
        onMessage: (peer, bytes, kind) =>
          kind === 'sync' ? group.#onControl(peer, bytes) : group.#deliver(peer, bytes),
        onPeerUp: (peer) => group.#onUp(peer),
        onPeerDown: (peer) => group.#onDown(peer),
        onClientUp: (client) => transport.closeClient(client),
        onNotice: (notice) => {
          const warning = warningOf(notice);
          if (warning !== undefined) process.emitWarning(warning, { code: notice.code });
        },
      },
    });
    group.#transport = transport;
    for (const peer of new Set(peers)) if (!isSameEndpoint(peer, transport.address)) transport.connectAddress(peer);
    return group;
  }

  get address(): string {
    return this.#transport.address;
  }

  get ready(): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(closedError());
    if (this.#up.length === this.#names.size) return Promise.resolve();
    this.#ready ??= Promise.withResolvers();
    return this.#ready.promise;
  }

  async publish(topic: string, bytes: Uint8Array): Promise<number> {
    if (this.#closing !== undefined) throw closedError();
    const frame = encode(topic, bytes);
    if (this.#backlogBytes + frame.length > WAITING_BYTES_MAX) {
      throw new PqError('QZMQ_BUSY', 'too many messages wait to be sent, and this one was not; await each publish');
    }
    return this.#send(frame, 'consensus');
  }

  subscribe(prefix = ''): AsyncIterableIterator<QzmqMessage> {
    if (this.#closing !== undefined) throw closedError();
    if (typeof prefix !== 'string') throw new PqError('QZMQ_BAD_MESSAGE', 'pass the prefix as a string');
    const subscription: Subscription = new Subscription(prefix, () => this.#subscriptions.delete(subscription));
    this.#subscriptions.add(subscription);
    return subscription;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#ready?.promise.catch(() => undefined);
    this.#ready?.reject(closedError());
    const receipts = this.#up.map((peer) => new Promise<void>((resolve) => this.#receipts.set(peer, resolve)));
    const timer = setTimeout(() => {
      for (const endWait of this.#receipts.values()) endWait();
    }, CLOSE_WAIT_MS);
    const asked = this.#send(Uint8Array.of(ASK_RECEIPT), 'sync');
    Promise.resolve(asked).catch(() => undefined);
    await Promise.all(receipts);
    clearTimeout(timer);
    clearTimeout(this.#retry);
    for (const { reject } of this.#backlog.splice(0)) reject?.(closedError());
    for (const subscription of this.#subscriptions) subscription.end();
    await this.#transport.close();
  }

  /** Returns the number of members whose queues took the frame. */
  #send(frame: Uint8Array, kind: MessageKind): number | Promise<number> {
    const outgoing: Outgoing = { frame, kind, peers: this.#up, queued: 0, unsealed: this.#up.length };
    if (this.#backlog.length === 0 && this.#offer(outgoing)) return outgoing.queued;
    this.#backlog.push(outgoing);
    this.#backlogBytes += outgoing.frame.length + MESSAGE_COST_BYTES;
    this.#retry ??= setTimeout(() => this.#sendBacklog(), FULL_RETRY_MS);
    return new Promise((resolve, reject) => Object.assign(outgoing, { resolve, reject }));
  }

  /** Returns false if a member's queue was full. */
  #offer(outgoing: Outgoing): boolean {
    const onSealed = (): void => {
      if (--outgoing.unsealed === 0) free(outgoing.frame);
    };
    outgoing.peers = outgoing.peers.filter((peer) => {
      const result = this.#transport.send(peer, outgoing.frame, outgoing.kind, onSealed);
      if (result === 'ok') outgoing.queued++;
      return result === 'full';
    });
    return outgoing.peers.length === 0;
  }

  #sendBacklog(): void {
    const blocked = this.#backlog.findIndex((outgoing) => !this.#offer(outgoing));
    for (const { frame, queued, resolve } of this.#backlog.splice(0, blocked < 0 ? Infinity : blocked)) {
      this.#backlogBytes -= frame.length + MESSAGE_COST_BYTES;
      resolve?.(queued);
    }
    this.#retry = blocked < 0 ? undefined : setTimeout(() => this.#sendBacklog(), FULL_RETRY_MS);
  }

  #onUp(peer: number): void {
    this.#up = [...this.#up, peer];
    if (this.#up.length < this.#names.size) return;
    this.#ready?.resolve();
    this.#ready = undefined;
  }

  #onDown(peer: number): void {
    this.#up = this.#up.filter((other) => other !== peer);
    this.#receipts.get(peer)?.();
  }

  #onControl(peer: number, [type]: Uint8Array): void {
    if (type === ASK_RECEIPT) this.#transport.send(peer, Uint8Array.of(RECEIPT), 'sync');
    else if (type === RECEIPT) this.#receipts.get(peer)?.();
  }

  /** Drops a frame that `publish` cannot have made. */
  #deliver(peer: number, frame: Uint8Array): void {
    const bodyAt = 1 + (frame[0] ?? 0);
    if (bodyAt > frame.length) return;
    const topic = topics.decode(frame.subarray(1, bodyAt));
    const message = { topic, bytes: frame.subarray(bodyAt), from: this.#names.get(peer)! };
    for (const subscription of this.#subscriptions)
      if (topic.startsWith(subscription.prefix)) subscription.push(message);
  }
}

const topics = new TextDecoder('utf-8', { ignoreBOM: true });

/** Throws `QZMQ_BAD_MESSAGE`, `QZMQ_MESSAGE_SIZE`. */
function encode(topic: string, bytes: Uint8Array): Buffer {
  const topicBytes = typeof topic === 'string' && topic.isWellFormed() ? Buffer.byteLength(topic) : Infinity;
  if (topicBytes > TOPIC_BYTES_MAX || !(bytes instanceof Uint8Array)) {
    const message = `pass a topic of at most ${TOPIC_BYTES_MAX} bytes of UTF-8, and the message as a Uint8Array`;
    throw new PqError('QZMQ_BAD_MESSAGE', message);
  }
  checkSize(bytes, BODY_BYTES_MAX);
  const frame = Buffer.allocUnsafe(1 + topicBytes + bytes.length);
  frame[0] = topicBytes;
  frame.write(topic, 1);
  frame.set(bytes, 1 + topicBytes);
  return frame;
}

function closedError(): PqError {
  return new PqError('QZMQ_CLOSED', 'this member was closed; call openQzmq again');
}
