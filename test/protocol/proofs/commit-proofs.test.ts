import { expect, test } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { decisionLeaf } from '../../../src/protocol/blocks/commit.ts';
import { CommitProofs } from '../../../src/protocol/proofs/commit-proofs.ts';
import { merklePath } from '../../../src/protocol/proofs/merkle-path.ts';
import { encodeProof } from '../../../src/protocol/proofs/proof.ts';
import type { ProposalId } from '../../../src/protocol/types.ts';

const kernels = loadKernels();
const certificate = { commits: [], entries: [] };

test.each([1, 2, 3, 5, 6, 8, 13, 33])('a shared tree of %i decisions gives the bytes of single proofs', (count) => {
  const decisions = Array.from({ length: count }, (_, i) => {
    const id = new Uint8Array(32).fill(i) as ProposalId;
    return { id, decision: 'APPROVED', reason: 'QUORUM', confidence: i, receipt: 0 } as const;
  });
  const leaves = decisions.map((decided) => decisionLeaf(decided, 0));
  const proofs = new CommitProofs(kernels, certificate, leaves);
  for (const [i, decided] of decisions.entries()) {
    const single = encodeProof({ certificate, decided, path: merklePath(kernels, leaves, i) });
    expect(toHex(proofs.proofAt(i))).toBe(toHex(single));
  }
  expect(() => proofs.pathAt(count)).toThrow(expect.objectContaining({ code: 'PROOF_POSITION' }));
});
