import { type DecidedProposal, type DecisionAnswer, NO_COMMIT } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { MAX_MEMPOOL_PROPOSALS } from '../../consensus/limits.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import { decodeDecisionLeaf } from '../../protocol/blocks/commit.ts';
import { DecisionList } from '../../protocol/blocks/decisions.ts';
import type { ProposalId } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import { type Follower, Followers } from './followers.ts';

/** As many as a mempool holds. */
const MAX_REMEMBERED_LAPSED = MAX_MEMPOOL_PROPOSALS;

type DecisionStore = Pick<Store, 'decision' | 'sync' | 'owners'>;

/**
 * The decisions on proposals. Followers are notified of them, and later queries are answered from the store. Nobody is notified of a
 * decision before it is durable here. Certificates are announced at once, because a quorum has the signatures that they consist of.
 */
export class Decisions {
  readonly #store: DecisionStore;
  readonly #followers = new Followers();
  readonly #onFailed: (error: unknown) => void;
  #certifiedIndex: number;
  /** Proposals that expired before a commit decided on them. The store has only those of clients. */
  readonly #lapsed = new BoundedMap<string, true>(MAX_REMEMBERED_LAPSED);
  /** Notifications are sent one after the other, in the order of commits. */
  #telling: Promise<void> = Promise.resolve();

  /** `certifiedIndex`: commit of the newest certificate. `onFailed`: called when the store cannot be written any more. */
  constructor(store: DecisionStore, certifiedIndex: number, onFailed: (error: unknown) => void) {
    this.#store = store;
    this.#certifiedIndex = certifiedIndex;
    this.#onFailed = onFailed;
  }

  /** Call it when a commit was executed and handed to the store. */
  executed(index: number, decisions: DecisionList): void {
    this.#tell(index, decisions);
  }

  /** Call it when a proposal expired before voting on it began. No commit contains it. */
  lapsed(id: ProposalId): void {
    this.#lapsed.set(digestKey(id), true);
    this.#tell(NO_COMMIT, DecisionList.of([expired(id)]));
  }

  /** Call it when the archive has fetched decisions that this node never executed. Notifies those who wait for one of them. */
  recall(): void {
    for (const id of this.#followers.ids) {
      const entry = this.#store.decision(id);
      const decided = entry && decodeDecisionLeaf(entry.leaf);
      if (decided) this.#tell(entry.commitIndex, DecisionList.of([decided], [decided.receipt]));
    }
    this.certified(this.#certifiedIndex);
  }

  /** Call it when commit `index` was certified. */
  certified(index: number): void {
    this.#certifiedIndex = Math.max(this.#certifiedIndex, index);
    const followers = this.#followers.takeCertified(index);
    if (followers.length === 0) return;
    this.#telling = this.#telling.then(() => {
      for (const follower of followers) follower.certified(index);
    });
  }

  /** The decision on a proposal. Undefined if this node knows none. */
  find(id: Uint8Array): Extract<DecisionAnswer, { readonly index: number }> | undefined {
    const entry = this.#store.decision(id);
    if (entry === undefined) {
      const lapsed = this.#lapsed.get(digestKey(id)) ?? this.#store.owners.lapsed.get(id);
      return lapsed && { state: 'decided', index: NO_COMMIT, decided: expired(id as ProposalId) };
    }
    const state = entry.commitIndex <= this.#certifiedIndex ? 'certified' : 'decided';
    return { state, index: entry.commitIndex, decided: decodeDecisionLeaf(entry.leaf) };
  }

  /** Notifies `follower` of the decision on `id`, which must still be open. */
  await(id: ProposalId, follower: Follower): void {
    this.#followers.follow(id, follower);
  }

  /** Notifies `follower` of the decision on `id`, at once if it exists already. */
  follow(id: ProposalId, follower: Follower): void {
    const found = this.find(id);
    if (found === undefined) return this.await(id, follower);
    const { index, decided, state } = found;
    if (state === 'decided') this.followCertificate(index, follower);
    this.#whenDurable(() => {
      follower.decided(index, DecisionList.of([decided], [decided.receipt]));
      if (state === 'certified') follower.certified(index);
    });
  }

  /** Notifies `follower` when commit `index` is certified. The follower knows a decision of this commit already. */
  followCertificate(index: number, follower: Follower): void {
    if (index !== NO_COMMIT) this.#followers.awaitCertificate(index, follower);
  }

  /** How many pending proposals `follower` waits for. */
  followed(follower: Follower): number {
    return this.#followers.count(follower);
  }

  drop(follower: Follower): void {
    this.#followers.drop(follower);
  }

  /** Resolves when all notifications so far were sent. */
  async flush(): Promise<void> {
    await this.#telling;
  }

  #tell(index: number, decisions: DecisionList): void {
    const notices = this.#followers.take(index, decisions);
    if (notices.length === 0) return;
    this.#whenDurable(() => {
      for (const { follower, decisions: mine } of notices) follower.decided(index, mine);
    });
  }

  #whenDurable(tell: () => void): void {
    // The sync is requested now, so that it covers the other writes of this turn too.
    const durable = this.#store.sync();
    this.#telling = this.#telling.then(() => durable).then(tell, (error: unknown) => this.#onFailed(error));
  }
}

function expired(id: ProposalId): DecidedProposal {
  return { id, decision: 'EXPIRED', reason: 'TIMEOUT', confidence: 0, receipt: 0 };
}
