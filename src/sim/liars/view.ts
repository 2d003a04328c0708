import type { ConsensusEvent } from '../../consensus/events.ts';
import { refKey } from '../../protocol/blocks/block.ts';
import { MAX_SYNC_COMMITS } from '../../protocol/constants.ts';
import type { Message, SyncedCommit } from '../../protocol/messages.ts';
import type { AcceptedBlock, Block, Certificate, CommitVote, Ref } from '../../protocol/types.ts';

/** Rounds below the highest one that are remembered. */
const KEPT_ROUNDS = 400;
const MAX_UNSETTLED_ROUNDS = 4;

/** Everything that honest validators hold, and which of them hold it. Liars see all of this. */
export class View {
  /** Blocks by round and author. Of two blocks in one slot, the first one. */
  readonly #rounds = new Map<number, Map<number, Block>>();
  /** The validators that accepted a block, by block. */
  readonly #holders = new Map<string, Set<number>>();
  readonly #commits: (CommitVote & SyncedCommit)[] = [];
  readonly #ordered = new Map<number, readonly Ref[]>();
  readonly #certificates = new Map<number, Certificate>();
  /** How often honest validators accepted blocks of honest validators, their own included, by round. */
  readonly #acceptances = new Map<number, number>();
  readonly #honest: ReadonlySet<number>;
  #highestRound = 0;
  #settledRound = 0;
  #isClosing = false;

  constructor(honest: Iterable<number>) {
    this.#honest = new Set(honest);
  }

  /** True if the last commit of the epoch was executed. */
  get isClosing(): boolean {
    return this.#isClosing;
  }
  get highestRound(): number {
    return this.#highestRound;
  }
  /**
   * The highest round whose honest blocks are held by every honest validator. Never more than {@link MAX_UNSETTLED_ROUNDS} below the
   * highest round, even if a validator is away.
   */
  get settledRound(): number {
    return Math.max(this.#settledRound, this.#highestRound - MAX_UNSETTLED_ROUNDS);
  }
  /** How many commits were executed anywhere. */
  get commits(): number {
    return this.#commits.length;
  }

  /** Forgets the blocks, because rounds begin again. */
  beginEpoch(): void {
    for (const map of [this.#rounds, this.#holders, this.#acceptances]) map.clear();
    this.#highestRound = 0;
    this.#settledRound = 0;
    this.#isClosing = false;
  }

  /** An event of an honest validator. */
  observed(validator: number, event: ConsensusEvent): void {
    if (event.type === 'accepted') this.#accepted(validator, event.block);
    else if (event.type === 'committed' && event.index > this.#commits.length) {
      const refs = event.blocks.map(({ ref }) => ref);
      this.#ordered.set(event.index, refs);
    } else if (event.type === 'executed' && event.commit.index === this.#commits.length + 1) {
      const { commit, digest } = event;
      this.#commits.push({ index: commit.index, digest, commit, refs: this.#ordered.get(commit.index) ?? [] });
      this.#ordered.delete(commit.index);
    } else if (event.type === 'closing') this.#isClosing = true;
    else if (event.type === 'certified') this.#certificates.set(event.index, event.certificate);
  }

  #accepted(validator: number, block: AcceptedBlock): void {
    const key = refKey(block.ref);
    this.#holders.getOrInsertComputed(key, () => new Set<number>()).add(validator);
    this.add(block);
    const { round, author } = block.ref;
    if (!this.#honest.has(author)) return;
    const count = (this.#acceptances.get(round) ?? 0) + 1;
    this.#acceptances.set(round, count);
    if (count === this.#honest.size ** 2) this.#settledRound = Math.max(this.#settledRound, round);
  }

  /** Adds a block that an honest validator accepted, or that a liar made. */
  add(block: Block): void {
    const { round, author } = block.ref;
    const slots = this.#rounds.getOrInsertComputed(round, () => new Map<number, Block>());
    if (!slots.has(author)) slots.set(author, block);
    if (round <= this.#highestRound) return;
    this.#highestRound = round;
    for (const old of this.#rounds.get(round - KEPT_ROUNDS)?.values() ?? []) this.#holders.delete(refKey(old.ref));
    this.#rounds.delete(round - KEPT_ROUNDS);
    this.#acceptances.delete(round - KEPT_ROUNDS);
  }

  /** Blocks of this round, by author. */
  round(round: number): readonly Block[] {
    return [...(this.#rounds.get(round)?.values() ?? [])].sort((a, b) => a.ref.author - b.ref.author);
  }

  /** How many honest validators accepted this block. */
  holders(ref: Ref): number {
    return this.#holders.get(refKey(ref))?.size ?? 0;
  }

  find(ref: Ref): Block | undefined {
    const block = this.#rounds.get(ref.round)?.get(ref.author);
    return block && refKey(block.ref) === refKey(ref) ? block : undefined;
  }

  /** Votes for the newest commits above `after`, at most `most` of them. */
  commitVotes(after: number, most: number): CommitVote[] {
    const from = Math.max(after, this.#commits.length - most);
    return this.#commits.slice(from).map(({ index, digest }) => ({ index, digest }));
  }

  /** An honest answer to a request for commits; undefined when none of them can be proven. */
  commitsFrom(from: number, count: number): Extract<Message, { kind: 'commitsReply' }> | undefined {
    const range = this.#commits.slice(from - 1, from - 1 + Math.min(count, MAX_SYNC_COMMITS));
    const proven = range.findLastIndex(({ index }) => this.#certificates.has(index));
    const certificate = this.#certificates.get(range[proven]?.index ?? 0);
    if (!certificate) return undefined;
    const commits = range.slice(0, proven + 1).map(({ commit, refs }) => ({ commit, refs }));
    return { kind: 'commitsReply', commits, certificate };
  }
}
