import { expect, test } from 'vitest';
import { Agent, SimpleModel } from '../../../src/index.ts';
import { doubleThresholdsIn } from '../../../src/validator/policy/thresholds.ts';

test("the advice on two pairs of thresholds keeps a setting that was chosen for a kind's several models", () => {
  const agent = new Agent();
  const model = { kind: 'order', input: ['risk'], weights: [1], bias: 0 };
  agent.configure({ thresholds: { order: { approveBelow: 0.05, rejectAbove: 0.4 } } });
  agent.addModel(SimpleModel.of({ ...model, thresholds: { approveBelow: 0.3, rejectAbove: 0.9 } }));
  expect(doubleThresholdsIn(agent.policy)).toEqual([expect.stringContaining('Remove that setting.')]);
  agent.addModel(SimpleModel.of(model));
  expect(doubleThresholdsIn(agent.policy)).toEqual([expect.stringContaining('together, remove the thresholds of')]);
});
