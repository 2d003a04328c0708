/** Fills an archive with made-up decisions on keyed records, through the code that a validator uses. */

import { crc32 } from 'node:zlib';
import { recordKey } from '../../src/app/record-format.ts';
import { fromHex } from '../../src/common/bytes.ts';
import type { Execution } from '../../src/consensus/io.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { Archive } from '../../src/node/archive/archive.ts';
import { writeRows } from '../../src/node/archive/commit-rows.ts';
import { fileOf } from '../../src/node/archive/segment.ts';
import { DecisionList } from '../../src/protocol/blocks/decisions.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { ProposalList } from '../../src/protocol/blocks/proposal-list.ts';
import { ARCHIVE_SEGMENT_COMMITS, RECORD_KIND } from '../../src/protocol/constants.ts';
import { encodeSeal } from '../../src/protocol/proofs/seal.ts';
import type { Commit, CommitIndex } from '../../src/protocol/types.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';

/** Decisions in a segment of 5 000 commits, at one record a second and at fifty. */
export const PER_SEGMENT = { 1: 250, 50: 1400 } as const;
export const KIND = 'order';
/** The key of every hundredth decision is its number. The others have only a made-up hash, which saves most of the time of a fill. */
export const NAMED_EVERY = 100;
export const HASH = { id: 1, key: 2, unknown: 3 } as const;
const VALIDATORS = 4;
const PER_COMMIT = 50;
/** A sync deletes the files of the indexes that were merged. */
const SEGMENTS_PER_SYNC = 256;
const NOTHING = new Uint8Array(0);
const ZEROS = new Uint8Array(32);
const APPROVAL = (1 << 14) + 9000;
const kernels = loadKernels();

/** 32 bytes that look like a hash. `kind` tells ids, keys and unknown hashes apart. */
export function hashOf(kind: number, number: number, into: Uint8Array = new Uint8Array(32)): Uint8Array {
  let state = Math.imul(number, 0x9e3779b1) ^ Math.imul(kind, 0x85ebca6b);
  for (let at = 0; at < 32; at += 4) {
    state = Math.imul(state ^ (state >>> 16), 0x7feb352d) + kind;
    state = Math.imul(state ^ (state >>> 15), 0x846ca68b);
    for (let i = 0; i < 4; i++) into[at + i] = state >>> (24 - 8 * i);
  }
  return into;
}

/** The commit of a decision. The first and the last commit of each segment have decisions. */
export function commitOf(number: number, perSegment: number): number {
  const share = Math.floor((number % perSegment) / PER_COMMIT) / (perSegment / PER_COMMIT - 1);
  const before = Math.floor(number / perSegment) * ARCHIVE_SEGMENT_COMMITS;
  return before + 1 + Math.round(share * (ARCHIVE_SEGMENT_COMMITS - 1));
}

/**
 * Writes whole segments with at least `count` approvals without bodies, and returns the last commit. The seals have the size of a quorum's,
 * but no valid signature. `execute` gets each commit that has decisions.
 */
export async function fill(
  directory: string,
  count: number,
  perSegment: number,
  execute?: (execution: Execution) => void,
): Promise<CommitIndex> {
  const disk = new ArchiveDirectory(directory);
  const archive = new Archive({ kernels, disk, log: () => undefined, onDamage: () => undefined });
  const each = (value: number) => new Array<number>(PER_COMMIT * VALIDATORS).fill(value);
  const models = each(0).map((_, i) => `${i % VALIDATORS}`.repeat(16));
  const ballots = each(APPROVAL);
  const votes = { validators: VALIDATORS, proposers: each(1), rounds: each(1), ballots, models, logits: each(60) };
  const head = { version: 1, kind: RECORD_KIND, expiryMs: 1, body: NOTHING, signature: NOTHING };
  const madeUp = Array.from({ length: PER_COMMIT }, () =>
    identifyProposal(kernels, encodeProposal({ ...head, sender: ZEROS })),
  );
  for (let first = 0; first < count || first % perSegment > 0; first += PER_COMMIT) {
    const decisions = DecisionList.blank(PER_COMMIT);
    for (const [i, { id, proposal }] of madeUp.entries()) {
      decisions.put(i, hashOf(HASH.id, first + i, id), 'APPROVED', 'QUORUM', 9000);
      if ((first + i) % NAMED_EVERY === 0) proposal.sender.set(recordKey(kernels, KIND, `${first + i}`));
      else hashOf(HASH.key, first + i, proposal.sender);
    }
    const proposals = ProposalList.of(kernels, madeUp);
    const index = commitOf(first, perSegment) as CommitIndex;
    const commit = { index, epoch: 0, timestampMs: 5 * index, digest: ZEROS };
    execute?.({ ...commit, decisions, proposals, members: [] });
    const isEnd = index % ARCHIVE_SEGMENT_COMMITS === 0;
    const rows = { commit: commit as unknown as Commit, digest: ZEROS, decisions, proposals, votes };
    archive.append(commit, VALIDATORS, isEnd, (writer) =>
      writeRows({ kernels, bodiesUpToMs: () => 0 }, writer, archive.indexes, rows, () => ''),
    );
    if (isEnd) sealNewest(archive, disk);
    for (const each of archive.indexes.all) while (archive.indexes.mergeStep(each, 1));
    if (index % (SEGMENTS_PER_SYNC * ARCHIVE_SEGMENT_COMMITS) === 0) await archive.sync();
  }
  await archive.close();
  return archive.lastCommit as CommitIndex;
}

function sealNewest({ catalog }: Archive, disk: ArchiveDirectory): void {
  const part = catalog.parts.at(-1)!;
  const { rows, root } = catalog.open(part).footer;
  const head = { ...part, signingEpoch: 0, entries: rows, chainId: ZEROS, lastDigest: ZEROS, root: fromHex(root) };
  const signatures = [0, 1, 2].map((author) => ({ author, signature: new Uint8Array(3309) }));
  const bytes = Buffer.concat([Buffer.alloc(4), encodeSeal({ head, signatures })]);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  disk.write(fileOf(part.first, 'seal'), 0, bytes);
}
