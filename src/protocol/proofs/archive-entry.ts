/** An entry of the decision archive: one decision with its votes. It follows from the commits alone, so all validators have the same bytes. */
import { copyBytes } from '../../common/bytes.ts';
import { BALLOT_CONFIDENCE_BITS, OPINION } from '../../kernels/kernels.ts';
import { DECISION_LEAF_BYTES, type ExecutedDecision, readDecisionLeaf } from '../blocks/commit.ts';
import { DIGEST_BYTES } from '../blocks/header.ts';
import type { Payload } from '../blocks/payload.ts';
import { isRecordKind } from '../constants.ts';
import { putU64, SszReader } from '../ssz.ts';

/** The positions of the fields. The decision leaf comes first, and one u16 for each validator comes last. */
export const ENTRY_AT = {
  commit: DECISION_LEAF_BYTES,
  position: 48,
  timeMs: 52,
  expiryMs: 60,
  keyHash: 68,
  proposalKind: 100,
  proposer: 102,
  ballots: 104,
} as const;

export interface ArchiveEntry {
  readonly decided: ExecutedDecision;
  readonly commit: number;
  /** Position among the decisions of the commit. */
  readonly position: number;
  /** Commit time of the decision. */
  readonly timeMs: number;
  readonly expiryMs: number;
  /** Hash of a record's kind and key; undefined without a key. Its encoding is all zero then. */
  readonly keyHash: Uint8Array | undefined;
  /** The `kind` in the proposal's head. */
  readonly proposalKind: number;
  /** The member whose block opened the proposal. */
  readonly proposer: number;
  /** The counted ballot of each member, as `TallyKernel.ballots` gives it. 0: the member's vote was not counted. */
  readonly ballots: readonly number[];
}

/** The fields of an entry that are the same for a whole commit, and the lists with an item for each of its decisions. */
export interface CommitEntries {
  readonly index: number;
  readonly timestampMs: number;
  readonly validators: number;
  readonly leaves: Uint8Array;
  readonly proposers: ArrayLike<number>;
  /** `validators` items for each decision. */
  readonly ballots: ArrayLike<number>;
}

export type BallotVerdict = 'APPROVE' | 'REJECT' | 'ABSTAIN';

export function entryBytes(validators: number): number {
  return ENTRY_AT.ballots + 2 * validators;
}

/** Writes the entry of one decision of a commit. `view` is that of `entry`. The proposal is number `at` of `payload`. */
export function writeEntry(
  entry: Uint8Array,
  view: DataView,
  { index, timestampMs, validators, leaves, proposers, ballots }: CommitEntries,
  position: number,
  payload: Payload,
  at: number,
): void {
  const kind = payload.kinds[at]!;
  for (let i = 0; i < DECISION_LEAF_BYTES; i++) entry[i] = leaves[position * DECISION_LEAF_BYTES + i]!;
  putU64(view, ENTRY_AT.commit, index);
  view.setUint32(ENTRY_AT.position, position, true);
  putU64(view, ENTRY_AT.timeMs, timestampMs);
  putU64(view, ENTRY_AT.expiryMs, payload.expiryOf(at));
  if (isRecordKind(kind) && payload.senderBytes(at) === DIGEST_BYTES)
    copyBytes(payload.bytes, payload.senderStart(at), payload.bodyStart(at), entry, ENTRY_AT.keyHash);
  else entry.fill(0, ENTRY_AT.keyHash, ENTRY_AT.proposalKind);
  view.setUint16(ENTRY_AT.proposalKind, kind, true);
  view.setUint16(ENTRY_AT.proposer, proposers[position]!, true);
  for (let i = 0; i < validators; i++) {
    view.setUint16(ENTRY_AT.ballots + 2 * i, ballots[position * validators + i]!, true);
  }
}

/** Decodes the entry of a committee of this size. Throws `SSZ_…` and `LEAF_…`. */
export function decodeEntry(bytes: Uint8Array, validators: number): ArchiveEntry {
  const reader = new SszReader(bytes);
  reader.enterFixed(0, bytes.length, entryBytes(validators));
  const decided = readDecisionLeaf(reader);
  const commit = reader.u64();
  const position = reader.u32();
  const timeMs = reader.u64();
  const expiryMs = reader.u64();
  const hash = reader.vector(DIGEST_BYTES);
  const keyHash = hasKey(bytes) ? hash : undefined;
  const proposalKind = reader.u16();
  const proposer = reader.u16();
  const ballots = new Array<number>(validators);
  for (let i = 0; i < validators; i++) ballots[i] = reader.u16();
  return { decided, commit, position, timeMs, expiryMs, keyHash, proposalKind, proposer, ballots };
}

/** The commit of an entry of any committee. Throws `SSZ_…`. */
export function commitOfEntry(bytes: Uint8Array): number {
  const reader = new SszReader(bytes.subarray(ENTRY_AT.commit, ENTRY_AT.position));
  reader.enterFixed(0, reader.length, ENTRY_AT.position - ENTRY_AT.commit);
  return reader.u64();
}

/** True if the entry is that of a record with a key. */
export function hasKey(entry: Uint8Array): boolean {
  for (let at: number = ENTRY_AT.keyHash; at < ENTRY_AT.proposalKind; at++) if (entry[at] !== 0) return true;
  return false;
}

/** The verdict of a ballot that is not 0. */
export function verdictOfBallot(ballot: number): BallotVerdict {
  const opinion = ballot >> BALLOT_CONFIDENCE_BITS;
  if (opinion === OPINION.REJECT) return 'REJECT';
  return opinion === OPINION.APPROVE ? 'APPROVE' : 'ABSTAIN';
}
