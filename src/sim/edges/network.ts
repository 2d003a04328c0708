/** The network between simulated validators. Sessions open and break. Messages are delayed, lost, duplicated or reordered. */

import { toHex } from '../../common/bytes.ts';
import { CHANNEL_KIND } from '../../protocol/channel-messages.ts';
import { PEER_MESSAGE_BYTES_MAX } from '../../qzmq/constants.ts';
import { Counters as TransportCounters } from '../../qzmq/counters.ts';
import { checkSize } from '../../qzmq/session/batch.ts';
import type { CommitteeChange, MessageKind, Transport, TransportHandlers } from '../../qzmq/transport.ts';
import type { Life } from '../life.ts';
import type { SimWorld } from '../world.ts';
import { SimLine } from './line.ts';

/** Milliseconds from dialing to a session. */
const HANDSHAKE_MS = [2, 8] as const;
/** Milliseconds until the others notice that a process is gone. */
const NOTICE_MS = [0, 40] as const;
/** Delay of messages from liars, one way. Milliseconds. */
const WHISPER_MS = 0.2;

/** One process at its place in the network. */
interface Seat {
  readonly life: Life;
  readonly handlers: TransportHandlers;
  readonly counters: TransportCounters;
  /** The peer numbers that this process uses for the other places. */
  readonly numbers: Map<number, number>;
  readonly byNumber: Map<number, number>;
  /** Places that it may have sessions with now. */
  known: ReadonlySet<number>;
}

/** Returns the extra delay of a message, in milliseconds. */
export type Lag = (from: number, to: number, bytes: Uint8Array) => number;

/** Returns the bytes that travel in place of a message; null: none. */
export type Tamper = (from: number, bytes: Uint8Array) => Uint8Array | null;

export class SimNetwork {
  readonly #world: SimWorld;
  readonly #seats: (Seat | null)[];
  readonly #seatByKey = new Map<string, number>();
  /** Open sessions, by pair of places. The number names the session. */
  readonly #sessions = new Map<number, number>();
  /** The session that each side of a link believes to be open. */
  readonly #believed = new Map<number, number>();
  #opened = 0;
  /** One side of a partition. */
  #apart = new Set<number>();
  readonly #lags: { readonly lag: Lag; readonly always: boolean }[] = [];
  /** Arrival time of the newest message of each link. Later messages arrive after it, so that they stay in order. */
  readonly #lastArrivalMs = new Map<number, number>();
  /** The limited lines, by the place that receives through them. */
  readonly #lines = new Map<number, SimLine>();
  #deadUntilMs = 0;
  tamper: Tamper = (_from, bytes) => bytes;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#seats = new Array(world.seats.length).fill(null);
    for (const [seat, { publicKey }] of world.seats.entries()) this.#seatByKey.set(toHex(publicKey), seat);
  }

  /** Adds a process to the network. Call {@link connect} to open its sessions. */
  attach(index: number, life: Life, handlers: TransportHandlers, committee: CommitteeChange): Transport {
    const counters = new TransportCounters();
    const seat: Seat = { life, handlers, counters, numbers: new Map(), byNumber: new Map(), known: new Set() };
    this.#seats[index] = seat;
    this.#learn(seat, committee);
    return this.#transport(index, seat);
  }

  /** Learns the peer numbers of a committee. A number always names the same process. Only the present members may have sessions. */
  #learn(seat: Seat, { members }: CommitteeChange): void {
    const known = new Set<number>();
    for (const { index: number, publicKey } of members) {
      const other = this.#seatByKey.get(toHex(publicKey))!;
      seat.numbers.set(other, number);
      seat.byNumber.set(number, other);
      known.add(other);
    }
    seat.known = known;
  }

  /** Opens sessions with new members, and closes those with former members. */
  #setCommittee(index: number, seat: Seat, committee: CommitteeChange): void {
    this.#learn(seat, committee);
    for (const other of this.#others(index)) {
      if (seat.known.has(other)) this.#open(index, other);
      else this.#close(index, other);
    }
  }

  /** Dials everybody that `index` has no session with. */
  connect(index: number): void {
    for (const other of this.#others(index)) this.#open(index, other);
  }

  /** Removes a process. `isNoticed`: its connections are reset. After a power cut, the others notice nothing. */
  detach(index: number, isNoticed: boolean): void {
    this.#seats[index] = null;
    for (const other of this.#others(index)) {
      this.#believed.delete(this.#link(index, other));
      if (isNoticed) this.#close(index, other);
      else this.#sessions.delete(this.#pair(index, other));
    }
  }

  /** Cuts these processes off from the others. `isNoticed`: their sessions break. Otherwise the sessions stay, and the messages are lost. */
  cut(side: Iterable<number>, isNoticed: boolean): void {
    this.heal();
    this.#apart = new Set(side);
    this.#world.counters.partitions += 1;
    if (!isNoticed) return;
    for (const [a, b] of this.#pairs()) if (this.#isCut(a, b)) this.#close(a, b);
  }

  heal(): void {
    this.#apart.clear();
    for (const [a, b] of this.#pairs()) this.#open(a, b);
  }

  /** Drops all messages for a while. No session breaks. */
  silence(ms: number): void {
    this.#world.counters.outages += 1;
    this.#deadUntilMs = this.#world.clock.nowMs + ms;
  }

  /** Delays messages by `lag`. `always`: also when the network is timely. */
  addLag(lag: Lag, always: boolean): void {
    this.#lags.push({ lag, always });
  }

  /** Limits the line through which a process receives. */
  limit(index: number, kbitPerSecond: number): void {
    this.#lines.set(index, new SimLine(this.#world.clock, kbitPerSecond));
  }

  receivedBytes(index: number): number {
    return this.#seats[index]?.counters.bytesIn ?? 0;
  }

  /** Sends a message of a liar. Liars have the fastest links: it arrives at once, before all messages that are still on their way. */
  whisper(from: number, to: number, bytes: Uint8Array): void {
    const { counters, clock } = this.#world;
    counters.whispers += 1;
    if (this.#isCut(from, to)) return;
    const session = this.#sessions.get(this.#pair(from, to));
    clock.after(WHISPER_MS, () => this.#arrive(from, to, bytes, session));
  }

  #transmit(from: number, to: number, bytes: Uint8Array): void {
    const { counters, isHostile, settings, clock } = this.#world;
    const isChannel = bytes[0] === CHANNEL_KIND;
    const random = this.#world.streams[isChannel ? 'channel' : 'network'];
    const { loss, duplication, reordering, delayMs, calmDelayMs } = settings.network;
    counters.messages += 1;
    counters.bytes += bytes.length;
    if (this.#isCut(from, to) || clock.nowMs < this.#deadUntilMs || (isHostile && random.chance(loss))) {
      counters.lost += 1;
      return;
    }
    const copies = isHostile && random.chance(duplication) ? 2 : 1;
    if (copies === 2) counters.duplicated += 1;
    for (let copy = 0; copy < copies; copy++) {
      const sentMs = clock.nowMs + this.#lagMs(from, to, bytes);
      const arrivesMs = sentMs + random.between(...(isHostile ? delayMs : calmDelayMs));
      this.#schedule(from, to, bytes, arrivesMs, isHostile && random.chance(reordering));
    }
  }

  #lagMs(from: number, to: number, bytes: Uint8Array): number {
    const { isHostile } = this.#world;
    return this.#lags.reduce((sum, { lag, always }) => sum + (always || isHostile ? lag(from, to, bytes) : 0), 0);
  }

  #schedule(from: number, to: number, bytes: Uint8Array, arrivesMs: number, overtakes: boolean): void {
    const { counters, clock } = this.#world;
    const link = this.#link(from, to);
    const session = this.#sessions.get(this.#pair(from, to));
    const lastMs = this.#lastArrivalMs.get(link) ?? 0;
    if (overtakes && arrivesMs < lastMs) counters.reordered += 1;
    const atMs = overtakes ? arrivesMs : Math.max(arrivesMs, lastMs);
    this.#lastArrivalMs.set(link, Math.max(lastMs, atMs));
    const arrive = (): void => this.#arrive(from, to, bytes, session);
    const line = this.#lines.get(to);
    clock.at(atMs, line ? () => line.carry(from, bytes.length, arrive) : arrive);
  }

  #arrive(from: number, to: number, bytes: Uint8Array, session: number | undefined): void {
    const seat = this.#seats[to];
    if (!seat || session === undefined || this.#sessions.get(this.#pair(from, to)) !== session) return;
    seat.counters.bytesIn += bytes.length;
    seat.life.do(() => seat.handlers.onMessage(seat.numbers.get(from)!, bytes, 'consensus'));
  }

  #transport(index: number, seat: Seat): Transport {
    const sendTo = (other: number, bytes: Uint8Array): 'ok' | 'gone' => {
      checkSize(bytes, PEER_MESSAGE_BYTES_MAX);
      if (seat.life.ended || !this.#sessions.has(this.#pair(index, other))) return 'gone';
      seat.counters.bytesOut += bytes.length;
      const sent = this.tamper(index, bytes);
      if (sent !== null) this.#transmit(index, other, sent);
      return 'ok';
    };
    const met = (): number[] => this.#others(index).filter((other) => this.#sessions.has(this.#pair(index, other)));
    return {
      address: `v${index}`,
      clientAddress: `v${index}`,
      connect: () => undefined,
      connectAddress: () => undefined,
      send: (peer, bytes) => sendTo(seat.byNumber.get(peer) ?? index, bytes),
      broadcast: (bytes: Uint8Array, _kind?: MessageKind) => {
        let sent = 0;
        for (const other of met()) if (sendTo(other, bytes) === 'ok') sent += 1;
        return sent;
      },
      sendClient: () => 'gone',
      closeClient: () => undefined,
      setCommittee: async (committee) => this.#setCommittee(index, seat, committee),
      get peers() {
        return met().map((other) => seat.numbers.get(other)!);
      },
      endpointOf: () => undefined,
      stats: () => seat.counters.snapshot(),
      close: async () => this.detach(index, true),
    };
  }

  #open(a: number, b: number): void {
    const [seatA, seatB] = [this.#seats[a], this.#seats[b]];
    const pair = this.#pair(a, b);
    if (!seatA?.known.has(b) || !seatB?.known.has(a) || this.#isCut(a, b)) return;
    this.#world.clock.after(this.#world.streams.network.between(...HANDSHAKE_MS), () => {
      const areSame = this.#seats[a] === seatA && this.#seats[b] === seatB;
      const isMutual = seatA.known.has(b) && seatB.known.has(a);
      if (!areSame || !isMutual || this.#sessions.has(pair) || this.#isCut(a, b)) return;
      this.#opened += 1;
      this.#sessions.set(pair, this.#opened);
      this.#tellUp(a, b, seatA);
      this.#tellUp(b, a, seatB);
    });
  }

  /** Reports a new session to one side. If that side has not noticed the end of the earlier session, the end is reported first. */
  #tellUp(own: number, other: number, { life, handlers, numbers }: Seat): void {
    const number = numbers.get(other)!;
    const link = this.#link(own, other);
    const isDoubted = this.#believed.has(link);
    this.#believed.set(link, this.#opened);
    this.#lastArrivalMs.delete(link);
    life.do(() => {
      if (isDoubted) handlers.onPeerDown(number);
      handlers.onPeerUp(number, true);
    });
  }

  /** Closes a session. Both sides notice it a little later, if their processes run. */
  #close(a: number, b: number): void {
    if (!this.#sessions.delete(this.#pair(a, b))) return;
    for (const [own, other] of [
      [a, b],
      [b, a],
    ] as const) {
      const link = this.#link(own, other);
      const session = this.#believed.get(link);
      if (session === undefined) continue;
      this.#world.clock.after(this.#world.streams.network.between(...NOTICE_MS), () => {
        const seat = this.#seats[own];
        if (!seat || this.#believed.get(link) !== session) return;
        this.#believed.delete(link);
        seat.life.do(() => seat.handlers.onPeerDown(seat.numbers.get(other)!));
      });
    }
  }

  #others(index: number): number[] {
    return this.#seats.map((_, other) => other).filter((other) => other !== index);
  }

  *#pairs(): Generator<readonly [number, number]> {
    for (let a = 0; a < this.#seats.length; a++) for (let b = a + 1; b < this.#seats.length; b++) yield [a, b];
  }

  #link(from: number, to: number): number {
    return from * this.#seats.length + to;
  }

  #pair(a: number, b: number): number {
    return Math.min(a, b) * this.#seats.length + Math.max(a, b);
  }

  #isCut(a: number, b: number): boolean {
    return this.#apart.has(a) !== this.#apart.has(b);
  }
}
