/** Fills an archive with made-up decisions on keyed records, through the code that a validator uses. */
import { crc32 } from 'node:zlib';
import { loadKernels } from '../../src/kernels/load.ts';
import { Archive } from '../../src/node/archive/archive.ts';
import { writeRows } from '../../src/node/archive/commit-rows.ts';
import { fileOf } from '../../src/node/archive/segment.ts';
import { DecisionList } from '../../src/protocol/blocks/decisions.ts';
import { RECORD_KIND } from '../../src/protocol/constants.ts';
import { encodeSeal } from '../../src/protocol/proofs/seal.ts';
import type { Commit } from '../../src/protocol/types.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';

export const VALIDATORS = 4;
export const PER_COMMIT = 50;
const NOTHING = new Uint8Array(0);
const ZEROS = new Uint8Array(32);
const APPROVAL = (1 << 14) + 9000;

/** 32 bytes that look like a hash. `kind` tells ids, keys and unknown hashes apart. Real hashes would take most of the time of a fill. */
export function hashOf(kind: number, number: number, into = new Uint8Array(32)): Uint8Array {
  let state = Math.imul(number, 0x9e3779b1) ^ Math.imul(kind, 0x85ebca6b);
  for (let at = 0; at < 32; at += 4) {
    state = Math.imul(state ^ (state >>> 16), 0x7feb352d) + kind;
    state = Math.imul(state ^ (state >>> 15), 0x846ca68b);
    for (let i = 0; i < 4; i++) into[at + i] = state >>> (24 - 8 * i);
  }
  return into;
}

export const HASH = { id: 1, key: 2, unknown: 3 } as const;

export function openArchive(directory: string): { readonly archive: Archive; readonly disk: ArchiveDirectory } {
  const disk = new ArchiveDirectory(directory);
  return {
    archive: new Archive({ kernels: loadKernels(), disk, log: () => undefined, onDamage: () => undefined }),
    disk,
  };
}

/** Writes `count` decisions without bodies, `perSegment` in each segment. Each segment gets a file of the size of a quorum's seal. */
export async function fill(directory: string, count: number, perSegment: number): Promise<void> {
  const { archive, disk } = openArchive(directory);
  const each = (value: number) => new Array<number>(PER_COMMIT * VALIDATORS).fill(value);
  const models = each(0).map((_, i) => `${i % VALIDATORS}`.repeat(16));
  const votes = {
    validators: VALIDATORS,
    proposers: each(1),
    rounds: each(1),
    ballots: each(APPROVAL),
    models,
    logits: each(60),
  };
  const proposals = Array.from({ length: PER_COMMIT }, () => {
    return {
      proposal: {
        version: 1,
        kind: RECORD_KIND,
        expiryMs: 1,
        sender: new Uint8Array(32),
        body: NOTHING,
        signature: NOTHING,
      },
    };
  });
  const numbers = { signingEpoch: 0, epoch: 0, first: 0, last: 0, lastTimeMs: 0, entries: 0 };
  const signatures = [0, 1, 2].map((author) => ({ author, signature: new Uint8Array(3309) }));
  const seal = encodeSeal({ head: { ...numbers, chainId: ZEROS, lastDigest: ZEROS, root: ZEROS }, signatures });
  const sealFile = Buffer.concat([Buffer.alloc(4), seal]);
  sealFile.writeUInt32LE(crc32(seal), 0);
  const id = new Uint8Array(32);
  for (let index = 1; index * PER_COMMIT <= count; index++) {
    const decisions = DecisionList.blank(PER_COMMIT);
    for (let i = 0; i < PER_COMMIT; i++) {
      const number = (index - 1) * PER_COMMIT + i;
      decisions.put(i, hashOf(HASH.id, number, id), 'APPROVED', 'QUORUM', 9000);
      hashOf(HASH.key, number, proposals[i]!.proposal.sender);
    }
    const commit = { index, epoch: 0, timestampMs: 1000 * index, digest: ZEROS };
    const isEnd = (index * PER_COMMIT) % perSegment === 0;
    const rows = { commit: commit as unknown as Commit, digest: ZEROS, decisions, proposals, votes };
    archive.append(commit, VALIDATORS, isEnd, (writer) => writeRows(writer, archive.indexes, rows, () => ''));
    if (isEnd) disk.write(fileOf(archive.catalog.parts.at(-1)!.first, 'seal'), 0, sealFile);
    for (const each of archive.indexes.all) while (archive.indexes.mergeStep(each, 1));
  }
  await archive.close();
}
