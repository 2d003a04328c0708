import { expect, onTestFinished, test } from 'vitest';
import { Agent, SimpleModel } from '../../src/index.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';
import { compareVotes } from '../../src/validator/policy/vote-changes.ts';

const RECORDS = [10, 20, 30, 200].map((amount) => recordData({ kind: 'loan', data: { amount } }));
const model = (weight, bias, field = 'amount') =>
  SimpleModel.of({ kind: 'loan', input: [field], weights: [weight], bias });

async function textAfter(change, recent = () => RECORDS) {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  const first = model(1, -100);
  agent.addModel(first);
  const changes = await compareVotes(agent, recent);
  await agent.changeModels({ add: [first], ...change });
  return (await changes()).join(' ');
}

test('a reload counts the recent records whose votes change, in each direction', async () => {
  expect(await textAfter({ add: [model(-1, 100)] })).toBe(
    'Recent records of loan that would get another vote: 4 of 4 (3 from approve to reject, 1 from reject to approve).',
  );
  expect(await textAfter({ add: [model(1, -30)] })).toContain('1 of 4 (1 from approve to abstain).');
  expect(await textAfter({ add: [model(1, -101)] })).toContain(': 0 of 4.');
  const thresholds = { loan: { approveBelow: 1e-37, rejectAbove: 0.5 } };
  expect(await textAfter({ config: { thresholds } })).toContain('2 of 4 (2 from approve to abstain).');
  expect(await textAfter({})).toBe('');
});

test('a record whose windows were not kept is not counted as an abstention', async () => {
  const set = parseWindowSet({ kind: 'loan', windows: { n: { by: 'amount', over: '1h', value: 'count' } } });
  const recent = () => RECORDS.map((item, i) => withWindows(item, set, [i === 0 ? 'unknown' : 1]));
  const text = await textAfter({ add: [model(1, -100, 'n')], windows: [set] }, recent);
  expect(text).toContain('another vote: 1 of 3');
  expect(text).toContain('not compared: 1, because their windows');
});

test('a comparison that fails does not stop the change', async () => {
  const damaged = () => {
    throw new Error('The log is damaged.');
  };
  expect(await textAfter({ add: [model(1, -30)] }, damaged)).toMatch(/not compared.*The log is damaged/);
});
