/**
 * A snapshot: the state of the consensus after a commit, as far as it is a pure function of the committed prefix. All validators get the
 * same bytes for the same commit. After a restart, a node continues from a snapshot without the commits before it.
 */
import { concatBytes } from '../bytes.ts';
import { PqError } from '../errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { encodeRef } from '../protocol/blocks/block.ts';
import { COMMIT_BYTES, readCommit, writeCommit } from '../protocol/blocks/commit.ts';
import { DIGEST_BYTES, REF_BYTES, readRef, readRefs, writeRef } from '../protocol/blocks/header.ts';
import { identifyOldProposals, strippedProposal } from '../protocol/blocks/proposal.ts';
import { MAX_OPEN_PROPOSALS, MAX_PROPOSAL_BYTES, MAX_PROPOSALS, MAX_VALIDATORS } from '../protocol/constants.ts';
import { OFFSET_BYTES, SszReader, SszWriter } from '../protocol/ssz.ts';
import type { Commit, IdentifiedProposal, Ref } from '../protocol/types.ts';
import { MAX_DAG_BLOCKS } from './limits.ts';
import type { LeaderTime } from './prism/gc-window.ts';

/** Every validator that writes snapshots writes one after each multiple of this many commits, so that the offers of peers match. */
export const COMMON_SNAPSHOT_EVERY = 5_000;

/** An open proposal without its votes. */
export interface OpenState {
  /** A snapshot leaves out the body of a record: it is in the block, and nodes delete it there. */
  readonly proposal: IdentifiedProposal;
  /** The author whose block opened it. */
  readonly author: number;
  readonly openedRound: number;
  readonly votableFromMs: number | null;
}

/** A committed block on whose proposals votes still count. `ids`: those of all its proposals, one after the other. */
export interface VotableState {
  readonly ref: Ref;
  readonly ids: Uint8Array;
  /** Bit i is set if author i has voted on the block. Its further votes on the block do not count. */
  readonly voters: Uint8Array;
}

/** The state of all decisions that are not made yet. It is a copy, which later commits do not change. */
export interface FocusState {
  /** In opening order. */
  readonly open: readonly OpenState[];
  /** The votes on `open`, as TallyKernel.ballots gives them. */
  readonly ballots: Uint16Array;
  /** In the order in which they were opened. */
  readonly votable: readonly VotableState[];
  /** Blocks of this commit whose proposals the next commit opens. */
  readonly deferred: readonly Ref[];
  /** The decided proposals that have not expired. See `decided-ids.ts`. */
  readonly remembered: readonly Uint8Array[];
}

export interface ConsensusSnapshot {
  /** The commit that the snapshot was taken after. Commit time and the next slot follow from it. */
  readonly commit: Commit;
  /** The newest commit that decided a proposal. */
  readonly decisiveIndex: number;
  /** Every committed block above gcRound, ascending. */
  readonly committed: readonly Ref[];
  /** The committed leaders that gcRound follows from. See `gc-window.ts`. */
  readonly leaders: readonly LeaderTime[];
  readonly focus: FocusState;
}

const KIND = { BASE: 1, COMMITTED: 2, OPEN: 3, VOTABLE: 4, DEFERRED: 5, REMEMBERED: 6, LEADERS: 7 } as const;
/** A piece is finished once it has this many bytes. */
const PIECE_BYTES = 256 * 1024;
/** commit, decisiveIndex u64. */
const BASE_BYTES = COMMIT_BYTES + 8;
/** round u32, atMs u64. */
const LEADER_BYTES = 4 + 8;
/** author u8, openedRound u32, is votable u8, votableFromMs u64, offsets of ballots and proposal. */
const OPEN_FIXED_BYTES = 1 + 4 + 1 + 8 + 2 * OFFSET_BYTES;
/** ref, voters, offset of the ids. */
const VOTER_BYTES = MAX_VALIDATORS / 8;
const VOTABLE_FIXED_BYTES = REF_BYTES + VOTER_BYTES + OFFSET_BYTES;
/** More elements than one piece can have. */
const MAX_PIECE_ELEMENTS = 1 << 16;

/** Encodes the snapshot in pieces of about 256 KB. The consensus may continue between two pieces. */
export function* encodeSnapshot(snapshot: ConsensusSnapshot): Generator<Uint8Array> {
  const { commit, decisiveIndex, committed, leaders, focus } = snapshot;
  const base = new SszWriter(BASE_BYTES);
  writeCommit(base, commit);
  yield piece(KIND.BASE, base.u64(decisiveIndex).finish());
  yield* pieces(KIND.COMMITTED, committed.values().map(encodeRef));
  yield* pieces(KIND.LEADERS, leaders.values().map(encodeLeader));
  const authors = focus.open.length === 0 ? 0 : focus.ballots.length / focus.open.length;
  const ballotsOf = (i: number) => encodeBallots(focus.ballots.subarray(i * authors, (i + 1) * authors));
  yield* lists(
    KIND.OPEN,
    focus.open.keys().map((i) => encodeOpen(focus.open[i]!, ballotsOf(i))),
  );
  yield* lists(KIND.VOTABLE, focus.votable.values().map(encodeVotable));
  yield* pieces(KIND.DEFERRED, focus.deferred.values().map(encodeRef));
  yield* pieces(KIND.REMEMBERED, slices(focus.remembered));
}

/** Decodes what {@link encodeSnapshot} gave. Throws `SNAPSHOT_PIECE` and the codes of {@link SszReader} and of proposals. */
export function decodeSnapshot(kernels: Kernels, encoded: Iterable<Uint8Array>): ConsensusSnapshot {
  let base: Pick<ConsensusSnapshot, 'commit' | 'decisiveIndex'> | undefined;
  const committed: Ref[] = [];
  const leaders: LeaderTime[] = [];
  const open: OpenState[] = [];
  const ballots: number[] = [];
  const votable: VotableState[] = [];
  const deferred: Ref[] = [];
  const remembered: Uint8Array[] = [];
  for (const bytes of encoded) {
    const reader = new SszReader(bytes);
    switch (bytes[0]) {
      case KIND.BASE:
        base = readBase(reader);
        break;
      case KIND.COMMITTED:
        committed.push(...readRefs(reader, 1, reader.length, MAX_DAG_BLOCKS));
        break;
      case KIND.LEADERS:
        leaders.push(...readLeaders(reader));
        break;
      case KIND.OPEN:
        for (const { state, ballots: said } of readOpens(kernels, reader)) {
          open.push(state);
          ballots.push(...said);
        }
        break;
      case KIND.VOTABLE:
        votable.push(...readList(reader, readVotable));
        break;
      case KIND.DEFERRED:
        deferred.push(...readRefs(reader, 1, reader.length, MAX_DAG_BLOCKS));
        break;
      case KIND.REMEMBERED:
        remembered.push(bytes.subarray(1));
        break;
      default:
        throw new PqError('SNAPSHOT_PIECE', 'A snapshot has a piece of an unknown kind.', { kind: bytes[0] });
    }
    if (open.length > MAX_OPEN_PROPOSALS) refuse('more open proposals than there can be');
  }
  if (base === undefined) return refuse('no commit');
  // A snapshot of an earlier version has none, and gcRound could not be computed from it.
  if (leaders.length === 0) return refuse('no leaders');
  const decided = { votable, deferred, remembered: [concatBytes(...remembered)] };
  return { ...base, committed, leaders, focus: { open, ballots: Uint16Array.from(ballots), ...decided } };
}

function refuse(what: string): never {
  throw new PqError('SNAPSHOT_PIECE', `A snapshot cannot be used: it has ${what}.`, { what });
}

function piece(kind: number, bytes: Uint8Array): Uint8Array {
  return concatBytes(Uint8Array.of(kind), bytes);
}

/** Concatenates elements of fixed size, or bytes that may be cut anywhere. */
function* pieces(kind: number, elements: Iterable<Uint8Array>): Generator<Uint8Array> {
  for (const some of gathered(elements)) yield piece(kind, concatBytes(...some));
}

/** Encodes elements of variable size as lists. */
function* lists(kind: number, elements: Iterable<Uint8Array>): Generator<Uint8Array> {
  for (const some of gathered(elements)) {
    const list = new SszWriter(some.length * OFFSET_BYTES);
    for (const element of some) list.variable(element);
    yield piece(kind, list.finish());
  }
}

function* gathered(elements: Iterable<Uint8Array>): Generator<Uint8Array[]> {
  let some: Uint8Array[] = [];
  let bytes = 0;
  for (const element of elements) {
    some.push(element);
    bytes += element.length;
    if (bytes < PIECE_BYTES && some.length < MAX_PIECE_ELEMENTS) continue;
    yield some;
    some = [];
    bytes = 0;
  }
  if (some.length > 0) yield some;
}

function* slices(parts: readonly Uint8Array[]): Generator<Uint8Array> {
  for (const part of parts) {
    for (let at = 0; at < part.length; at += PIECE_BYTES) yield part.subarray(at, at + PIECE_BYTES);
  }
}

function readList<Element>(
  reader: SszReader,
  read: (reader: SszReader, start: number, end: number) => Element,
): Element[] {
  const bounds = reader.enterElements(1, reader.length, MAX_PIECE_ELEMENTS);
  return Array.from({ length: bounds.length - 1 }, (_, i) => read(reader, bounds[i]!, bounds[i + 1]!));
}

function readBase(reader: SszReader): Pick<ConsensusSnapshot, 'commit' | 'decisiveIndex'> {
  reader.enterFixed(1, reader.length, BASE_BYTES);
  return { commit: readCommit(reader), decisiveIndex: reader.u64() };
}

function encodeLeader({ round, atMs }: LeaderTime): Uint8Array {
  return new SszWriter(LEADER_BYTES).u32(round).u64(atMs).finish();
}

function readLeaders(reader: SszReader): LeaderTime[] {
  const count = reader.enterList(1, reader.length, LEADER_BYTES, MAX_DAG_BLOCKS);
  return Array.from({ length: count }, () => ({ round: reader.u32(), atMs: reader.u64() }));
}

function encodeBallots(ballots: Uint16Array): Uint8Array {
  const writer = new SszWriter(2 * ballots.length);
  for (const ballot of ballots) writer.u16(ballot);
  return writer.finish();
}

function encodeOpen({ proposal, author, openedRound, votableFromMs }: OpenState, ballots: Uint8Array): Uint8Array {
  return new SszWriter(OPEN_FIXED_BYTES)
    .u8(author)
    .u32(openedRound)
    .u8(votableFromMs === null ? 0 : 1)
    .u64(votableFromMs ?? 0)
    .variable(ballots)
    .variable(strippedProposal(proposal))
    .finish();
}

interface OpenBytes {
  readonly author: number;
  readonly openedRound: number;
  readonly votableFromMs: number | null;
  readonly ballots: readonly number[];
  readonly bytes: Uint8Array;
}

function readOpens(kernels: Kernels, reader: SszReader): { state: OpenState; ballots: readonly number[] }[] {
  const list = readList(reader, readOpen);
  const proposals = identifyOldProposals(
    kernels,
    list.map(({ bytes }) => bytes),
  );
  return list.map(({ author, openedRound, votableFromMs, ballots }, i) => {
    return { state: { proposal: proposals[i]!, author, openedRound, votableFromMs }, ballots };
  });
}

function readOpen(reader: SszReader, start: number, end: number): OpenBytes {
  reader.enter(start, end, OPEN_FIXED_BYTES);
  const author = reader.u8();
  const openedRound = reader.u32();
  const isVotable = reader.u8() === 1;
  const fromMs = reader.u64();
  const ballotsAt = reader.offset();
  const proposalAt = reader.offset();
  const count = reader.enterList(ballotsAt, proposalAt, 2, MAX_VALIDATORS);
  const ballots = Array.from({ length: count }, () => reader.u16());
  // A view would keep the whole piece in memory for as long as the proposal is open.
  const bytes = reader.byteList(proposalAt, end, MAX_PROPOSAL_BYTES).slice();
  return { author, openedRound, votableFromMs: isVotable ? fromMs : null, ballots, bytes };
}

function encodeVotable({ ref, ids, voters }: VotableState): Uint8Array {
  const writer = new SszWriter(VOTABLE_FIXED_BYTES);
  writeRef(writer, ref);
  writer.vector(voters, VOTER_BYTES);
  return writer.variable(ids).finish();
}

function readVotable(reader: SszReader, start: number, end: number): VotableState {
  reader.enter(start, end, VOTABLE_FIXED_BYTES);
  const ref = readRef(reader);
  const voters = reader.vector(VOTER_BYTES).slice();
  const count = reader.enterList(reader.offset(), end, DIGEST_BYTES, MAX_PROPOSALS);
  return { ref, voters, ids: reader.vector(count * DIGEST_BYTES).slice() };
}
