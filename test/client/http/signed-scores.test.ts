import { expect, test } from 'vitest';
import { logitByte } from '../../../src/agent/opinion.ts';
import { rangeOfSigned, shownVotesOf } from '../../../src/client/http/answer-votes.ts';

test.each([0, 1e-9, 0.000322, 0.036875, 0.5, 0.93, 0.9999, 1])('the range of a signed score holds p = %d', (p) => {
  const vote = { author: 0, verdict: 'APPROVE', policy: new Uint8Array(32), confidence: 0, logit: logitByte(p) };
  const shown = { decision: { decision: 'REJECTED' }, archived: { votes: [] } };
  const [signed] = shownVotesOf([vote], { validators: [{ name: 'alice' }] }, shown).signedScores;
  const [least, most] = rangeOfSigned(signed.p);
  expect(least).toBeLessThanOrEqual(p);
  expect(most).toBeGreaterThanOrEqual(p);
  expect(most - least).toBeLessThan(1 / 64);
});
