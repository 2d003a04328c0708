import { expect, test } from 'vitest';
import { windowSteps } from '../../src/cli/operator/window-steps.ts';
import { Agent } from '../../src/index.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';

const naming = (...texts) => texts.map((text) => expect.stringContaining(text));

test('the doctor names steps only for windows that code reads, or that it has lost', async () => {
  const agent = new Agent();
  const spent = { by: 'card', over: '1d', value: 'sum(amount)' };
  agent.use({ windows: [parseWindowSet({ kind: 'card', windows: { spent } })] });
  expect(windowSteps({ agent })).toEqual([]);
  agent.addCheck('screen', () => true, ['card'], { windows: [] });
  expect(windowSteps({ agent })).toEqual(naming('No rule, check or module names spent of card'));
  agent.addCheck('limit', () => true, ['card'], { windows: ['spent'] });
  expect(windowSteps({ agent })).toEqual(naming('no longer called', 'would lower spent', 'a sign or a fraction'));
  const schema = await schemaOf({ type: 'object', properties: { card: { type: 'string' } } });
  agent.use({ schemas: new Map([['card', schema]]) });
  expect(windowSteps({ agent })).toEqual(naming('no longer called', 'would lower spent'));
});
