/**
 * Merkle roots and paths as {@link Kernels} defines them. Pairing neighbours level by level and passing an odd last one up
 * unchanged gives the same tree as the recursive split of RFC 6962 §2.1 at the largest power of two.
 */
import { checkDigests, checkPosition, DIGEST_BYTES, isPathPossible, recordsIn } from '../checks.ts';
import type { Kernels } from '../kernels.ts';

const LEAF = Uint8Array.of(0);
const NODE = Uint8Array.of(1);
const ROOT = Uint8Array.of(2);

type MerkleKernels = Pick<
  Kernels,
  'merkleRoot' | 'merkleRootOfHashes' | 'merkleRootOfRecords' | 'merklePath' | 'rootOfMerklePath'
>;

/** Merkle roots and paths over any SHA3-256. */
export function merkleOver(sha3_256: Kernels['sha3_256']): MerkleKernels {
  const rootOf = (count: number, top: Uint8Array): Uint8Array => {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setUint32(0, count, true);
    return sha3_256(ROOT, bytes, top);
  };

  /** Replaces the first `width` nodes of `level` by their parents. Returns the number of parents. */
  const fold = (level: Uint8Array[], width: number): number => {
    for (let i = 0; i + 1 < width; i += 2) level[i >> 1] = sha3_256(NODE, level[i]!, level[i + 1]!);
    if (width & 1) level[width >> 1] = level[width - 1]!;
    return (width + 1) >> 1;
  };

  const merkleRootOfHashes = (leafHashes: readonly Uint8Array[]): Uint8Array => {
    checkDigests(leafHashes);
    const level = [...leafHashes];
    for (let width = level.length; width > 1;) width = fold(level, width);
    return rootOf(leafHashes.length, level[0] ?? new Uint8Array(DIGEST_BYTES));
  };

  const merkleRoot = (leaves: readonly Uint8Array[]): Uint8Array => {
    return merkleRootOfHashes(leaves.map((leaf) => sha3_256(LEAF, leaf)));
  };

  return {
    merkleRoot,
    merkleRootOfHashes,
    merkleRootOfRecords: (records, recordBytes) => merkleRoot([...recordsIn(records, recordBytes)]),

    merklePath(leaves, position) {
      checkPosition(position, leaves.length);
      const level = leaves.map((leaf) => sha3_256(LEAF, leaf));
      const siblings: Uint8Array[] = [];
      for (let width = level.length, at = position; width > 1; at >>= 1) {
        if ((at ^ 1) < width) siblings.push(level[at ^ 1]!);
        width = fold(level, width);
      }
      return { position, count: leaves.length, siblings };
    },

    rootOfMerklePath(leaf, path) {
      if (!isPathPossible(path)) return undefined;
      const { count, siblings } = path;
      let node = sha3_256(LEAF, leaf);
      let used = 0;
      // Positions are u32. `Math` halves them, because bit operations would treat the large ones as negative.
      for (let at = path.position, width = count; width > 1; at = Math.floor(at / 2), width = Math.ceil(width / 2)) {
        const isRight = at % 2 === 1;
        if (!isRight && at === width - 1) continue;
        const sibling = siblings[used++];
        if (sibling === undefined) return undefined;
        node = isRight ? sha3_256(NODE, sibling, node) : sha3_256(NODE, node, sibling);
      }
      return used === siblings.length ? rootOf(count, node) : undefined;
    },
  };
}
