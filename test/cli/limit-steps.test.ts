import { expect, test } from 'vitest';
import { limitSteps } from '../../src/cli/operator/limit-steps.ts';
import { withPolicy } from '../../src/validator/policy/equip.ts';
import { fileOf } from '../tables/files.ts';

const json = (content) => fileOf(JSON.stringify(content));
const stepsOf = (settings) => withPolicy({ settings }, async ({ agent }) => limitSteps({ settings, agent }));
const SUM = { by: 'card', over: '1d', value: 'sum(amount)' };
const limited = (when, spent = SUM, file = { time: 'time', late: '1h' }) => ({
  windows: [json({ kind: 'card', ...file, windows: { spent } })],
  rules: { card: [{ when, verdict: 'veto' }] },
});
const schemaWith = (amount) => ({
  schemas: { card: json({ properties: { card: { type: 'string' }, time: { type: 'string' }, amount } }) },
});

test.each([
  [() => limited('spent > 9'), ['negative amount', 'capitals']],
  [() => ({ ...limited('spent > 9'), ...schemaWith({ type: 'number' }) }), ['negative amount', 'capitals']],
  [() => ({ ...limited('spent > 9'), ...schemaWith({ type: 'number', minimum: 0 }) }), ['capitals']],
  [() => ({ ...limited('spent > 9'), ...schemaWith({ type: 'number', minimum: -50 }) }), ['capitals']],
  [() => limited('spent > 3', { ...SUM, value: 'count' }, {}), ['capitals', 'new key']],
  [() => limited('spent < 9 && amount > 5'), []],
  [() => ({ review: { card: {}, loan: { sender: false }, order: { sender: true } } }), ['cases of card']],
])('the doctor names only the steps that limits and reviews need: %#', async (settings, words) => {
  expect(await stepsOf(settings())).toEqual(words.map((each) => expect.stringContaining(each)));
});
