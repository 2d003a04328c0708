import { expect, test } from 'vitest';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { weightsOf } from '../../../src/app/learning/model-spec.ts';
import { Agent, SimpleModel } from '../../../src/index.ts';
import { PrivateCopy } from '../../../src/member/learning/private-copy.ts';
import { PrivateLabels } from '../../../src/member/learning/private-labels.ts';
import { SharedVoter } from '../../../src/member/learning/shared-voter.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { kernels } from './member.ts';

const untrained = SimpleModel.untrained({ kind: 'order', input: ['amount'], ranges: { amount: [0, 1000] } });
const { spec } = untrained;
const order = (amount, more = {}) => ({ kind: 'order', data: { amount, ...more } });
const ordersOf = (length, isBad = (amount) => amount > 700) =>
  Array.from({ length }, (_, i) => (i * 377) % 1000).map((amount) => ({ ...order(amount), reject: isBad(amount) }));
const SOON = { timeout: 60_000 };

function copyOf(items) {
  const labels = new PrivateLabels(spec);
  const add = (more) => more.map((item) => labels.add(item));
  add(items);
  const copy = new PrivateCopy(kernels, spec, () => labels);
  return { copy, add, doubts: (...amounts) => copy.findDoubts(amounts.map((amount) => recordData(order(amount)))) };
}

test('a copy of fifty labels doubts the bad records, and few good ones', async () => {
  const { doubts } = copyOf(ordersOf(50));
  expect(await doubts(800, 900, 990)).toEqual([true, true, true]);
  expect(await doubts(...Array.from({ length: 60 }, (_, i) => 10 * i))).not.toContain(true);
});

test('a copy doubts nothing without bad labels, and learns from the first ones at once', async () => {
  const all = ordersOf(2000);
  const { add, doubts } = copyOf(all.filter(({ reject }) => !reject));
  expect(await doubts(950)).toEqual([false]);
  add(all.filter(({ reject }) => reject).slice(0, 30));
  expect(await doubts(100, 950)).toEqual([false, true]);
});

test('a copy answers only after it has learned from labels that have more than doubled', async () => {
  const { add, doubts } = copyOf(ordersOf(100).filter(({ data }) => data.amount >= 100));
  expect(await doubts(20)).toEqual([false]);
  add(ordersOf(1000, (amount) => amount > 700 || amount < 100));
  expect(await doubts(20, 400)).toEqual([true, false]);
});

test('a copy ignores the first weights', async () => {
  const labels = new PrivateLabels(spec);
  for (const item of ordersOf(200)) labels.add(item);
  const weights = Buffer.from(new Float32Array(weightsOf(spec)).fill(-5000).buffer).toString('hex');
  const copy = new PrivateCopy(kernels, { ...spec, weights }, () => labels);
  expect(await copy.findDoubts([order(100), order(950)].map(recordData))).toEqual([false, true]);
});

/** The shared model is right about all labels, and approves every record with a mark. */
async function agentOf(own, findDoubts?) {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 30_000 });
  if (own) agent.addModel(own);
  const score = async (items) => items.map(({ data }) => (data.amount > 700 && !data.mark ? 0.999 : 0.0001));
  const { beginsAs } = new SharedVoter(kernels, () => ({ spec }));
  agent.shareModel({ name: 'shared model', kind: 'order', sha256: '0'.repeat(64), score, beginsAs, findDoubts });
  for (const item of ordersOf(500)) agent.noteLabel(recordData(item), item.reject);
  await expect.poll(() => agent.isSharing('order'), SOON).toBe(true);
  const verdictOn = async (record) => (await agent.validateProposal(record))?.verdict;
  return { agent, verdictOn };
}

const ownOf = (scoreOf) => ({ name: 'own', kind: 'order', score: async (all) => all.map(({ data }) => scoreOf(data)) });

test.for([untrained, undefined])('the copy guards an agent without a trained model: %#', async (own) => {
  const { copy } = copyOf(ordersOf(500));
  const { verdictOn } = await agentOf(own, (items) => copy.findDoubts(items));
  expect(await verdictOn(order(50))).toBe('approve');
  expect(await verdictOn(order(950))).toBe('reject');
  expect(await verdictOn(order(950, { mark: true }))).toBe('abstain');
});

test.for([
  ['is not ready', () => new Promise(() => undefined)],
  ['fails', () => Promise.reject(new Error('broken'))],
])('while the copy %s, an agent rejects but does not approve', async ([, findDoubts]) => {
  const { agent } = await agentOf(untrained, findDoubts);
  const { verdicts, failed } = await agent.opine([order(50), order(950)].map(recordData), 1000, 0, 2000);
  expect({ verdicts: [...verdicts], failed: failed[0] }).toEqual({
    verdicts: [VERDICT.ABSTAIN, VERDICT.REJECT],
    failed: 1,
  });
});

test('an own model guards in place of the copy, also with combine: mean', async () => {
  const own = ownOf(({ amount }) => (amount > 900 ? 0.6 : 0.05));
  const { agent, verdictOn } = await agentOf(own, async (items) => items.map(() => true));
  agent.configure({ combine: { order: 'mean' } });
  expect(await verdictOn(order(50))).toBe('approve');
  expect(await verdictOn(order(950, { mark: true }))).toBe('abstain');
  expect(agent.stats().doubts).toBeUndefined();
});

test('the status names an own model that holds back many good records, until it is replaced', async () => {
  const { agent } = await agentOf(ownOf(({ amount }) => (amount < 200 || amount > 900 ? 0.5 : 0.1)));
  await expect
    .poll(() => agent.stats().doubts, SOON)
    .toEqual([expect.stringMatching(/own: It holds back \d+ of 250 good/)]);
  await agent.replaceModel(agent.models()[0], { ...ownOf(() => 0.1), name: 'better' });
  expect(agent.stats().doubts).toBeUndefined();
});
