import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';
import { filesOf } from './release.ts';

const files = filesOf('4aeb16b5');

test.for([
  ['approved', 'APPROVE'],
  ['rejected', 'REJECT'],
  ['ruled', 'ABSTAIN'],
  ['masked', 'APPROVE'],
  ['shared-key', 'APPROVE'],
])('the answer %s of release 0.6.0 verifies, with its record and its signed vote', async ([name, verdict]) => {
  const verifier = await openVerifier(files.json('genesis.json'));
  const answer = files.json(`${name}.json`);
  const shown = await verifier.verifyAnswer(answer, { id: answer.id });
  expect(shown).toMatchObject({ verified: true, act: answer.act, record: answer.record, signedVotes: [{ verdict }] });
});
