import { toHex } from '../../bytes.ts';
import { PqError } from '../../errors.ts';
import { bitAt, refKey } from '../../protocol/blocks/block.ts';
import { decodeDecisionLeaf } from '../../protocol/blocks/commit.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { DEFAULT_PARAMETERS } from '../../protocol/committee/genesis.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import type { Block, IdentifiedProposal, PooledKinds, ReasonName, Vote } from '../../protocol/types.ts';
import { TokenBucket } from '../../qzmq/token-bucket.ts';
import type { Clock } from '../clock.ts';
import { type BlockSources, PacedBlocks } from './paced-blocks.ts';

/**
 * Commits that are searched with the default voting window, from the one that decided the proposal back. Twice as many as usually pass while
 * a proposal is open.
 */
const SEARCHED_COMMITS = 400;
/** The most commits that are searched with any voting window: enough for a record with the default expiry. */
const MAX_SEARCHED_COMMITS = 8000;
/** The votes on most proposals are in at most so many commits. Reading more takes long, so such requests have to wait. */
const NEAR_COMMITS = 16;
/** Bytes of blocks that are read in a second for votes further back: a tenth of the node's time. */
const FAR_BYTES_PER_SECOND = 8 * 1024 * 1024;
const MODEL_HEX_DIGITS = 16;

/** The number of commits to search. Commits go on while slow models work, so it grows with the voting window. */
export function searchedCommits(openMs = DEFAULT_PARAMETERS.openMs): number {
  const windows = Math.max(1, openMs / DEFAULT_PARAMETERS.openMs);
  return Math.min(MAX_SEARCHED_COMMITS, Math.ceil(windows * SEARCHED_COMMITS));
}

export interface ValidatorVote {
  /** The validator's name in the committee that decided. */
  readonly validator: string;
  /** The validator's set of models: the first 16 hex digits of the hash. Empty without models. */
  readonly model: string;
  readonly verdict: 'APPROVE' | 'REJECT' | 'ABSTAIN';
  /** Confidence in this verdict, 0 … 1. If the vote has only one confidence for the whole block, it is that one. */
  readonly confidence: number;
}

/** A decided proposal and the votes that were counted. A vote that came after the decision is not among them. */
export interface DecidedVotes {
  readonly proposal: IdentifiedProposal;
  readonly votes: readonly ValidatorVote[];
}

type Voters = Pick<Committee, 'validators' | 'total' | 'requiredVotes' | 'validity'>;

interface VotesSources extends BlockSources {
  /** Undefined where the node does not know the committee of an epoch any more. */
  readonly committeeOf: (epoch: number) => Voters | undefined;
  readonly clock: Clock;
  /** The voting window in milliseconds. Default: the usual one. */
  readonly openMs?: () => number;
  /** The kinds of proposals that are decided by pooled score. Default: none. */
  readonly pooledKinds?: PooledKinds;
}

/** Searches the committed blocks for the votes on decided proposals. */
export class VoteSearch {
  readonly #sources: VotesSources;
  readonly #blocks: PacedBlocks;
  readonly #farBytes: TokenBucket;
  /** True while a search reads commits that are far back. There is one such search at a time. */
  #isFar = false;

  constructor(sources: VotesSources) {
    this.#sources = sources;
    this.#blocks = new PacedBlocks(sources);
    this.#farBytes = new TokenBucket(FAR_BYTES_PER_SECOND);
  }

  /**
   * The votes on a decided proposal. Undefined while it is not decided, and when its blocks are deleted. Throws `NODE_BUSY` when too many
   * votes were looked for far back, and `NODE_STOPPED`.
   */
  async find(id: Uint8Array): Promise<DecidedVotes | undefined> {
    const decided = this.#sources.store.decision(id);
    if (decided === undefined) return undefined;
    const { commitIndex, leaf } = decided;
    const tally = new Tally(id, decodeDecisionLeaf(leaf).reason, this.#sources.pooledKinds);
    const near = Math.max(0, commitIndex - NEAR_COMMITS);
    const isFound = await this.#search(tally, commitIndex, near, () => undefined);
    if (isFound || near === 0) return this.#answer(tally);
    if (this.#isFar || !this.#farBytes.hasToken(this.#sources.clock.now())) {
      throw new PqError('NODE_BUSY', 'The votes on this proposal take long to find: ask again in some seconds.');
    }
    this.#isFar = true;
    try {
      const last = Math.max(0, commitIndex - searchedCommits(this.#sources.openMs?.()));
      await this.#search(tally, near, last, (bytes) => this.#farBytes.take(bytes));
    } finally {
      this.#isFar = false;
    }
    return this.#answer(tally);
  }

  /** Reads the commits from `from` down to the one after `to`. Returns true as soon as the votes explain the decision. */
  async #search(tally: Tally, from: number, to: number, onRead: (bytes: number) => void): Promise<boolean> {
    const { committeeOf, isStopped } = this.#sources;
    const search = { bytesLeft: 0 };
    for (let index = from; index > to; index--) {
      const blocks: Block[] = [];
      for await (const block of this.#blocks.of(index, search)) {
        blocks.push(block);
        onRead(block.bytes.length);
      }
      if (isStopped()) throw new PqError('NODE_STOPPED', 'This node is stopping: ask another.');
      if (!tally.add(blocks)) continue;
      const committee = committeeOf(tally.epoch);
      if (committee === undefined || explains(tally.counted, committee, tally.reason)) return true;
    }
    return false;
  }

  #answer({ proposal, counted, epoch }: Tally): DecidedVotes | undefined {
    if (proposal === undefined) return undefined;
    const committee = this.#sources.committeeOf(epoch);
    return { proposal, votes: counted.map((each) => describe(each, committee)) };
  }
}

/** A vote without its target. */
type Opinion = Omit<Vote, 'target'>;

interface ReadVote {
  readonly author: number;
  readonly modelId: Uint8Array;
  readonly vote: Opinion;
  /** Counts the votes that were read. Votes are read backwards, so the first vote of an author has the highest number. */
  readonly number: number;
}

interface CountedVote extends ReadVote {
  /** Position of the proposal in the block that the vote is for. */
  readonly position: number;
}

/** Collects the votes on one proposal from commits, the newest commit first. Each vote is looked at once. */
class Tally {
  readonly reason: ReasonName;
  readonly #id: Uint8Array;
  readonly #pooledKinds: PooledKinds | undefined;
  /** The votes that were read, by the block that they judge. */
  readonly #votes = new Map<string, ReadVote[]>();
  /** The first vote of each author. Focus counts only this one. */
  readonly #counted = new Map<number, CountedVote>();
  #read = 0;
  proposal: IdentifiedProposal | undefined;
  /** The epoch of the proposal's block. */
  epoch = 0;

  constructor(id: Uint8Array, reason: ReasonName, pooledKinds: PooledKinds | undefined) {
    this.#id = id;
    this.#pooledKinds = pooledKinds;
    this.reason = reason;
  }

  /** Sorted by author. */
  get counted(): CountedVote[] {
    return [...this.#counted.values()].sort((a, b) => a.author - b.author);
  }

  /**
   * Adds the blocks of the commit before those that were added. Returns true if one of them holds the proposal. There may be several such
   * blocks, because clients may submit a proposal to several nodes.
   */
  add(blocks: readonly Block[]): boolean {
    for (const { header } of blocks.toReversed()) {
      // Copies, because views would keep the whole blocks in memory.
      const { author } = header;
      const modelId = header.modelId.slice();
      for (const { target, logits, ...rest } of header.votes.toReversed()) {
        const votes = this.#votes.get(refKey(target)) ?? [];
        this.#votes.set(refKey(target), votes);
        votes.push({ author, modelId, vote: { ...rest, logits: logits.slice() }, number: this.#read++ });
      }
    }
    const holders = blocks.filter((block) => this.#count(block));
    return holders.length > 0;
  }

  /**
   * Counts the votes for a block if it holds the proposal. All of them were read, because a block is ordered before the votes for it. A
   * proposal is decided in the epoch that opened it. Blocks of earlier epochs may hold it too, with votes of another committee.
   */
  #count({ header, ref, payload }: Block): boolean {
    const position = payload.positionOf(this.#id);
    if (position < 0 || header.epoch < this.epoch) return false;
    this.proposal = payload.at(position);
    this.epoch = header.epoch;
    const isPooled = this.#pooledKinds?.has(this.proposal.proposal.kind) === true;
    for (const read of this.#votes.get(refKey(ref)) ?? []) {
      // Focus does not count such a vote.
      if (isPooled && read.vote.logits.length === 0) continue;
      const known = this.#counted.get(read.author);
      if (known === undefined || read.number > known.number) this.#counted.set(read.author, { ...read, position });
    }
    return true;
  }
}

/** True if these votes alone decide the proposal. Otherwise an older block may hold it too, with further votes. */
function explains(
  counted: readonly CountedVote[],
  { validators, total, requiredVotes, validity }: Voters,
  reason: ReasonName,
): boolean {
  const stakes = { APPROVE: 0, REJECT: 0, ABSTAIN: 0 };
  for (const { author, vote, position } of counted) {
    stakes[verdictOf(vote, position)] += validators[author]!.stake;
  }
  const silent = total - stakes.APPROVE - stakes.REJECT - stakes.ABSTAIN;
  // For a pooled decision, at least a quorum has voted, and usually there are no other votes.
  if (reason === 'POOLED') return silent < validity;
  const isSplit = stakes.APPROVE + silent < requiredVotes && stakes.REJECT + silent < validity;
  return stakes.APPROVE >= requiredVotes || stakes.REJECT >= validity || isSplit;
}

/** The verdict of a vote on the proposal at this position of its target. */
export function verdictOf({ rejects, abstains }: Opinion, position: number): ValidatorVote['verdict'] {
  if (bitAt(rejects, position)) return 'REJECT';
  return bitAt(abstains, position) ? 'ABSTAIN' : 'APPROVE';
}

function describe({ author, modelId, vote, position }: CountedVote, committee: Voters | undefined): ValidatorVote {
  return {
    validator: committee?.validators[author]?.name ?? `validator ${author}`,
    model: modelId.some((byte) => byte !== 0) ? toHex(modelId).slice(0, MODEL_HEX_DIGITS) : '',
    verdict: verdictOf(vote, position),
    confidence: confidenceOf(vote, position),
  };
}

/**
 * How sure a vote is of its verdict on one proposal, 0 … 1. It is computed from the proposal's logit, see {@link Vote}, and rounded to the
 * precision of that byte.
 */
export function confidenceOf({ confidence, logits }: Opinion, position: number): number {
  const logit = logits[position];
  if (logit === undefined) return confidence / CONFIDENCE_MAX;
  const sure = 1 / (1 + Math.exp(-Math.abs(logit - 128) / 16));
  return Math.round(sure * 1000) / 1000;
}
