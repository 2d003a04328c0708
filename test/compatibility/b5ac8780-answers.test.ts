import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';
import { filesOf } from './release.ts';

const files = filesOf('b5ac8780');

test.for([
  ['approved', { accepted: true, epoch: 0 }],
  ['rejected', { accepted: false, decision: { decision: 'REJECTED' } }],
  ['ruled', { decision: { decision: 'EXPIRED' }, ruling: { answer: 'APPROVE' } }],
  ['masked', { accepted: true, plain: { key: 'T-1', data: { customer: 'Zoë Müller', payee: 'DE89 3704' } } }],
  ['masked-rejected', { accepted: false, plain: { key: 'T-2', data: { payee: 'gb29nwbk6016' } } }],
  ['shared-key', { accepted: true, plain: { kind: 'masked.invoice', key: 'I-1' } }],
])('the answer %s of release 0.4.0 verifies, with its record', async ([name, facts]) => {
  const verifier = await openVerifier(files.json('genesis.json'));
  const answer = files.json(`${name}.json`);
  expect(await verifier.verifyAnswer(answer, { id: answer.id })).toMatchObject({ ...facts, record: answer.record });
});
