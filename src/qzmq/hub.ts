/** The implementation of a validator's transport: a seat for each other member, the clients, and the timer for all of them. */

import { PqError } from '../common/errors.ts';
import type { Identity } from '../crypto/identity.ts';
import { ClientDesk } from './client-desk.ts';
import type { Clock } from './clock.ts';
import {
  MESSAGE_BYTES_MAX,
  NOTICE_INTERVAL_MS,
  PEER_MESSAGE_BYTES_MAX,
  POLITE_DIAL_MS,
  RENEWALS_PER_TICK,
  SILENT_AFTER_MS,
  TICK_MS,
} from './constants.ts';
import { Counters, type TransportStats } from './counters.ts';
import { Dial, type DialEnvironment } from './dial.ts';
import { formatEndpoint, requireEndpoint } from './endpoint.ts';
import { EndpointBook, type KnownEndpoint, signEndpoint } from './endpoint-book.ts';
import { type CommitteeId, sameCommitteeId } from './handshake/frames.ts';
import { type Gates, gatesWith } from './handshake/gates.ts';
import { type Established, type LocalParty, type Member, othersOf } from './handshake/handshake.ts';
import type { Candidate } from './handshake/initiator.ts';
import { Responder } from './handshake/responder.ts';
import { Seat } from './seat.ts';
import { CHANNEL, type Channel, checkSize, type Item } from './session/batch.ts';
import type { Outbox } from './session/outbox.ts';
import { ownBytes } from './session/received.ts';
import type { KeyLimits } from './session/records.ts';
import type { Session } from './session/session.ts';
import { Switchboard } from './switchboard.ts';
import type { CommitteeChange, MessageKind, Transport, TransportHandlers } from './transport.ts';
import type { SendResult, Wire } from './wire/wire.ts';

export interface HubOptions {
  /** `committee` is replaced when the committee changes, so read it from here each time. */
  readonly local: LocalParty & { readonly identity: Identity; committee: CommitteeId };
  readonly members: readonly Member[];
  /** Gate keys with every other member. */
  readonly gates: Gates;
  readonly wire: Wire;
  readonly advertise: string | undefined;
  readonly handlers: TransportHandlers;
  readonly clock: Clock;
  readonly keyLimits: KeyLimits;
}

const KIND_CHANNEL = { consensus: CHANNEL.CONSENSUS, sync: CHANNEL.SYNC } as const;

export class Hub implements Transport {
  readonly address: string;
  readonly clientAddress: string;
  readonly #options: HubOptions;
  readonly #counters = new Counters();
  readonly #switchboard: Switchboard;
  readonly #responder: Responder;
  readonly #seats = new Map<number, Seat>();
  readonly #clients: ClientDesk;
  readonly #book: EndpointBook;
  /** Dials to addresses whose validators are not known yet. */
  readonly #searches = new Set<Dial>();
  readonly #dialEnvironment: DialEnvironment;
  readonly #noticedMs = new Map<string, number>();
  #gates: Gates;
  /** The signed statement of this node's own endpoint. */
  #statement: Uint8Array | undefined;
  /** Changes of the committee, one after the other. */
  #changing: Promise<void> = Promise.resolve();
  /** Seats whose sessions are to be renewed. */
  #renewals: Seat[] = [];
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  constructor(options: HubOptions) {
    const { local, members, gates, wire, clock, handlers, keyLimits } = options;
    const counters = this.#counters;
    this.#options = options;
    this.#gates = gates;
    this.address = wire.address ?? '';
    this.clientAddress = wire.clientAddress ?? '';
    this.#book = new EndpointBook(othersOf(members, local.identity), local.chainId);
    this.#clients = new ClientDesk(wire, handlers, clock, counters, (session) => this.#switchboard.discard(session));
    this.#responder = new Responder({
      local,
      members,
      gates: gates.inward,
      servesClients: (connection) => wire.servesClients(connection),
      hostOf: (connection) => wire.hostOf(connection),
    });
    this.#switchboard = new Switchboard({
      wire,
      clock,
      counters,
      keyLimits,
      responder: this.#responder,
      accept: ({ peer }, connection) =>
        peer.kind === 'member' ? this.#seats.get(peer.index)?.link : this.#clients.accept(peer.nodeId, connection),
      onFailed: (error) => this.#notice(error.code, error),
    });
    this.#dialEnvironment = {
      wire,
      clock,
      counters,
      local,
      switchboard: this.#switchboard,
      open: (established, dial) => this.#openDialed(established, dial),
      onFailed: (dial, error) => this.#onDialFailed(dial, error),
    };
    this.#reseat(members);
  }

  async start(): Promise<void> {
    const { wire, local, advertise, clock } = this.#options;
    wire.start(this.#switchboard);
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
    if (advertise === undefined) return;
    this.#statement = await signEndpoint(local.identity, local.chainId, advertise, Math.floor(clock.wallMs()));
    for (const { link } of this.#seats.values()) if (link.up) this.#tell(link.outbox, this.#statement);
  }

  connect(member: number, endpoint: string): void {
    const address = formatEndpoint(requireEndpoint(endpoint));
    const seat = this.#seats.get(member);
    if (seat === undefined) {
      const message = `member ${member} is not another member of this committee; use an index of the genesis`;
      throw new PqError('QZMQ_UNKNOWN_PEER', message, { member });
    }
    seat.locate(address, this.#options.clock.monotonicMs());
    seat.tick(this.#options.clock.monotonicMs());
  }

  connectAddress(endpoint: string): void {
    this.#search(formatEndpoint(requireEndpoint(endpoint)));
  }

  async setCommittee({ epoch, committeeHash, members }: CommitteeChange): Promise<void> {
    const { local } = this.#options;
    const committee = { epoch, hash: Uint8Array.from(committeeHash) };
    if (!sameCommitteeId(committee, local.committee)) {
      local.committee = committee;
      for (const seat of this.#seats.values()) seat.link.announce(committee);
      this.#renewals = [...this.#seats.values()];
    }
    this.#changing = this.#changing.then(() => this.#setMembers(members));
    return this.#changing;
  }

  send(peer: number, bytes: Uint8Array, kind: MessageKind = 'consensus', onSealed?: () => void): SendResult {
    return this.#send(this.#seats.get(peer), bytes, kind, false, onSealed);
  }

  broadcast(bytes: Uint8Array, kind: MessageKind = 'consensus'): number {
    let queued = 0;
    for (const seat of this.#seats.values()) if (this.#send(seat, bytes, kind, true) === 'ok') queued++;
    return queued;
  }

  #send(
    seat: Seat | undefined,
    bytes: Uint8Array,
    kind: MessageKind,
    isUrgent: boolean,
    onSealed?: () => void,
  ): SendResult {
    checkSize(bytes, PEER_MESSAGE_BYTES_MAX);
    if (seat === undefined || !seat.link.up || (kind === 'consensus' && !seat.sameCommitteeId)) return 'gone';
    return seat.link.outbox.push({ channel: KIND_CHANNEL[kind], bytes, onSealed }, isUrgent);
  }

  sendClient(client: number, bytes: Uint8Array): SendResult {
    checkSize(bytes, MESSAGE_BYTES_MAX);
    return this.#clients.send(client, bytes);
  }

  closeClient(client: number): void {
    this.#clients.close(client);
  }

  get peers(): readonly number[] {
    return [...this.#seats.values()].filter(({ link }) => link.up).map(({ member }) => member.index);
  }

  endpointOf(peer: number): string | undefined {
    return this.#seats.get(peer)?.endpoint;
  }

  stats(): TransportStats {
    return this.#counters.snapshot();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    clearInterval(this.#timer);
    for (const dial of this.#searches) dial.close();
    for (const seat of this.#seats.values()) seat.close();
    this.#clients.closeAll();
    await this.#options.wire.close();
  }

  /** Removes the seats of former members, and makes seats for new members when the gate keys with them are ready. */
  async #setMembers(members: readonly Member[]): Promise<void> {
    const { identity } = this.#options.local;
    const others = othersOf(members, identity);
    this.#book.setMembers(others);
    this.#gates = await gatesWith(identity, others, this.#gates, ({ index }, error) => {
      this.#notice(`${error.code} ${index}`, error);
    });
    if (this.#closed) return;
    this.#responder.setMembers(others, this.#gates.inward);
    this.#reseat(others);
    for (const dial of [...this.#searches]) {
      this.#searches.delete(dial);
      dial.close();
      this.#search(dial.endpoint);
    }
  }

  #reseat(members: readonly Member[]): void {
    for (const [index, seat] of this.#seats) {
      if (members.some(({ index: other }) => other === index)) continue;
      seat.close();
      this.#seats.delete(index);
    }
    for (const member of members) {
      const gate = this.#gates.outward.get(member.index);
      if (gate === undefined || this.#seats.has(member.index)) continue;
      this.#seats.set(member.index, this.#makeSeat({ member, gate }));
    }
  }

  #search(address: string): void {
    const candidates = [...this.#seats.values()].map(({ candidate }) => candidate);
    this.#searches.add(new Dial(this.#dialEnvironment, address, { mode: 'validator', candidates }));
  }

  #makeSeat(candidate: Candidate): Seat {
    const { local, handlers } = this.#options;
    const { member } = candidate;
    return new Seat({
      candidate,
      dialEnvironment: this.#dialEnvironment,
      dialsFirst: Buffer.compare(local.identity.nodeId, member.nodeId) < 0,
      onUp: () => this.#onUp(member.index),
      onDown: () => {
        if (!this.#closed) handlers.onPeerDown(member.index);
      },
      onItems: (items, session) => this.#onItems(member.index, items, session),
    });
  }

  /** A member that has answered before has the right genesis document, so its silence needs other advice than a stranger's. */
  #onDialFailed({ endpoint }: Dial, error: PqError): void {
    const { code, data } = error;
    const topic = `${code} ${endpoint}`;
    const seat = code === 'QZMQ_NO_ANSWER' ? this.#seats.get(data.member as number) : undefined;
    const silenceMs = seat?.silenceMs(this.#options.clock.monotonicMs());
    if (silenceMs === undefined) return this.#notice(topic, error);
    if (silenceMs < SILENT_AFTER_MS) return;
    const message =
      `no answer from ${endpoint} for ${Math.round(silenceMs / 1000)} s; check the network between both, and that the validator runs there. ` +
      'If both are right, a clock, a release or the committee has changed: see pq status at both';
    this.#notice(topic, new PqError(code, message, data));
  }

  #openDialed(established: Established, dial: Dial): Session | undefined {
    const { peer } = established;
    const seat = peer.kind === 'member' ? this.#seats.get(peer.index) : undefined;
    if (seat === undefined || dial.connection === undefined) return undefined;
    if (this.#searches.delete(dial)) seat.adopt(dial);
    return this.#switchboard.open(established, dial.connection, seat.link);
  }

  #onUp(peer: number): void {
    const seat = this.#seats.get(peer);
    if (seat === undefined) return;
    if (this.#statement !== undefined) this.#tell(seat.link.outbox, this.#statement);
    for (const { member, bytes } of this.#book.all) if (member !== peer) this.#tell(seat.link.outbox, bytes);
    this.#options.handlers.onPeerUp(peer, seat.sameCommitteeId);
  }

  #onItems(peer: number, items: readonly Item[], session: Session): void {
    const same = sameCommitteeId(session.peerCommittee, this.#options.local.committee);
    for (const { channel, bytes } of items) {
      if (this.#closed) return;
      const kind = kindOf(channel);
      if (channel === CHANNEL.ENDPOINT) void this.#learn(Uint8Array.from(bytes), peer);
      else if (kind === undefined) this.#counters.reject('unexpected');
      else if (kind === 'consensus' && !same) this.#counters.reject('other-committee');
      else this.#options.handlers.onMessage(peer, ownBytes(bytes, items.length), kind);
    }
  }

  /** Stores the statement of an endpoint. If it is news, passes it on, and gives the address to the member's seat. */
  async #learn(statement: Uint8Array, from: number): Promise<void> {
    const { clock } = this.#options;
    const news = await this.#book.learn(statement, from, clock.monotonicMs());
    if (news === 'refused') this.#counters.reject('bad-endpoint');
    if (typeof news === 'string' || this.#closed) return;
    this.#passOn(news, from);
    const seat = this.#seats.get(news.member);
    if (seat === undefined) return;
    seat.locate(news.endpoint, clock.monotonicMs() + (seat.dialsFirst ? 0 : POLITE_DIAL_MS));
  }

  #passOn({ member, bytes }: KnownEndpoint, from: number): void {
    for (const { member: other, link } of this.#seats.values()) {
      const isNews = other.index !== from && other.index !== member && link.up;
      if (isNews) this.#tell(link.outbox, bytes);
    }
  }

  #tell(outbox: Outbox, statement: Uint8Array): void {
    outbox.push({ channel: CHANNEL.ENDPOINT, bytes: statement });
  }

  #notice(topic: string, error: PqError): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - (this.#noticedMs.get(topic) ?? Number.NEGATIVE_INFINITY) < NOTICE_INTERVAL_MS) return;
    this.#noticedMs.set(topic, nowMs);
    this.#options.handlers.onNotice?.(error);
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#responder.expire(this.#options.clock.wallMs());
    for (const seat of this.#seats.values()) seat.tick(nowMs);
    this.#clients.tick(nowMs);
    // Topics may contain addresses that peers chose. So old topics are removed, or the map would grow without limit.
    for (const [topic, atMs] of this.#noticedMs) if (nowMs - atMs >= NOTICE_INTERVAL_MS) this.#noticedMs.delete(topic);
    for (const dial of this.#searches) dial.tick(nowMs, true);
    for (const seat of this.#renewals.splice(0, RENEWALS_PER_TICK)) seat.renew();
  }
}

function kindOf(channel: Channel): MessageKind | undefined {
  if (channel === CHANNEL.CONSENSUS) return 'consensus';
  return channel === CHANNEL.SYNC ? 'sync' : undefined;
}
