import { PqError } from '../common/errors.ts';
import type { ConsensusStatus } from '../consensus/options.ts';
import type { Store } from '../store/store.ts';
import type { Archivist } from './archive/archivist.ts';
import type { Clock } from './clock.ts';
import { lastCommitMs } from './time/kept-time.ts';
import type { NodeTime } from './time/timekeeper.ts';

/** Milliseconds that a call waits for this node to catch up, and between two looks at it. */
const WAIT_MS = 3000;
const LOOK_MS = 10;
/** Least time between two requests for rounds, in milliseconds. */
const ROUNDS_EVERY_MS = 200;
/** A proposal is open for at most this long before its expiry, in milliseconds, whatever the parameters of its epoch were. */
const LONGEST_OPEN_MS = 24 * 60 * 60_000;

export interface FreshnessParts {
  readonly clock: Clock & Pick<NodeTime, 'followsCommits'>;
  readonly store: Pick<Store, 'commit' | 'lastCommitIndex'>;
  readonly archivist: Pick<Archivist, 'reader' | 'keys' | 'knowsKeys'>;
  readonly consensus: () => Pick<ConsensusStatus, 'behind' | 'syncing' | 'stranded'>;
  /** The stake of this node with its connected peers, of a quorum, and of all members. */
  readonly stake: () => { readonly connected: number; readonly quorum: number; readonly total: number };
  /** True while this node has a checkpoint, and has not executed its last commit. */
  readonly isBeforeCheckpoint: () => boolean;
  readonly isTakingSnapshot: () => boolean;
  readonly isServing: () => boolean;
  /** Lets an idle network make a few commits. */
  readonly makeRounds: () => void;
}

/** A statement that an answer makes. The last one says that the proposal with this expiry was never decided. */
export type Claim =
  | 'this decision was made'
  | 'this decision is deleted'
  | 'no decision has this id'
  | 'no other decision has this key'
  | 'this key is free'
  | 'this is the newest decision under its key'
  | 'this list is whole'
  | { readonly undecidedAtMs: number };

/** Tells whether this node knows enough for an answer. Only a commit with a later time proves that it has all decisions up to a time. */
export class Freshness {
  readonly #parts: FreshnessParts;
  /** The monotonic time and the last commit at the start, until a later commit is executed. Decisions may have been made while the node was down. */
  #start: { readonly atMs: number; readonly commit: number; readonly commitMs: number } | undefined;
  #roundsMs = Number.NEGATIVE_INFINITY;

  /** Make it before the node executes new commits. */
  constructor(parts: FreshnessParts) {
    this.#parts = parts;
    const commit = parts.store.lastCommitIndex;
    if (commit > 0) this.#start = { atMs: parts.clock.now(), commit, commitMs: lastCommitMs(parts.store) };
  }

  /**
   * Throws `NODE_STARTING` if the claim may be false, and `PROPOSAL_EXPIRED` if the decisions that would show it are deleted. Returns a
   * warning for a list that may not be whole, while this node cannot change that.
   */
  require(claim: Claim): string | undefined {
    const { archivist, stake, isBeforeCheckpoint, isTakingSnapshot } = this.#parts;
    const { reader: archive, keys } = archivist;
    // Until the checkpoint is reached, old keys may have forged every commit of this node.
    if (isBeforeCheckpoint())
      throw starting('This node has not reached its checkpoint: try later. Only a lookup may go to another node.');
    switch (claim) {
      case 'this decision was made':
        return undefined;
      case 'this decision is deleted':
        archive.requireComplete();
        // The state has the keys of a snapshot before the archive knows that it lacks their decisions.
        return requireKnown(!isTakingSnapshot());
      case 'no decision has this id':
        archive.requireComplete();
        return requireKnown(this.isCurrent);
      case 'no other decision has this key':
        archive.requireSettled();
        return requireKnown(this.isCurrent);
      case 'this key is free':
        if (!archivist.knowsKeys) throw archive.wanting();
        return requireKnown(this.isCurrent);
      case 'this is the newest decision under its key':
        return requireKnown(this.#knowsNewest && keys.areComplete);
      case 'this list is whole':
        if (this.#knowsNewest) return undefined;
        if (this.isCurrent || stake().connected < stake().quorum)
          return 'This node is cut off from the others, so the list may lack the newest decisions.';
        throw starting('This node may be behind the others: ask another node, or try later.');
      default:
        requireKnown(this.#isPast(claim.undecidedAtMs));
        archive.requireCompleteSince(claim.undecidedAtMs - LONGEST_OPEN_MS);
        if (archive.keepsAllSince(claim.undecidedAtMs - LONGEST_OPEN_MS)) return undefined;
        throw new PqError(
          'PROPOSAL_EXPIRED',
          'The expiry is in the past, and this node does not keep the decisions of that time: the record may have been approved. Look up its id or key at another node, and do not send the record there.',
        );
    }
  }

  /** False if the node is far behind, or has seen no commit since its restart. */
  get isCurrent(): boolean {
    const { clock, store } = this.#parts;
    if (this.#start !== undefined) {
      // The clock may have been corrected since the start.
      const startedMs = clock.followsCommits
        ? this.#start.commitMs
        : clock.systemMs() - (clock.now() - this.#start.atMs);
      // To a clock that is behind, an old commit looks new.
      if (store.lastCommitIndex === this.#start.commit || !this.#isPast(startedMs)) return false;
    }
    this.#start = undefined;
    const { behind, syncing, stranded } = this.#parts.consensus();
    return !behind && !syncing && !stranded;
  }

  /** The reason why this node cannot tell that a key is free. If it only lacks a new commit, it asks for one. */
  problem(): 'NODE_STARTING' | 'HISTORY_WANTED' | undefined {
    if (this.isCurrent) return this.#parts.archivist.knowsKeys ? undefined : 'HISTORY_WANTED';
    this.#askForRounds();
    return 'NODE_STARTING';
  }

  /** Waits a little until the node {@link isCurrent}, or with `timeMs` for a commit after that time. */
  async catchUp(timeMs?: number): Promise<void> {
    const { clock, isServing } = this.#parts;
    for (const endMs = clock.now() + WAIT_MS; isServing() && clock.now() < endMs;) {
      if (timeMs === undefined ? this.isCurrent : this.#isPast(timeMs)) return;
      this.#askForRounds();
      await new Promise<void>((resolve) => clock.after(LOOK_MS, resolve));
    }
  }

  /** True if this node is connected with a quorum, so that it can catch up. */
  get hasQuorum(): boolean {
    const { connected, quorum } = this.#parts.stake();
    return connected >= quorum;
  }

  /** True if the node {@link isCurrent}, and the members that it cannot reach are too few to decide without it. */
  get #knowsNewest(): boolean {
    const { connected, quorum, total } = this.#parts.stake();
    return total - connected < quorum && this.isCurrent;
  }

  #askForRounds(): void {
    const { clock, makeRounds } = this.#parts;
    if (clock.now() < this.#roundsMs + ROUNDS_EVERY_MS) return;
    this.#roundsMs = clock.now();
    makeRounds();
  }

  #isPast(timeMs: number): boolean {
    return lastCommitMs(this.#parts.store) > timeMs;
  }
}

function requireKnown(isKnown: boolean): undefined {
  if (isKnown) return undefined;
  throw starting(
    'This node may be behind the others, so it cannot tell whether the record was decided: repeat the same call here.',
  );
}

function starting(message: string): PqError {
  return new PqError('NODE_STARTING', message);
}
