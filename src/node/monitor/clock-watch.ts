/**
 * Compares the system clock with the clocks of the other validators. With a wrong clock, a node would blame its clients for their expiries,
 * or give proposals an expiry that the network does not accept.
 *
 * Each block has its author's time. That time was read before the block arrived here, and after the blocks that it links were made. So
 * these two bounds hold however long a block was on its way.
 *
 * If the clocks of half of the signing stake are behind, commit time may stand still. The other validators are then not ready either
 * (`CLOCK_SKEW`).
 */

import { BoundedMap } from '../../common/bounded-map.ts';
import { equalBytes } from '../../common/bytes.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { AcceptedBlock, AuthorIndex } from '../../protocol/types.ts';
import type { Clock } from '../clock.ts';
import type { Log } from '../log.ts';
import { MAX_SKEW_MS } from '../time/timekeeper.ts';

/** A larger step of the system clock starts a new comparison. Milliseconds. */
const STEP_MS = 5_000;
/** The time that a comparison gets, and the least time between two comparisons while the clock is wrong. Milliseconds. */
const COMPARE_MS = 1_000;
const COMPARE_AGAIN_MS = 10_000;
/** Own blocks whose times are remembered. */
const MAX_OWN_BLOCKS = 64;

/** The least and the most by which a validator's clock is ahead of this node's monotonic clock. Milliseconds. */
interface Bounds {
  readonly leastMs: number;
  readonly mostMs: number;
  /** The monotonic time of the newest own block that the validator has linked. */
  readonly aliveMs: number;
}

export interface ClockWatchParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly consensus: { readonly committee: Committee; readonly self: AuthorIndex | null };
  /** The members that say that their blocks follow commit time. Such blocks say nothing about clocks. */
  readonly followers: () => readonly AuthorIndex[];
  /** Starts a few rounds, because an idle network sends no blocks. */
  readonly makeRounds: () => void;
}

export class ClockWatch {
  readonly #parts: ClockWatchParts;
  readonly #bounds = new Map<AuthorIndex, Bounds>();
  /** The members that the indexes of the bounds refer to. */
  #members: Committee['validators'];
  /** The monotonic time at which this node made its block, for each round. */
  #madeMs = new BoundedMap<number, number>(MAX_OWN_BLOCKS);
  /** The system clock's offset at the last comparison, and the time of that comparison. */
  #offsetMs: number;
  #comparedMs = Number.NEGATIVE_INFINITY;
  #comparison: Promise<void> | undefined;
  #wasWrong = false;
  /** The time until which {@link recheck} needs no new blocks, and the last wait for such blocks. */
  #freshUntilMs = Number.NEGATIVE_INFINITY;
  #rechecked: Promise<void> | undefined;

  constructor(parts: ClockWatchParts) {
    this.#parts = parts;
    this.#members = parts.consensus.committee.validators;
    this.#offsetMs = this.#offsetNow();
  }

  /** Resolves when the comparison in progress is over; undefined if there is none. */
  get comparison(): Promise<void> | undefined {
    return this.#comparison;
  }

  record(event: ConsensusEvent): void {
    if (event.type === 'accepted') this.#accepted(event.block);
    if (event.type === 'certified') {
      this.#freshUntilMs = this.#parts.clock.now() + COMPARE_AGAIN_MS;
      this.look();
    }
    if (event.type === 'epoch') this.#reseat(event.committee.validators);
  }

  /** The bounds follow their members into a new epoch. Otherwise a wrong clock would count as right until the next blocks. */
  #reseat(members: Committee['validators']): void {
    const known = Array.from(this.#bounds, ([author, bounds]) => ({ key: this.#members[author]?.publicKey, bounds }));
    this.forget();
    this.#members = members;
    for (const { key, bounds } of known) {
      const member = key && members.find(({ publicKey }) => equalBytes(publicKey, key));
      if (member) this.#bounds.set(member.index, bounds);
    }
  }

  /** The stake of the other validators whose {@link offsets} meet a condition. */
  stakeWith(isMet: (offsetMs: number, author: AuthorIndex) => boolean): number {
    const { stakes } = this.#parts.consensus.committee;
    let stake = 0;
    for (const [author, offsetMs] of this.offsets()) if (isMet(offsetMs, author)) stake += stakes[author] ?? 0;
    return stake;
  }

  /** A monotonic time at which a validator still ran. The arrival of its block is no such time: a block can come long after a stop. */
  aliveMsOf(author: AuthorIndex): number {
    return this.#bounds.get(author)?.aliveMs ?? Number.NEGATIVE_INFINITY;
  }

  forget(): void {
    this.#bounds.clear();
    this.#madeMs = new BoundedMap(MAX_OWN_BLOCKS);
  }

  /**
   * Returns true if the system clock is wrong. Compares again after a step of the clock, and from time to time while it is wrong: the
   * bounds are out of date after the machine was suspended, and after the others have corrected their clocks.
   */
  look(): boolean {
    for (const author of this.#parts.followers()) this.#bounds.delete(author);
    const offsetMs = this.#offsetNow();
    const side = this.#wrongSide(offsetMs);
    const isDue = side !== null && this.#parts.clock.now() >= this.#comparedMs + COMPARE_AGAIN_MS;
    if (this.#comparison === undefined) {
      if (isDue || Math.abs(offsetMs - this.#offsetMs) > STEP_MS) this.#compare(offsetMs);
      else this.#report(side);
    }
    return side !== null;
  }

  /**
   * As {@link look}, before a client is blamed for an expiry. In an idle network it first waits for new blocks: the clock may have been wrong
   * since the start, or may have drifted. Other clients do not wait, so expired proposals cannot slow them down.
   */
  async recheck(): Promise<boolean> {
    const { clock, consensus, makeRounds } = this.#parts;
    if (consensus.committee.size > 1 && clock.now() >= this.#freshUntilMs) {
      this.#freshUntilMs = clock.now() + COMPARE_AGAIN_MS;
      this.#rechecked = new Promise((resolve) => clock.after(COMPARE_MS, resolve));
      makeRounds();
    }
    await this.#rechecked;
    return this.look();
  }

  /** The least milliseconds by which each validator's clock is ahead of the system clock; negative if it is behind. */
  offsets(): Map<AuthorIndex, number> {
    const offsetMs = this.#offsetNow();
    const nearest = ({ leastMs, mostMs }: Bounds): number =>
      Math.max(leastMs - offsetMs, Math.min(0, mostMs - offsetMs));
    return new Map(Array.from(this.#bounds, ([author, bounds]) => [author, nearest(bounds)]));
  }

  #offsetNow(): number {
    const { clock } = this.#parts;
    return clock.systemMs() - clock.now();
  }

  #accepted({ ref, header }: AcceptedBlock): void {
    const { clock, consensus } = this.#parts;
    if (ref.author === consensus.self) return this.#madeMs.set(ref.round, header.timestampMs - this.#offsetNow());
    const linked = header.parents.find(({ author }) => author === consensus.self);
    const madeMs = linked && this.#madeMs.get(linked.round);
    const knownMs = this.#bounds.get(ref.author)?.mostMs ?? Number.POSITIVE_INFINITY;
    const mostMs = madeMs === undefined ? knownMs : header.timestampMs - madeMs;
    const aliveMs = madeMs ?? this.aliveMsOf(ref.author);
    this.#bounds.set(ref.author, { leastMs: header.timestampMs - clock.now(), mostMs, aliveMs });
  }

  /** The clock is wrong if more than f of the stake says so, and more than agrees with it. So liars alone cannot make a node refuse. */
  #wrongSide(offsetMs: number): 'ahead of' | 'behind' | null {
    const { committee, self } = this.#parts.consensus;
    let [earlier, later, same] = [0, 0, self === null ? 0 : committee.stakes[self]!];
    for (const [author, { leastMs, mostMs }] of this.#bounds) {
      const stake = committee.stakes[author] ?? 0;
      if (leastMs > offsetMs + MAX_SKEW_MS) later += stake;
      else if (mostMs < offsetMs - MAX_SKEW_MS) earlier += stake;
      else same += stake;
    }
    if (Math.max(earlier, later) < Math.max(committee.validity, same + 1)) return null;
    return earlier > later ? 'ahead of' : 'behind';
  }

  #compare(offsetMs: number): void {
    const { clock, makeRounds } = this.#parts;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#offsetMs = offsetMs;
    this.#comparedMs = clock.now();
    this.#comparison = promise;
    clock.after(COMPARE_MS, () => {
      this.#comparison = undefined;
      this.look();
      resolve();
    });
    makeRounds();
  }

  #report(side: string | null): void {
    if ((side !== null) === this.#wasWrong) return;
    this.#wasWrong = side !== null;
    const { log } = this.#parts;
    // Logged as a warning too, so that everybody who saw the problem also sees its end.
    if (side === null) return log({ level: 'warn', code: 'CLOCK_RIGHT', message: 'The clocks agree again.' });
    const message = `The clock of this machine is more than ${MAX_SKEW_MS / 1000} s ${side} the other validators, so this node takes no proposals. Compare it with an independent clock. If it is wrong, set it right, which needs no restart. If it is right, leave it and tell the other operators.`;
    log({ level: 'warn', code: 'CLOCK_SKEW', message });
  }
}
