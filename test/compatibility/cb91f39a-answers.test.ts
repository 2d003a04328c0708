import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';
import { filesOf } from './release.ts';

const files = filesOf('cb91f39a');

test.for([
  ['approved', { accepted: true, epoch: 0 }],
  ['rejected', { accepted: false, decision: { decision: 'REJECTED' } }],
  ['ruled', { decision: { decision: 'EXPIRED' }, ruling: { answer: 'APPROVE' } }],
  ['switched', { accepted: true, epoch: 2 }],
])('the answer %s of release 0.3.0 verifies, with its record', async ([name, facts]) => {
  const verifier = await openVerifier(files.json('genesis.json'));
  await verifier.follow(readFileSync(files.path('epochs.bin')));
  const answer = files.json(`${name}.json`);
  expect(await verifier.verifyAnswer(answer, { id: answer.id })).toMatchObject({ ...facts, record: answer.record });
});
