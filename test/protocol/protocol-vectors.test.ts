import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { fromHex, toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { decodeBlock, decodeOldBlock } from '../../src/protocol/blocks/block.ts';
import { commitDigest, decodeCommit } from '../../src/protocol/blocks/commit.ts';
import { identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { parseGenesis } from '../../src/protocol/committee/genesis.ts';
import { checkCertificate, decodeCertificate } from '../../src/protocol/proofs/certificate.ts';
import { checkModelProof, decodeModelProof } from '../../src/protocol/proofs/model-proof.ts';
import { stateHash } from '../../src/protocol/proofs/model-state.ts';
import { hashing } from '../support/hashing.ts';
import { protocolVectors } from '../support/protocol-vectors.ts';

const vectors: ReturnType<typeof protocolVectors> = JSON.parse(
  readFileSync(new URL('protocol-vectors.json', import.meta.url), 'utf8'),
);

describe('protocol-vectors.json', () => {
  it('is what this implementation makes, with the core and with OpenSSL for hashing', () => {
    expect(JSON.parse(JSON.stringify(protocolVectors(loadKernels())))).toEqual(vectors);
    expect(JSON.parse(JSON.stringify(protocolVectors(hashing)))).toEqual(vectors);
  });

  it('is read back to the digests that it names', () => {
    const committee = committeeOf(hashing, parseGenesis(JSON.parse(vectors.genesis.canonicalJson)));
    expect(toHex(committee.chainId)).toBe(vectors.genesis.chainId);
    for (const { bytes, digest } of vectors.blocks) {
      expect(toHex(decodeBlock(hashing, fromHex(bytes)).ref.digest)).toBe(digest);
    }
    const { deletedBodies } = vectors;
    for (const bytes of [deletedBodies.block, deletedBodies.blockWithout]) {
      const { ref, payload } = decodeOldBlock(hashing, fromHex(bytes));
      expect([toHex(ref.digest), toHex(payload.idOf(1))]).toEqual([deletedBodies.digest, deletedBodies.id]);
    }
    expect(toHex(identifyProposal(hashing, fromHex(vectors.proposal.bytes)).id)).toBe(vectors.proposal.id);
    const commit = decodeCommit(fromHex(vectors.commit.bytes));
    expect(toHex(commitDigest(hashing, commit))).toBe(vectors.commit.digest);
    const certificate = decodeCertificate(fromHex(vectors.certificate.bytes));
    expect(checkCertificate(hashing, committee, certificate).stake).toBe(vectors.certificate.stake);
    const model = decodeModelProof(fromHex(vectors.model.proof));
    checkModelProof(hashing, model);
    expect(toHex(stateHash(hashing, model.name, model.head))).toBe(vectors.model.hash);
  });
});
