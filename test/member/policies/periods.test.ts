import { expect, test } from 'vitest';
import { withPeriods } from '../../../src/member/policies/periods.ts';
import { agentWith, judgeAt, QUESTION } from '../../agent/llm/judge.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

test('a policy that an earlier release has stored without its question gets it once, under the same id', () => {
  const { policy } = agentWith(judgeAt('http://127.0.0.1:1/v1')).agent;
  const earlier = { ...policy, models: policy.models.map(({ question: _, ...model }) => model) };
  const all = withPeriods(temporaryDirectory(), (periods) => {
    for (const [i, each] of [earlier, policy, policy, earlier].entries()) periods.begin(each, 1000 * i);
    return periods.all(policy.id);
  });
  expect(all.map((period) => period.policy.models[0].question?.text)).toEqual([undefined, QUESTION]);
});
