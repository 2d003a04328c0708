import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';
import { released, releasedJson } from './release.ts';

const proofOf = (name: string) => new Uint8Array(Buffer.from(releasedJson(name).proof, 'base64'));
const bytesOf = (name: string) => new Uint8Array(readFileSync(released(name)));

test('proofs of release 0.1.0-b verify, with the decisions that they had then', async () => {
  const verifier = await openVerifier(releasedJson('genesis.json'));
  expect(verifier.chainId).toBe('f1048d7d9ca8e2a4d66098c069c8a1d4eb76f4cb887e4e0298371417501a5c96');
  const { id } = releasedJson('approved.json');
  expect(await verifier.verifyProof(bytesOf('proof.bin'), id)).toMatchObject({
    decision: { id, decision: 'APPROVED' },
  });
  expect(await verifier.verifyProof(proofOf('rejected.json'))).toMatchObject({ decision: { decision: 'REJECTED' } });
  expect(await verifier.verifyModel(proofOf('shared-model.json'))).toMatchObject({ commit: { index: 23 } });
});

test('a chain of epochs of release 0.1.0-b leads to the proofs of the next epoch', async () => {
  const verifier = await openVerifier(releasedJson('genesis.json'));
  await verifier.follow(bytesOf('epochs.bin'));
  expect(await verifier.verifyProof(proofOf('next-epoch.json'))).toMatchObject({
    decision: { decision: 'APPROVED' },
    epoch: 1,
  });
});
