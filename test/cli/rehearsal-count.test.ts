import { expect, test } from 'vitest';
import { opinionOf, VERDICT } from '../../src/agent/opinion.ts';
import { decide } from '../../src/backtest/rehearsal/count.ts';
import { makeCommittee } from '../support/chain.ts';
import { hashing } from '../support/hashing.ts';

const committee = makeCommittee(hashing);
const approving = opinionOf(Float64Array.of(0, 0), 0.9);

test.for(['quorum', 'pooled'])('a rehearsal by the rule %s counts no incomplete opinion as an approval', (rule) => {
  const decisionsWith = (...verdicts) => {
    const other = { ...approving, verdicts: Uint8Array.from(verdicts) };
    return [...decide(rule, committee, [approving, approving, other, null])];
  };
  expect(decisionsWith(VERDICT.APPROVE, VERDICT.APPROVE)).toEqual([VERDICT.APPROVE, VERDICT.APPROVE]);
  for (const verdicts of [[VERDICT.APPROVE, 0], [VERDICT.APPROVE, 4], [VERDICT.APPROVE]])
    expect(decisionsWith(...verdicts)).toEqual([VERDICT.ABSTAIN, VERDICT.ABSTAIN]);
});
