import { randomBytes } from 'node:crypto';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import { IdPlaces } from '../../protocol/id-places.ts';
import type { ProposalId } from '../../protocol/types.ts';

/** Gets notifications of decisions. The calls come in the order of commits, and `decided` of a commit always comes before its `certified`. */
export interface Follower {
  /** Commit `index` decided these proposals and was executed. Index 0: the proposals expired, and no commit contains them. */
  decided(index: number, decisions: DecisionList): void;
  /** Every commit up to `index` is final. Called only if the follower knows a decision that was not final before. */
  certified(index: number): void;
}

interface Followed {
  readonly id: ProposalId;
  readonly followers: Set<Follower>;
}

/**
 * Remembers which follower waits for which proposals. A proposal is followed until it is decided, a follower until its last decision is
 * certified.
 */
export class Followers {
  /** The places of followed proposals in {@link #waiting}. */
  readonly #places = new IdPlaces(randomBytes(16));
  readonly #waiting: (Followed | undefined)[] = [];
  /** The places of the proposals that a follower waits for. */
  readonly #following = new Map<Follower, Set<number>>();
  /** The newest commit of which a follower knows a decision, and which is not certified yet. */
  readonly #uncertified = new Map<Follower, number>();

  /** How many pending proposals `follower` waits for. */
  count(follower: Follower): number {
    return this.#following.get(follower)?.size ?? 0;
  }

  /** The proposals that somebody waits for. */
  get ids(): ProposalId[] {
    return this.#waiting.flatMap((followed) => (followed ? [followed.id] : []));
  }

  follow(id: ProposalId, follower: Follower): void {
    let place = this.#places.find(id);
    if (place < 0) {
      place = this.#places.add(id);
      this.#waiting[place] = { id, followers: new Set() };
    }
    this.#waiting[place]!.followers.add(follower);
    const following = this.#following.get(follower);
    if (following === undefined) this.#following.set(follower, new Set([place]));
    else following.add(place);
  }

  /** Forgets a follower that is gone. */
  drop(follower: Follower): void {
    for (const place of this.#following.get(follower) ?? []) {
      const { id, followers } = this.#waiting[place]!;
      // Thousands may wait for one proposal, and all of them may leave at once.
      followers.delete(follower);
      if (followers.size === 0) this.#waiting[this.#places.remove(id)] = undefined;
    }
    this.#following.delete(follower);
    this.#uncertified.delete(follower);
  }

  /** Removes the followed proposals among `decisions` from the lists. Returns the notifications, to be sent when the commit is durable. */
  take(index: number, decisions: DecisionList): Notice[] {
    if (this.#places.size === 0) return [];
    const notices = new Map<Follower, number[]>();
    for (let i = 0; i < decisions.length; i++) {
      const place = this.#places.remove(decisions.leaves, decisions.idAt(i));
      if (place < 0) continue;
      for (const follower of this.#waiting[place]!.followers) {
        const mine = notices.get(follower);
        if (mine === undefined) notices.set(follower, [i]);
        else mine.push(i);
        const following = this.#following.get(follower);
        if (following?.delete(place) && following.size === 0) this.#following.delete(follower);
      }
      this.#waiting[place] = undefined;
    }
    if (index > 0) for (const follower of notices.keys()) this.#uncertified.set(follower, index);
    return Array.from(notices, ([follower, mine]) => ({ follower, decisions: decisions.pick(mine) }));
  }

  /** Notifies `follower` of the certificate of a decision that it learnt in another way. */
  awaitCertificate(index: number, follower: Follower): void {
    this.#uncertified.set(follower, Math.max(index, this.#uncertified.get(follower) ?? 0));
  }

  /** The followers to notify that all commits up to `index` are final. */
  takeCertified(index: number): Follower[] {
    const followers = [...this.#uncertified.keys()];
    for (const [follower, decided] of this.#uncertified) if (decided <= index) this.#uncertified.delete(follower);
    return followers;
  }
}

/** The notification of one follower about one commit. */
export interface Notice {
  readonly follower: Follower;
  readonly decisions: DecisionList;
}
