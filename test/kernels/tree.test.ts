import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { hashing } from '../support/hashing.ts';
import { codeOf } from './codes.ts';
import { variants } from './variants.ts';

/** More than all leaves that a kernel hashes together. */
const BIG_BYTES = 300_000;

describe.each(variants)('a tree of $name', (kernels) => {
  test('has the root and the paths of a tree that is made anew, after any changes in any order', async () => {
    const change = fc.record({ at: fc.nat(80), data: fc.uint8Array({ maxLength: 300 }), look: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 120 }), (changes) => {
        const tree = kernels.createTree();
        const leaves: Uint8Array[] = [];
        for (const { at, data, look } of changes) {
          const position = Math.min(at, leaves.length);
          leaves[position] = data;
          tree.set(position, data);
          expect(tree.size).toBe(leaves.length);
          if (!look) continue;
          const root = Buffer.from(hashing.merkleRoot(leaves));
          expect(Buffer.from(tree.root())).toEqual(root);
          for (const [i, leaf] of leaves.entries()) {
            const path = { position: i, count: leaves.length, siblings: tree.path(i) };
            expect(Buffer.compare(kernels.rootOfMerklePath(leaf, path)!, root)).toBe(0);
          }
        }
        expect(Buffer.from(tree.root())).toEqual(Buffer.from(hashing.merkleRoot(leaves)));
      }),
      { numRuns: 40 },
    );
  });

  test('takes more leaves between two roots than it hashes together, and leaves of any size', () => {
    const tree = kernels.createTree();
    const leaves = Array.from({ length: 2500 }, (_, i) => new Uint8Array(i === 2100 ? BIG_BYTES : i % 150).fill(i));
    for (const [i, leaf] of leaves.entries()) tree.set(i, leaf);
    expect(Buffer.from(tree.root())).toEqual(Buffer.from(hashing.merkleRoot(leaves)));
    for (const i of [2499, 0, 1234]) {
      leaves[i] = Uint8Array.of(7);
      tree.set(i, leaves[i]);
    }
    expect(Buffer.from(tree.root())).toEqual(Buffer.from(hashing.merkleRoot(leaves)));
  });

  test('keeps a leaf as it was when it was set', () => {
    const tree = kernels.createTree();
    const data = Uint8Array.of(1);
    tree.set(0, data);
    data[0] = 2;
    expect(Buffer.from(tree.root())).toEqual(Buffer.from(hashing.merkleRoot([Uint8Array.of(1)])));
  });

  test('refuses a leaf behind a gap', () => {
    const tree = kernels.createTree();
    for (const position of [1, -1, 0.5])
      expect(codeOf(() => tree.set(position, Uint8Array.of(0)))).toBe('KERNEL_ARGUMENT');
    expect(tree.size).toBe(0);
  });
});
