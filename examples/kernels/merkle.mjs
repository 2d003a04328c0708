// A path proves that a root has a leaf at a position. `createTree` makes a tree whose leaves can change.
import { openKernels } from 'photon-quasar/wasm';

const { createTree, merkleRoot, merklePath, rootOfMerklePath } = await openKernels();
const leaves = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)];
const isRoot = (hash) => hash !== undefined && Buffer.compare(hash, merkleRoot(leaves)) === 0;

const path = merklePath(leaves, 1);
console.log(isRoot(rootOfMerklePath(leaves[1], path))); // true
console.log(isRoot(rootOfMerklePath(leaves[2], path))); // false

const tree = createTree();
for (const [position, leaf] of leaves.entries()) tree.set(position, leaf);
console.log(isRoot(tree.root())); // true
