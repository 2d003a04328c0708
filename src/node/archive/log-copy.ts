/**
 * Copies decisions from the block log into the archive. This is for commits that cannot be executed again, such as those in the home of an
 * older release. The votes are searched in the blocks, so those from before the oldest block are missing.
 */

import { modelNameOf } from '../../consensus/focus/vote-notes.ts';
import { isFresh } from '../../consensus/prism/prism.ts';
import { BALLOT_CONFIDENCE_BITS, type Kernels, OPINION } from '../../kernels/kernels.ts';
import { bitAt, decodeOldBlock, digestKey } from '../../protocol/blocks/block.ts';
import { commitDigest, decodeCommit } from '../../protocol/blocks/commit.ts';
import { DecisionList } from '../../protocol/blocks/decisions.ts';
import { fits } from '../../protocol/blocks/header.ts';
import { ProposalList } from '../../protocol/blocks/proposal-list.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Block, IdentifiedProposal, PooledKinds, Vote } from '../../protocol/types.ts';
import type { CommitEntry, Store } from '../../store/store.ts';
import { refsOf } from '../history/history-server.ts';
import type { Lacking } from './archive.ts';
import { UNKNOWN_PROPOSER, unknownProposal } from './archived-decision.ts';
import { type DecidedRows, writeRows } from './commit-rows.ts';
import { type ArchiveContext, segmentOf } from './context.ts';
import type { Row } from './messages.ts';
import type { Range } from './ranges.ts';
import type { Cursor } from './segment.ts';

/** A proposal is forgotten after so many commits without a decision. It was never opened then, or was decided before. */
const MAX_OPEN_COMMITS = 8000;
/** Commits before the first copied one whose blocks are read. Twice as many as usually pass while a proposal is open. */
export const EARLIER_COMMITS = 400;
/** Bytes of blocks that are read between two pauses. */
const STEP_BYTES = 256 * 1024;

interface Seen {
  readonly proposal: IdentifiedProposal;
  readonly author: number;
  readonly round: number;
  readonly votes: Map<number, { readonly ballot: number; readonly model: string; readonly logit: number }>;
}

/** Copies all commits that wait for it, a segment at a time. Calls `onChanged` after each. */
export async function copyFromLog(context: ArchiveContext, onChanged: () => void): Promise<void> {
  const { archive, log } = context;
  const { copying } = archive.wanted;
  for (let range = copying.ranges[0]; range !== undefined; range = copying.ranges[0]) {
    const message = `The decisions of commits ${range.first} to ${range.last} are being copied from the block log into the archive.`;
    log({ level: 'info', code: 'ARCHIVE_COPYING', message, data: { ...range } });
    await copyRange(context, range, onChanged);
    copying.remove(range);
  }
}

/** Ends early if the block log loses the commits meanwhile. */
async function copyRange(context: ArchiveContext, range: Range, onChanged: () => void): Promise<void> {
  const { archive } = context;
  const log = new LogRows(context);
  for (let first = range.first; first <= range.last;) {
    const { committee, last: end } = segmentOf(context, first);
    const last = Math.min(range.last, end);
    const writer = archive.newFile(first, committee.size);
    try {
      let rows: DecidedRows | undefined;
      const lacking: Lacking = {};
      for (let index = first; index <= last; index++) {
        rows = await log.read(index);
        if (rows === undefined) return;
        writeRows(context, writer, archive.indexes, rows, () => '');
        // The entry of a proposal whose block is gone does not show its key.
        if (Array.from(rows.votes.proposers).includes(UNKNOWN_PROPOSER)) lacking.keys = { first, last: index };
        archive.flushFullIndexes();
      }
      writer.finish(rows!.digest);
      const lastTimeMs = rows!.commit.timestampMs;
      await archive.publish(writer, { first, last, epoch: committee.epoch, lastTimeMs, isTallied: false }, lacking);
    } finally {
      archive.discard(writer);
    }
    onChanged();
    first = last + 1;
  }
}

/** Reads the decisions of ascending commits from the block log. */
export class LogRows {
  readonly #context: ArchiveContext;
  #copy: LogCopy;
  /** The last commit that was read, and its rows once {@link at} has needed them. */
  #index = 0;
  #rows: Row[] = [];

  constructor(context: ArchiveContext) {
    this.#context = context;
    this.#copy = new LogCopy(context);
  }

  /** Undefined if the log lacks the commit. */
  async read(index: number): Promise<DecidedRows | undefined> {
    const { store, jobs, committeeOf } = this.#context;
    if (index < store.firstCommitIndex) return undefined;
    const from = Math.max(store.firstCommitIndex, index - EARLIER_COMMITS);
    if (from > this.#index + 1) [this.#copy, this.#index] = [new LogCopy(this.#context), from - 1];
    let rows: DecidedRows | undefined;
    while (this.#index < index) {
      if (this.#copy.readBytes >= STEP_BYTES) {
        this.#copy.readBytes = 0;
        await jobs.pause();
      }
      const stored = store.commit(++this.#index);
      rows = stored && this.#copy.read(stored, (epoch) => committeeOf(epoch)!);
    }
    return rows;
  }

  /** The row of one decision, as far as the log shows it. */
  async at({ commit, position }: Cursor): Promise<Row | undefined> {
    if (commit > this.#index) {
      const read = await this.read(commit);
      const rows: Row[] = [];
      const add = (entry: Uint8Array, note: Row['note'], body: Uint8Array | undefined, at = 0): void => {
        const ofVotes = <Item>(all: ArrayLike<Item>): Item[] =>
          Array.from({ length: read!.votes.validators }, (_, i) => all[at + i]!);
        const votes = { models: ofVotes(note.models), logits: ofVotes(note.logits) };
        rows.push({ entry: entry.slice(), note: { ...note, ...votes }, body });
      };
      // A record whose body is deleted has a kind all the same, so its row must not count as complete.
      const sources = { kernels: this.#context.kernels, bodiesUpToMs: () => -1 };
      if (read !== undefined) writeRows(sources, { add }, { add: () => undefined }, read, () => '');
      this.#rows = rows;
    }
    return this.#rows[position];
  }
}

/** Reads stored commits in order, and finds the proposals and votes of their decisions. */
class LogCopy {
  /** Bytes of blocks that were read since the caller set it to 0. */
  readBytes = 0;
  readonly #kernels: Kernels;
  readonly #store: Pick<Store, 'block'>;
  readonly #pooledKinds: PooledKinds;
  /** Proposals without a decision, by id. */
  readonly #open = new Map<string, Seen>();
  /** The ids in the blocks that have such proposals, by digest, oldest first. */
  readonly #blocks = new Map<string, { readonly index: number; readonly ids: readonly string[] }>();
  /** The rounds of the blocks on which votes do not count yet, by digest. */
  readonly #deferred = new Map<string, number>();
  #epoch = 0;

  constructor({ kernels, store, pooledKinds }: ArchiveContext) {
    this.#kernels = kernels;
    this.#store = store;
    this.#pooledKinds = pooledKinds;
  }

  /** Reads the next commit. */
  read(stored: CommitEntry, committeeOf: (epoch: number) => Committee): DecidedRows {
    const commit = decodeCommit(stored.commit);
    if (commit.epoch !== this.#epoch) {
      this.#forgetUpTo(commit.index);
      this.#deferred.clear();
    }
    this.#epoch = commit.epoch;
    const committee = committeeOf(commit.epoch);
    const refs = refsOf(stored);
    const blocks = refs.flatMap(({ digest }) => {
      const bytes = this.#store.block(digest);
      this.readBytes += bytes?.length ?? 0;
      return bytes === undefined ? [] : [decodeOldBlock(this.#kernels, bytes)];
    });
    // An early vote may come before its target. So this opens all blocks first and then counts the votes, as Focus does.
    for (const block of blocks) this.#take(block, commit.index);
    const opensAll = isFresh(committee, commit.leader, refs);
    for (const [digest, round] of this.#deferred)
      if (opensAll || round < commit.leader.round) this.#deferred.delete(digest);
    for (const block of blocks) this.#count(block);
    const decisions = new DecisionList(stored.leaves);
    const unseen: Seen = {
      proposal: unknownProposal(this.#kernels),
      author: UNKNOWN_PROPOSER,
      round: 0,
      votes: new Map(),
    };
    const seen = Array.from(decisions, ({ id }) => {
      const found = this.#open.get(digestKey(id)) ?? unseen;
      this.#open.delete(digestKey(id));
      return found;
    });
    this.#forgetUpTo(commit.index - MAX_OPEN_COMMITS);
    const validators = committee.size;
    const cast = seen.flatMap(({ votes }) => Array.from({ length: validators }, (_, author) => votes.get(author)));
    const votes = {
      validators,
      proposers: seen.map(({ author }) => author),
      rounds: seen.map(({ round }) => round),
      ballots: cast.map((vote) => vote?.ballot ?? 0),
      models: cast.map((vote) => vote?.model ?? ''),
      logits: cast.map((vote) => vote?.logit ?? 0),
    };
    const proposals = ProposalList.of(
      this.#kernels,
      seen.map(({ proposal }) => proposal),
    );
    return { commit, digest: commitDigest(this.#kernels, commit), decisions, proposals, votes };
  }

  #count({ ref, header }: Block): void {
    for (const vote of header.votes) {
      const target = digestKey(vote.target.digest);
      const ids = this.#blocks.get(target)?.ids ?? [];
      if (this.#deferred.has(target) || !fits(vote, ids.length)) continue;
      const model = modelNameOf(header.modelId);
      for (const [i, id] of ids.entries()) {
        const seen = this.#open.get(id);
        const ballot = seen && ballotOf(vote, i, this.#pooledKinds.has(seen.proposal.proposal.kind));
        if (!ballot || seen.votes.has(ref.author)) continue;
        seen.votes.set(ref.author, { ballot, model, logit: (vote.logits[i] ?? -1) + 1 });
      }
    }
  }

  #take({ ref, payload }: Block, index: number): void {
    if (payload.count === 0) return;
    this.#deferred.set(digestKey(ref.digest), ref.round);
    const ids = payload.all().map((proposal) => {
      const id = digestKey(proposal.id);
      if (!this.#open.has(id)) this.#open.set(id, { proposal, author: ref.author, round: ref.round, votes: new Map() });
      return id;
    });
    this.#blocks.set(digestKey(ref.digest), { index, ids });
  }

  /** Forgets the blocks up to a commit, and the oldest blocks whose proposals are all decided. */
  #forgetUpTo(last: number): void {
    for (const [digest, { index, ids }] of this.#blocks) {
      if (index > last && ids.some((id) => this.#open.has(id))) return;
      for (const id of ids) this.#open.delete(id);
      this.#blocks.delete(digest);
    }
  }
}

/** The ballot that the tally makes of a vote on the proposal at position `i`; 0 if it does not count the vote. */
function ballotOf({ rejects, abstains, logits, confidence }: Vote, i: number, isPooled: boolean): number {
  if (isPooled && logits.length === 0) return 0;
  const opinion = bitAt(rejects, i) ? OPINION.REJECT : bitAt(abstains, i) ? OPINION.ABSTAIN : OPINION.APPROVE;
  return opinion * 2 ** BALLOT_CONFIDENCE_BITS + (isPooled ? logits[i]! : confidence);
}
