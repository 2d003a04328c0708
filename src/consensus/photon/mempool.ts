import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { MAX_BODY_BYTES } from '../../protocol/constants.ts';
import { IdPlaces } from '../../protocol/id-places.ts';
import type { ProposalId } from '../../protocol/types.ts';
import {
  LARGE_RECORD_BYTES_PER_BLOCK,
  MAX_EMISSION_RETRIES,
  MAX_MEMPOOL_BYTES,
  MAX_MEMPOOL_PROPOSALS,
  OWN_PROPOSALS,
  URGENT_AFTER_MS,
} from '../limits.ts';
import { ClientTurns } from './client-turns.ts';
import { type Lane, Lanes, laneOf, type UnvotedBlock } from './lanes.ts';

/** Offset of a proposal inside the encoded payload. */
const OFFSET_BYTES = 4;

/** Proposals for an own block: number i is at `positions[i]` of `payloads[i]`. */
export interface Taken {
  readonly payloads: Payload[];
  readonly positions: number[];
  /** The confidences of this node's models in those that they have judged, 0 … 10000. */
  readonly confidences: number[];
}

/**
 * The proposals that this node has accepted from its clients. Waiting ones are limited by number and bytes, and enter own blocks in turns
 * of their clients, as fast as their lanes allow. Emitted ones are kept until they are decided, because they may have to be emitted again.
 */
export class Mempool {
  readonly lanes = new Lanes();
  readonly #places: IdPlaces;
  /** The properties of each proposal, by place: where it stands, its client, and its confidence, which is −1 until the models have judged it. */
  readonly #payloads: (Payload | undefined)[] = [];
  readonly #positions: number[] = [];
  readonly #clients: number[] = [];
  readonly #confidences: number[] = [];
  /** The number of commits that held a proposal without opening it, for each place. */
  readonly #retries: number[] = [];
  /** The time at which each place was taken. */
  readonly #sinceMs: number[] = [];
  /** The lane of each place, and this node's block that carries it. */
  readonly #lanes: Lane[] = [];
  readonly #blocks: (UnvotedBlock | undefined)[] = [];
  readonly #waiting = new ClientTurns<Lane>();
  readonly #emitted = new Set<number>();
  #bytes = 0;
  /** The bytes of large records that were sent ahead of their pace. Each own block pays off a part. */
  #largeDebt = 0;
  /** No proposal expires before this time. */
  #firstExpiryMs = Number.POSITIVE_INFINITY;

  /** `seed`: see {@link IdPlaces}. */
  constructor(seed: Uint8Array) {
    this.#places = new IdPlaces(seed);
  }

  /** Number of waiting proposals. */
  get size(): number {
    return this.#waiting.size;
  }

  /** True when a waiting proposal may go into the next own block. */
  get hasNext(): boolean {
    return this.#waiting.size > 0 && this.lanes.hasNext;
  }

  /** Adds proposal i of a payload, unless it is here already; false when the mempool is full. */
  add(payload: Payload, i: number, client = 0): boolean {
    if (this.#places.find(payload.ids, i * DIGEST_BYTES) >= 0) return true;
    const bytes = this.#bytes + payload.sizeOf(i);
    if (this.#waiting.size >= MAX_MEMPOOL_PROPOSALS || bytes > MAX_MEMPOOL_BYTES) return false;
    this.#enter(this.#hold(payload, i, client));
    return true;
  }

  /** The models have judged a payload: `confidences[i]`, 0 … 10000, belongs to proposal i. */
  judged(payload: Payload, confidences: ArrayLike<number>): void {
    for (let i = 0; i < payload.count; i++) {
      const place = this.#places.find(payload.ids, i * DIGEST_BYTES);
      if (place >= 0) this.#confidences[place] = confidences[i]!;
    }
  }

  /**
   * Takes the proposals for this node's block of `round`, of at most `maxBytes` when they are encoded. Large records come on top, within the
   * limits of `large`. All are kept as emitted until {@link settle}.
   */
  take(maxBytes: number, round: number, large = { bodyBytes: MAX_BODY_BYTES, payloadBytes: maxBytes }): Taken {
    this.#largeDebt = Math.max(0, this.#largeDebt - LARGE_RECORD_BYTES_PER_BLOCK);
    const taken: Taken = { payloads: [], positions: [], confidences: [] };
    const rooms = this.lanes.choose();
    if (rooms.size === 0) return taken;
    const counts = new Map<Lane, number>();
    const places: number[] = [];
    let bytes = OFFSET_BYTES;
    let room = maxBytes;
    // A large record that must wait holds up only its own client's records of the same kind.
    const hasRoom = (lane: Lane, place: number): boolean => {
      if ((counts.get(lane) ?? 0) >= (rooms.get(lane) ?? 0)) return false;
      if (this.#bodyAt(place) <= MAX_BODY_BYTES) return true;
      const fits = bytes + OFFSET_BYTES + this.#sizeAt(place) <= large.payloadBytes;
      return fits && this.#bodyAt(place) <= large.bodyBytes && this.#largeDebt < LARGE_RECORD_BYTES_PER_BLOCK;
    };
    for (const place of this.#inOrder(hasRoom)) {
      const size = OFFSET_BYTES + this.#sizeAt(place);
      const extra = this.#bodyAt(place) > MAX_BODY_BYTES ? size : 0;
      bytes += size;
      room = Math.min(room + extra, large.payloadBytes);
      if (places.length === OWN_PROPOSALS || bytes > room) break;
      this.#largeDebt += extra;
      const lane = this.#lanes[place]!;
      counts.set(lane, (counts.get(lane) ?? 0) + 1);
      places.push(place);
      taken.payloads.push(this.#payloads[place]!);
      taken.positions.push(this.#positions[place]!);
      if (this.#confidences[place]! >= 0) taken.confidences.push(this.#confidences[place]!);
      this.#emit(place);
    }
    const block = places.length === 0 ? undefined : this.lanes.sent(round, counts);
    for (const place of places) this.#blocks[place] = block;
    return taken;
  }

  /** The waiting places of the lanes that have room: urgent records, and then all others. The caller emits each before it takes the next. */
  *#inOrder(hasRoom: (lane: Lane, place: number) => boolean): Generator<number> {
    const urgentMs = this.lanes.conditions.nowMs - URGENT_AFTER_MS;
    yield* this.#waiting.inTurns(
      (lane, place) => lane.isRecords && this.#sinceMs[place]! <= urgentMs && hasRoom(lane, place),
    );
    yield* this.#waiting.inTurns(hasRoom);
  }

  /** An own block will never be committed, so its proposals wait to be emitted again. This may exceed the limits of the mempool. */
  giveBack(payload: Payload): void {
    for (let i = 0; i < payload.count; i++) this.#wait(this.#places.find(payload.ids, i * DIGEST_BYTES));
  }

  /** A commit has this proposal and did not open it. The commit's time may have been too old, so the proposal waits for another block. */
  retry(id: Uint8Array): void {
    const place = this.#places.find(id, 0);
    if (!this.#emitted.has(place)) return;
    // No votes will come for it, so it must not fill its lane's window until it expires.
    if (this.#retries[place]! >= MAX_EMISSION_RETRIES) return this.#leaveBlock(place, false);
    this.#retries[place]! += 1;
    this.#wait(place);
  }

  /** The epoch is over, so all emitted and undecided proposals wait to be emitted again. */
  giveBackAll(): void {
    for (const place of this.#emitted) this.#wait(place);
    this.lanes.newEpoch();
  }

  /** Records that a block carries proposal i already. One whose body was deleted is left out, because it cannot be emitted again. */
  markEmitted(payload: Payload, i: number, client = 0): void {
    if (payload.at(i).proposal.deletedBytes !== undefined) return;
    const place = this.#places.find(payload.ids, i * DIGEST_BYTES);
    if (place >= 0) this.#emit(place);
    else this.#emitted.add(this.#hold(payload, i, client));
  }

  /**
   * A commit of time `timeMs` decided proposals, not all of them from clients of this node. If a proposal itself has expired, that says
   * nothing about the models. Otherwise a client could close the window for all others with proposals that expire at once.
   */
  decided(decisions: DecisionList, timeMs: number): void {
    for (let i = 0; i < decisions.length; i++) {
      const place = this.#places.remove(decisions.leaves, decisions.idAt(i));
      if (place < 0) continue;
      this.#settle(place, this.#emitted.has(place) && timeMs <= this.#expiryAt(place));
    }
  }

  /** Removes a proposal that is decided or expired. */
  settle(id: Uint8Array): void {
    const place = this.#places.remove(id);
    if (place >= 0) this.#settle(place, false);
  }

  #settle(place: number, isMeasured: boolean): void {
    if (!this.#emitted.delete(place)) this.#leave(place);
    this.#leaveBlock(place, isMeasured);
    this.#lanes[place]!.held -= 1;
    this.#payloads[place] = undefined;
  }

  /**
   * The earliest expiry of an emitted proposal; Infinity if there is none. This looks at all of them, so call it only while the network is
   * idle.
   */
  get nextExpiryMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const place of this.#emitted) next = Math.min(next, this.#expiryAt(place));
    return next;
  }

  /**
   * Removes the proposals that have expired and are not open, and returns their ids in the order of expiry. `waitingMs` is the time that
   * counts for waiting proposals, `emittedMs` the time that counts for emitted ones.
   */
  lapse(waitingMs: number, emittedMs: number, isOpen: (id: Uint8Array) => boolean): ProposalId[] {
    const lapsed: { id: ProposalId; expiryMs: number }[] = [];
    // Thousands of proposals may be here, and this is called all the time.
    if (Math.max(waitingMs, emittedMs) <= this.#firstExpiryMs) return [];
    this.#firstExpiryMs = Number.POSITIVE_INFINITY;
    for (const [places, timeMs] of [
      [this.#waiting.inTurns(), waitingMs],
      [this.#emitted, emittedMs],
    ] as const) {
      for (const place of places) {
        const id = this.#payloads[place]!.idOf(this.#positions[place]!);
        if (timeMs > this.#expiryAt(place) && !isOpen(id)) {
          lapsed.push({ id, expiryMs: this.#expiryAt(place) });
          this.settle(id);
        } else this.#firstExpiryMs = Math.min(this.#firstExpiryMs, this.#expiryAt(place));
      }
    }
    return lapsed.sort((a, b) => a.expiryMs - b.expiryMs).map(({ id }) => id);
  }

  #hold(payload: Payload, i: number, client: number): number {
    const place = this.#places.add(payload.ids, i * DIGEST_BYTES);
    this.#payloads[place] = payload;
    this.#positions[place] = i;
    this.#clients[place] = client;
    this.#confidences[place] = -1;
    this.#retries[place] = 0;
    this.#sinceMs[place] = this.lanes.conditions.nowMs;
    const lane = this.lanes.named(laneOf(payload, i));
    this.#lanes[place] = lane;
    lane.held += 1;
    this.#firstExpiryMs = Math.min(this.#firstExpiryMs, payload.expiryOf(i));
    return place;
  }

  /** A waiting proposal is in a block now. */
  #emit(place: number): void {
    if (this.#leave(place)) this.#emitted.add(place);
  }

  /** A proposal that was in a block waits again. */
  #wait(place: number): void {
    if (!this.#emitted.delete(place)) return;
    this.#leaveBlock(place, false);
    this.#enter(place);
  }

  #enter(place: number): void {
    const lane = this.#lanes[place]!;
    this.#waiting.add(place, this.#clients[place]!, lane);
    lane.waiting += 1;
    this.#bytes += this.#sizeAt(place);
  }

  #leaveBlock(place: number, isMeasured: boolean): void {
    const block = this.#blocks[place];
    this.#blocks[place] = undefined;
    if (block !== undefined) this.lanes.left(block, isMeasured);
  }

  /** A proposal no longer waits; false if it did not. */
  #leave(place: number): boolean {
    const lane = this.#lanes[place]!;
    if (!this.#waiting.delete(place, this.#clients[place]!, lane)) return false;
    lane.waiting -= 1;
    this.#bytes -= this.#sizeAt(place);
    return true;
  }

  #sizeAt(place: number): number {
    return this.#payloads[place]!.sizeOf(this.#positions[place]!);
  }

  #bodyAt(place: number): number {
    return this.#payloads[place]!.bodyBytes(this.#positions[place]!);
  }

  #expiryAt(place: number): number {
    return this.#payloads[place]!.expiryOf(this.#positions[place]!);
  }
}
