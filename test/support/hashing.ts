/** The hashing half of the kernels on node:crypto: a third implementation, for tests that need nothing but hashes. */
import { createHash } from 'node:crypto';
import type { Kernels } from '../../src/kernels/kernels.ts';
import { payloadReader } from '../../src/kernels/twin/payload.ts';
import { TwinTree } from '../../src/kernels/twin/tree.ts';

function sha3(...parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash('sha3-256');
  for (const part of parts) hash.update(part);
  return new Uint8Array(hash.digest());
}

/** RFC 6962 §2.1, as it is written there, from the hashes of the leaves. */
function merkleTop(hashes: readonly Uint8Array[]): Uint8Array {
  if (hashes.length === 0) return new Uint8Array(32);
  if (hashes.length === 1) return hashes[0]!;
  let split = 1;
  while (split * 2 < hashes.length) split *= 2;
  return sha3(Uint8Array.of(1), merkleTop(hashes.slice(0, split)), merkleTop(hashes.slice(split)));
}

function rootOfHashes(hashes: readonly Uint8Array[]): Uint8Array {
  const count = new Uint8Array(4);
  new DataView(count.buffer).setUint32(0, hashes.length, true);
  return sha3(Uint8Array.of(2), count, merkleTop(hashes));
}

function absent(): never {
  throw new Error('These kernels only hash.');
}

const rootOfLeaves = (leaves: readonly Uint8Array[]): Uint8Array => {
  return rootOfHashes(leaves.map((leaf) => sha3(Uint8Array.of(0), leaf)));
};

const sha3Each: Kernels['sha3_256Each'] = (prefix, items) => items.map((item) => sha3(prefix, item));

export const hashing: Kernels = {
  name: 'twin',
  verifies: false,
  sha3_256: sha3,
  sha3_256Each: sha3Each,
  sha3_256OfRecords: absent,
  readPayload: payloadReader({ sha3_256Each: sha3Each, merkleRootOfHashes: rootOfHashes }),
  merkleRoot: rootOfLeaves,
  merkleRootOfRecords: (records, bytes) => {
    return rootOfLeaves(
      Array.from({ length: records.length / bytes }, (_, i) => records.subarray(i * bytes, (i + 1) * bytes)),
    );
  },
  merkleRootOfHashes: rootOfHashes,
  shake128: absent,
  shake256: absent,
  merklePath: absent,
  rootOfMerklePath: absent,
  createTree: () => new TwinTree(sha3),
  createDag: absent,
  createTally: absent,
  createConflictSet: absent,
  createVerifier: absent,
  createNetwork: absent,
  createAggregator: absent,
};
