import { expect, test } from 'vitest';
import { opinionOf, VERDICT } from '../../src/agent/opinion.ts';
import { generator } from '../../src/agent/training/random.ts';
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

test.for(['quorum', 'pooled'])('by the rule %s, each of many records gets the decision that it gets alone', (rule) => {
  const random = generator(1);
  const scoreOf = () => [0.001, 0.02, 0.09, 0.5, 0.91, 0.999][Math.floor(6 * random())];
  const scores = [0, 1, 2].map(() => Float64Array.from({ length: 300 }, scoreOf));
  const decisionsOn = (from, to) => {
    const [shared, ...others] = scores.map((p) => opinionOf(p.subarray(from, to), 0.9));
    return [...decide(rule, committee, [shared, shared, ...others])];
  };
  const alone = Array.from({ length: 300 }, (_, i) => decisionsOn(i, i + 1)[0]);
  expect(decisionsOn(0, 300)).toEqual(alone);
  expect(new Set(alone).size).toBe(3);
});
