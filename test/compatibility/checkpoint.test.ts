import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';

const fixture = (name: string) => readFileSync(new URL(`fixtures/checkpoint-1/${name}`, import.meta.url));
const jsonOf = (name: string) => JSON.parse(fixture(name).toString());

test('a checkpoint of format 1 keeps its digest in any order of fields, covers its proof, and refuses a forged one', async () => {
  const checkpoint = Object.fromEntries(Object.entries(jsonOf('checkpoint.json')).reverse());
  const verifier = await openVerifier(jsonOf('genesis.json'), { checkpoint });
  await verifier.follow(fixture('epochs.bin'));
  expect(await verifier.verifyAnswer(jsonOf('covered.json'))).toMatchObject({
    decision: { decision: 'REJECTED' },
    record: { key: 'loan-17' },
    checkpoint: { digest: '131a c980 2e5d d5ea 3df9 edfd fcdc fef6 9c83 afbb', range: '1-7', covers: true },
  });
  await expect(verifier.verifyProof(fixture('forged.bin'))).rejects.toMatchObject({ code: 'PROOF_UNCOVERED' });
});
