/**
 * Tells the records that must wait for their place in the agreed order. A **limit** is a window that a rule, check or module may read, and that counts the
 * records of all members.
 *
 * Validators see simultaneous records in different orders. If each rejected only the one that it saw last, all could get a quorum. So only a
 * record that is alone in the groups of its limits is judged at once. Any other waits until its block is committed, and does not count until
 * then. At each commit, its records enter the flight in their order, and those that have waited get their values.
 *
 * Take the last two approved records of a group. One honest validator has approved both. If the one that it judged second had waited, it
 * counted the other one and all earlier ones. If it was alone, the other one had been counted already, and so had all earlier ones.
 *
 * An approving ruling stands for the record of its case, and always waits. So the argument covers the records that people approve too.
 *
 * Two shortcuts are unsafe. One author's records are company too, because several members can carry the same ids in different orders. A group
 * that is far from its limit must wait too, because an unseen large record can be ordered before the small ones.
 */
import { BoundedMap } from '../../common/bounded-map.ts';
import type { Occasion } from '../../node/drive/counting-queue.ts';
import { guardedIn, type PolicyReaders } from '../../records/kind-readers.ts';
import type { Counter } from '../../records/windows/counter.ts';
import type { InFlight } from './in-flight.ts';
import { END } from './in-flight-groups.ts';

const MAX_WAITING_GROUPS = 20_000;

export class Crowds {
  /** The groups of waiting records. These are company too, or a later record would overtake them and count against them. */
  readonly #waiting = new BoundedMap<string, true>(MAX_WAITING_GROUPS);
  readonly #counter: Counter;
  readonly #inFlight: InFlight;
  readonly #read = new WeakMap<PolicyReaders, readonly number[]>();

  constructor(counter: Counter, inFlight: InFlight) {
    this.#counter = counter;
    this.#inFlight = inFlight;
  }

  /** The places of the series that count records, and that a rule, check or module of this policy may read. */
  readIn(policy: PolicyReaders): readonly number[] {
    const known = this.#read.get(policy);
    if (known !== undefined) return known;
    const { set, places } = this.#counter;
    const guarded = guardedIn(policy, set);
    const read = new Set(
      places.flatMap(({ window, series }) => (guarded.includes(set.windows[window]!.name) ? series : [])),
    );
    const counting = [...read].filter((place) => this.#counter.takes(place, true));
    this.#read.set(policy, counting);
    return counting;
  }

  /** The places of the series that are limits by this policy. */
  limitsIn(policy: PolicyReaders): readonly number[] {
    const { series } = this.#counter;
    return this.readIn(policy).filter((place) => !series[place]!.isOwn && series[place]!.only !== 'rejected');
  }

  /** Notes the standing of a record that the windows have just seen. Returns true if it must wait. `wasKnown`: it was in flight before. */
  settle(id: Uint8Array, wasKnown: boolean, occasion: Occasion, limits: readonly number[]): boolean {
    const inFlight = this.#inFlight;
    const { standings } = inFlight;
    const slot = inFlight.withId(id);
    // Another id stands for the record, or no window counts it.
    if (slot === END) return wasKnown && occasion === 'early';
    if (occasion === 'commit' && this.#waiting.size > 0)
      for (const group of this.#groupsOf(slot, limits)) this.#waiting.delete(group);
    // A further try always waits. Otherwise two rivals could again each be the first at half of the members.
    const isAlone =
      !wasKnown &&
      inFlight.isFirstAt(slot) &&
      inFlight.groups.isOldest(slot, limits) &&
      !(this.#waiting.size > 0 && this.#isAwaited(slot, limits));
    if (occasion === 'hold' && !wasKnown) standings[slot] = isAlone ? 'held alone' : 'held';
    if (occasion === 'commit') standings[slot] = 'settled';
    if (occasion === 'commit') inFlight.isNewAtCommit[slot] = !wasKnown;
    if (occasion !== 'early') return false;
    if (isAlone || standings[slot] === 'held alone') standings[slot] = 'settled';
    if (standings[slot] === 'settled') return false;
    // Until its commit, it must not count for records that may be ordered before it.
    if (wasKnown) return true;
    for (const group of this.#groupsOf(slot, limits)) this.#waiting.set(group, true);
    inFlight.delete(slot);
    return true;
  }

  #isAwaited(slot: number, limits: readonly number[]): boolean {
    return this.#groupsOf(slot, limits).some((group) => this.#waiting.has(group));
  }

  #groupsOf(slot: number, limits: readonly number[]): string[] {
    const { rows } = this.#inFlight;
    return limits.map((place) => rows.nameAt(slot, rows.places[place]!.group)).filter((name) => name !== undefined);
  }
}
