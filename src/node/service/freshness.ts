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
