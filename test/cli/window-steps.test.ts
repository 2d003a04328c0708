import { expect, test } from 'vitest';
import { windowSteps } from '../../src/cli/operator/window-steps.ts';
import { Agent, SimpleModel } from '../../src/index.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';

test('the doctor names the steps of windows, and further ones if a check may read them', () => {
  const agent = new Agent();
  const naming = (...texts) => texts.map((text) => expect.stringContaining(text));
  expect(windowSteps({ agent })).toEqual([]);
  const spent = { by: 'card', over: '1d', value: 'sum(amount)' };
  agent.use({ windows: [parseWindowSet({ kind: 'card', windows: { spent } })] });
  agent.addModel(SimpleModel.of({ kind: 'card', input: ['amount'], weights: [1], bias: 0 }));
  expect(windowSteps({ agent })).toEqual([]);
  agent.addModel(SimpleModel.of({ kind: 'card', input: ['spent'], weights: [1], bias: 0 }));
  expect(windowSteps({ agent })).toEqual(naming('oldest bucket'));
  agent.addCheck('limit', () => true, ['card']);
  expect(windowSteps({ agent })).toEqual(naming('oldest bucket', 'counts: spent.', 'test the id', 'negative amount'));
});

test.each([
  ['since', true],
  ['count', false],
])('the doctor knows whether a model with a default for %s now needs the id: %s', (value, needsId) => {
  const agent = new Agent();
  agent.use({ windows: [parseWindowSet({ kind: 'card', windows: { gap: { by: 'card', over: '1d', value } } })] });
  agent.addModel(SimpleModel.of({ kind: 'card', input: ['default(gap, 0)'], weights: [1], bias: 0 }));
  expect(windowSteps({ agent }).some((step) => step.includes('first record: gap.'))).toBe(needsId);
});
