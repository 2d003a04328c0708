import type { ConsensusStatus } from '../../consensus/options.ts';
import { PqError } from '../../errors.ts';
import { decodeCommit } from '../../protocol/blocks/commit.ts';
import type { Store } from '../../store/store.ts';
import type { Clock } from '../clock.ts';

/** Milliseconds that a call waits for this node to catch up, and between two looks at it. */
const WAIT_MS = 3000;
const LOOK_MS = 10;
/** Least time between two requests for rounds, in milliseconds. */
const ROUNDS_EVERY_MS = 200;

export interface FreshnessParts {
  readonly clock: Clock;
  readonly store: Pick<Store, 'commit' | 'lastCommitIndex'>;
  readonly consensus: () => Pick<ConsensusStatus, 'behind' | 'syncing' | 'stranded'>;
  /** The stake of this node with its connected peers, of a quorum, and of all members. */
  readonly stake: () => { readonly connected: number; readonly quorum: number; readonly total: number };
  /** True while this node has a checkpoint, and has not executed its last commit. */
  readonly isBeforeCheckpoint: () => boolean;
  readonly isServing: () => boolean;
  /** Lets an idle network make a few commits. */
  readonly makeRounds: () => void;
}

export const MAY_BE_BEHIND = {
  code: 'NODE_STARTING',
  message:
    'This node may be behind the others, so it cannot tell whether the record was decided: repeat the same call, here or at another node.',
} as const;

/** Tells whether this node knows all decisions up to a time. Only a commit with a later time proves that. */
export class Freshness {
  readonly #parts: FreshnessParts;
  /** The time of the start, until a later commit is executed. Decisions may have been made while the node was down. */
  #startedMs: number | undefined;
  #roundsMs = Number.NEGATIVE_INFINITY;

  /** Make it before the node executes new commits. */
  constructor(parts: FreshnessParts) {
    this.#parts = parts;
    this.#startedMs = parts.store.lastCommitIndex === 0 ? undefined : parts.clock.systemMs();
  }

  /** False if the node is far behind, or has seen no commit since its restart. */
  get isCurrent(): boolean {
    if (this.#startedMs !== undefined && !this.#isPast(this.#startedMs)) return false;
    this.#startedMs = undefined;
    const { behind, syncing, stranded } = this.#parts.consensus();
    return !behind && !syncing && !stranded;
  }

  /** Throws `NODE_STARTING` unless the node {@link isCurrent}. */
  requireCurrent(): void {
    if (!this.isCurrent) throw new PqError('NODE_STARTING', MAY_BE_BEHIND.message);
  }

  /** True if the node {@link isCurrent}, and the members that it cannot reach are too few to decide without it. */
  get knowsNewest(): boolean {
    const { connected, quorum, total } = this.#parts.stake();
    return total - connected < quorum && this.isCurrent;
  }

  /** Throws `NODE_STARTING` unless the node {@link knowsNewest}. Call it before an answer that a later approval would make wrong. */
  requireNewest(): void {
    if (!this.knowsNewest) throw new PqError('NODE_STARTING', MAY_BE_BEHIND.message);
  }

  /** True if the node is not current, and has the quorum to change that. */
  get isCatchingUp(): boolean {
    const { connected, quorum } = this.#parts.stake();
    return connected >= quorum && !this.isCurrent;
  }

  /** Throws `NODE_STARTING` before the checkpoint. Until it is reached, old keys may have forged every commit of this node. */
  requireCheckpoint(): void {
    if (!this.#parts.isBeforeCheckpoint()) return;
    throw new PqError('NODE_STARTING', 'This node has not reached its checkpoint: ask another node, or try later.');
  }

  /** Waits a little until the node {@link isCurrent}. */
  async catchUp(): Promise<void> {
    await this.#until(() => this.isCurrent);
  }

  /** Waits a little for a commit after this time. Resolves with false if there is none. */
  pass(timeMs: number): Promise<boolean> {
    return this.#until(() => this.#isPast(timeMs));
  }

  #isPast(timeMs: number): boolean {
    const { store } = this.#parts;
    const last = store.commit(store.lastCommitIndex);
    return last !== undefined && decodeCommit(last.commit).timestampMs > timeMs;
  }

  async #until(isDone: () => boolean): Promise<boolean> {
    const { clock, isServing, makeRounds } = this.#parts;
    for (const endMs = clock.now() + WAIT_MS; isServing(); ) {
      if (isDone()) return true;
      if (clock.now() >= endMs) break;
      if (clock.now() >= this.#roundsMs + ROUNDS_EVERY_MS) {
        this.#roundsMs = clock.now();
        makeRounds();
      }
      await new Promise<void>((resolve) => clock.after(LOOK_MS, resolve));
    }
    return false;
  }
}
