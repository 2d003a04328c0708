import { expect, test } from 'vitest';
import { windowSteps } from '../../src/cli/operator/window-steps.ts';
import { Agent } from '../../src/index.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';

test('the doctor names the steps of windows, and further ones if a check may read them', () => {
  const agent = new Agent();
  const naming = (...texts) => texts.map((text) => expect.stringContaining(text));
  expect(windowSteps({ agent })).toEqual([]);
  const spent = { by: 'card', over: '1d', value: 'sum(amount)' };
  agent.use({ windows: [parseWindowSet({ kind: 'card', windows: { spent } })] });
  expect(windowSteps({ agent })).toEqual(naming('oldest bucket'));
  agent.addCheck('limit', () => true, ['card']);
  expect(windowSteps({ agent })).toEqual(naming('oldest bucket', 'counts: spent.', 'negative amount'));
});
