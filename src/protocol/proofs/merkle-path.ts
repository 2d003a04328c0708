/**
 * A Merkle path proves that a leaf is at its place in a tree of which only the root is known. The tree is that of `kernels.merkleRoot`. The
 * kernels compute the hashes, and this file refuses paths of a wrong form.
 */
import { PqError } from '../../common/errors.ts';
import type { Kernels, MerklePath } from '../../kernels/kernels.ts';
import { MAX_PATH_SIBLINGS } from '../constants.ts';
import { refuseAbove } from '../ssz.ts';

/** The path of leaf `position`. Throws `PROOF_POSITION` when there is no such leaf. */
export function merklePath(kernels: Kernels, leaves: readonly Uint8Array[], position: number): MerklePath {
  requirePosition(position, leaves.length);
  return kernels.merklePath(leaves, position);
}

/**
 * The root of the tree that has `leaf` where the path says. Throws `PROOF_POSITION` for a place outside of the tree,
 * `PROOF_PATH` unless there are exactly the siblings that this place needs, and `SSZ_LIMIT` for too many.
 */
export function rootOfPath(kernels: Kernels, leaf: Uint8Array, path: MerklePath): Uint8Array {
  const { position, count, siblings } = path;
  refuseAbove(siblings.length, MAX_PATH_SIBLINGS);
  requirePosition(position, count);
  const root = kernels.rootOfMerklePath(leaf, path);
  if (root !== undefined) return root;
  throw new PqError('PROOF_PATH', 'The path does not have the siblings that its leaf needs.', {
    position,
    count,
    siblings: siblings.length,
  });
}

export function requirePosition(position: number, count: number): void {
  if (position < count) return;
  throw new PqError('PROOF_POSITION', 'The path names a position that the tree does not have.', { position, count });
}
