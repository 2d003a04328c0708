import { requestIdOf } from '../../client/messages.ts';
import { PqError } from '../../common/errors.ts';
import type { Input } from '../../consensus/io.ts';
import { REF_BYTES } from '../../protocol/blocks/header.ts';
import { CHANNEL_KIND } from '../../protocol/channel-messages.ts';
import { firstByteOf } from '../../protocol/messages.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import type { TransportStats } from '../../qzmq/counters.ts';
import { Crowd } from '../../qzmq/crowd.ts';
import type { ClientName } from '../../qzmq/shares.ts';
import { TokenBucket } from '../../qzmq/token-bucket.ts';
import type { CommitteeChange, Transport, TransportHandlers } from '../../qzmq/transport.ts';
import { ClientInbox } from '../client-inbox.ts';
import type { Clock } from '../clock.ts';
import { PeerChannel } from '../peer-channel.ts';

/**
 * Clients that may subscribe to events. Each costs time for every event. If one more subscribes, a client of the address with the most
 * subscribers is disconnected.
 */
const MAX_SUBSCRIBERS = 64;
/**
 * Messages that one peer may send: at once, and in a second on average. Even a useless one costs 10 µs. Honest peers send most while they
 * answer requests, which is limited to 8000 blocks a second.
 */
const PEER_MESSAGES_BURST = 8_000;
const PEER_MESSAGES_PER_SECOND = 12_000;

/** One client's session, as the transport gives it. */
export interface ClientSession {
  readonly name: ClientName;
  /** The identity that the client proved in the handshake, if any. */
  readonly nodeId: Uint8Array | undefined;
  /** Returns false if the message was dropped, because the session is gone or its queue is full. */
  send(bytes: Uint8Array): boolean;
  /** Ends the session. The client may connect again. */
  close(): void;
  /** Counts this client as a subscriber of events. If there are too many, one of them is disconnected. */
  listen(): void;
}

/** Answers one client. */
interface ClientHandler {
  readonly name: ClientName;
  receive(bytes: Uint8Array): void;
  sendAway(requestId: number, reason: PqError): void;
  close(): void;
}

export interface SessionsParts {
  readonly clock: Clock;
  /** Passes the messages of peers to the consensus. */
  readonly post: (input: Input) => void;
  /** Called when a peer connects or disconnects, for logs and events. */
  readonly onPeer: (peer: number, up: boolean) => void;
  readonly onNotice: (notice: PqError) => void;
  /** Makes the service for a new client. */
  readonly serve: (session: ClientSession) => ClientHandler;
}

/** Connects the node with the transport. Messages of peers go to the consensus or the channel, and each client has a service of its own. */
export class Sessions implements TransportHandlers {
  /** Requests between validators outside the consensus. */
  readonly channel: PeerChannel;
  readonly #parts: SessionsParts;
  readonly #clients = new Map<number, ClientHandler>();
  readonly #subscribers = new Crowd<ClientName>();
  readonly #inbox = new ClientInbox((session, bytes) => this.#clients.get(session)?.receive(bytes));
  /** How many messages each peer may still send. A peer that connects again does not get a new budget. */
  readonly #budgets = new Map<number, TokenBucket>();
  /** Peers that connected before {@link attach}. */
  readonly #early = new Set<number>();
  #heard = new Set<number>();
  #transport: Transport | undefined;

  constructor(parts: SessionsParts) {
    this.#parts = parts;
    const send = (peer: PeerNumber, bytes: Uint8Array): void => this.send(peer, bytes);
    this.channel = new PeerChannel({ clock: parts.clock, send, onFailed: parts.onNotice });
  }

  /** HOST:PORT that the node listens at. */
  get address(): string {
    return this.#transport?.address ?? '';
  }

  /** HOST:PORT for clients. */
  get clientAddress(): string {
    return this.#transport?.clientAddress ?? '';
  }

  get peers(): readonly number[] {
    return this.#transport?.peers ?? [];
  }

  get stats(): Pick<TransportStats, 'bytesIn' | 'bytesOut'> {
    return this.#transport?.stats() ?? { bytesIn: 0, bytesOut: 0 };
  }

  /** The peers that have sent a message since the last call. */
  takeHeard(): ReadonlySet<number> {
    const heard = this.#heard;
    this.#heard = new Set();
    return heard;
  }

  endpointOf(peer: number): string | undefined {
    return this.#transport?.endpointOf(peer);
  }

  /** The transport that was created with these handlers. */
  attach(transport: Transport): void {
    this.#transport = transport;
    for (const peer of this.#early) this.onPeerUp(peer);
    this.#early.clear();
  }

  /** Passes a new committee to the transport. Before there is a transport, nothing needs to be done. */
  setCommittee(change: CommitteeChange): void {
    void this.#transport?.setCommittee(change);
  }

  /** Sends a message to a peer. Without a session it is dropped: the consensus asks again for missing data. */
  send(to: PeerNumber | 'all', bytes: Uint8Array): void {
    // Pushed blocks are the only messages that need the same committee on both sides.
    const kind = bytes[0] === firstByteOf('block') ? 'consensus' : 'sync';
    if (to === 'all') this.#transport?.broadcast(bytes, kind);
    else this.#transport?.send(to, bytes, kind);
  }

  async close(): Promise<void> {
    this.channel.close();
    await this.#transport?.close();
  }

  /** Drops the messages of a peer that sends too many. The consensus asks again for missing data. */
  onMessage(peer: number, bytes: Uint8Array): void {
    this.#heard.add(peer);
    const budget = this.#budgets.get(peer) ?? new TokenBucket(PEER_MESSAGES_PER_SECOND, PEER_MESSAGES_BURST);
    this.#budgets.set(peer, budget);
    if (!budget.hasToken(this.#parts.clock.now())) return;
    // A request for blocks counts once for each block that it names, because to look for one costs 4 µs.
    budget.take(bytes[0] === firstByteOf('fetchBlocks') ? Math.ceil(bytes.length / REF_BYTES) : 1);
    if (bytes[0] === CHANNEL_KIND) return this.channel.receive(peer as PeerNumber, bytes);
    this.#parts.post({ type: 'message', peer: peer as PeerNumber, bytes });
  }

  onPeerUp(peer: number): void {
    if (this.#transport === undefined) return void this.#early.add(peer);
    this.#parts.post({ type: 'peerUp', peer: peer as PeerNumber });
    this.channel.peerUp(peer as PeerNumber);
    this.#parts.onPeer(peer, true);
  }

  onPeerDown(peer: number): void {
    this.channel.peerDown(peer as PeerNumber);
    if (this.#early.delete(peer)) return;
    this.#parts.post({ type: 'peerDown', peer: peer as PeerNumber });
    this.#parts.onPeer(peer, false);
  }

  onClientUp(client: number, nodeId: Uint8Array | undefined, host: string): void {
    const name = { session: client, host };
    const session: ClientSession = {
      name,
      nodeId,
      listen: () => this.#listen(name),
      send: (bytes) => this.#transport?.sendClient(client, bytes) === 'ok',
      close: () => this.#transport?.closeClient(client),
    };
    this.#clients.set(client, this.#parts.serve(session));
  }

  #listen(name: ClientName): void {
    this.#subscribers.delete(name);
    this.#subscribers.add(name);
    const { first } = this.#subscribers;
    if (first === undefined || this.#subscribers.size <= MAX_SUBSCRIBERS) return;
    this.#subscribers.delete(first);
    const message = 'Too many clients listen to the events of this node: subscribe at another one, or later.';
    this.#clients.get(first.session)?.sendAway(0, new PqError('CLIENT_EVENTS_FULL', message));
  }

  onClientMessage(client: number, bytes: Uint8Array): void {
    const service = this.#clients.get(client);
    if (service === undefined || this.#inbox.push(service.name, bytes)) return;
    const message = 'Too many of your messages wait: connect again, and wait for answers before you send more.';
    service.sendAway(requestIdOf(bytes), new PqError('CLIENT_FLOOD', message));
  }

  onClientDown(client: number): void {
    const service = this.#clients.get(client);
    if (service === undefined) return;
    service.close();
    this.#clients.delete(client);
    this.#subscribers.delete(service.name);
  }

  onNotice(notice: PqError): void {
    this.#parts.onNotice(notice);
  }
}
