/** No part of a policy drops out of a vote in silence. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { DRIFT_PROPOSALS } from '../../src/agent/pooling/track-record.ts';
import { Agent, EnsembleModel, SimpleModel } from '../../src/index.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { Checks } from '../../src/validator/checks.ts';
import { equipAgent } from '../../src/validator/policy/equip.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const APPROVE = { verdict: 'approve', weight: 1 };
const BLOCK = { when: "payee == 'X'", verdict: 'veto' };

/** Its score is 0.001 at 0, 0.18 at 0.55, 0.4 at 0.66 and 0.95 at 1. */
const modelOf = (more = {}) => SimpleModel.of({ kind: 'order', input: ['risk'], weights: [10], bias: -7, ...more });

async function agentOf(models, settings = {}, addCode = () => undefined) {
  const agent = new Agent();
  for (const model of models) agent.addModel(model);
  addCode(agent);
  await equipAgent({ agent, settings, genesis: undefined, log: () => undefined }, new Checks());
  return agent;
}

const verdictOf = async (agent, data, kind = 'order') =>
  (await agent.validateProposal(recordData({ kind, data }))).verdict;

test.for(['alone', 'in an ensemble'])('a model that has drifted %s keeps its neighbour from approving', async (way) => {
  const models = [modelOf({ metrics: { brier: 0.01 } }), modelOf({ input: ['cash'] })];
  const agent = await agentOf(way === 'alone' ? models : [new EnsembleModel(models)]);
  expect(await verdictOf(agent, { risk: 0, cash: 0 })).toBe('approve');
  for (let i = 0; i < DRIFT_PROPOSALS; i++)
    agent.noteLabel(recordData({ kind: 'order', data: { risk: 0, cash: 0 } }), true);
  await vi.waitFor(() => expect(agent.modelProblems()).toHaveLength(1), 30_000);
  expect(await verdictOf(agent, { risk: 1, cash: 0 })).toBe('abstain');
  expect(await verdictOf(agent, { risk: 0, cash: 1 })).toBe('reject');
});

test.for([undefined, 'mean', 'worst'])('with combine %s, no rule or module replaces a silent model', async (way) => {
  const combine = way ? { order: way } : {};
  const ruled = await agentOf([modelOf({ kind: '*' })], { combine, rules: { order: [{ otherwise: 'approve' }] } });
  const coded = await agentOf([modelOf({ kind: '*' })], { combine }, (agent) => agent.addModule('all', APPROVE));
  for (const agent of [ruled, coded]) {
    expect(await verdictOf(agent, { risk: 0 })).toBe('approve');
    expect(await verdictOf(agent, {})).toBe('abstain');
  }
});

test('a model for every kind still leaves a record to another model', async () => {
  const agent = await agentOf([modelOf({ kind: '*' }), modelOf({ kind: '*', input: ['cash'] })]);
  expect(await verdictOf(agent, { cash: 0 })).toBe('approve');
});

test.for([
  ['a fixed verdict', APPROVE],
  ['a function', () => APPROVE],
])('%s without kinds approves only the kinds that the policy names', async ([, module]) => {
  const vetoing = await agentOf([], { rules: { order: [BLOCK] } }, (agent) => agent.addModule('all', module));
  const checking = await agentOf([], {}, (agent) => agent.addModule('all', module));
  expect(await verdictOf(checking, { payee: 'X' }, 'orders')).toBe('approve');
  checking.addCheck('payee', ({ data }) => data.payee !== 'X', ['order']);
  for (const agent of [vetoing, checking]) {
    expect(await verdictOf(agent, { payee: 'A' })).toBe('approve');
    expect(await verdictOf(agent, { payee: 'X' }, 'orders')).toBe('abstain');
    expect(agent.unjudged(recordData({ kind: 'orders', data: {} }))).toContain('It judges order.');
    expect(agent.ruleFor('orders')).toBeNull();
  }
});

test("a module for '*' approves all other kinds, and one without kinds can still reject them", async () => {
  const agent = await agentOf([], { rules: { order: [BLOCK] } }, (each) => each.addModule('all', APPROVE, ['*']));
  expect(await verdictOf(agent, {}, 'note')).toBe('approve');
  agent.addModule('none', { verdict: 'reject', weight: 10 });
  expect(await verdictOf(agent, {}, 'note')).toBe('reject');
});

test.for([
  ['check', (agent) => agent.addCheck('payee', () => false, ['orders'])],
  ['check, far from the right one', (agent) => agent.addCheck('payee', () => false, ['purchase'])],
  ['module', (agent) => agent.addModule('payee', () => APPROVE, ['oder'])],
  ['second model', (agent) => agent.addModel(modelOf({ kind: 'orders' }))],
])('the misspelt kind of a %s is refused', async ([, addCode]) => {
  await expect(agentOf([modelOf()], {}, addCode)).rejects.toMatchObject({ code: 'POLICY_IGNORED' });
});

/** A check of `order` that limits a window. The file of windows names `kind`. */
function agentWithWindowsOf(kind, windows, settings = {}) {
  const file = join(temporaryDirectory(), 'windows.json');
  const spent = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
  writeFileSync(file, JSON.stringify({ kind, windows: { spent } }));
  const limit = ({ data }) => !(windows.length > 0 && data.spent + data.amount > 1000);
  return agentOf([modelOf()], { windows: [file], ...settings }, (agent) =>
    agent.addCheck('limit', limit, ['order'], { windows }),
  );
}

test('windows under a misspelt kind are refused, because a check would compute without them', async () => {
  const refusal = { code: 'LIMIT_OPEN', message: expect.stringContaining('which the kind order lacks') };
  const vote = agentWithWindowsOf('orders', ['spent']).then((agent) =>
    verdictOf(agent, { risk: 0, card: 'A', amount: 9000 }),
  );
  await expect(vote).rejects.toMatchObject(refusal);
});

test.for([
  ['refund', {}],
  ['orders', { rules: { order: [], orders: [{ otherwise: 'approve' }] } }],
])('a check of order that reads no window can stand beside windows of %s with %j', async ([kind, settings]) => {
  expect(await verdictOf(await agentWithWindowsOf(kind, [], settings), { risk: 0, amount: 5 })).toBe('approve');
});

test.for([
  [['tier1', 'tier2'], {}],
  [['plan-a', 'plan-b'], {}],
  [['card', 'cart'], { rules: { card: [], cart: [] } }],
])('the similar kinds %j can both have a model', async ([kinds, settings]) => {
  const agent = await agentOf(
    kinds.map((kind) => modelOf({ kind })),
    settings,
  );
  for (const kind of kinds) expect(await verdictOf(agent, { risk: 0 }, kind)).toBe('approve');
});

test.for([
  [0.99, 0.55],
  [0.7, 0.66],
])('the written confidenceThreshold %s tightens the thresholds of a card and of the settings', async (row) => {
  const [confidenceThreshold, risk] = row;
  const pair = { approveBelow: 0.45, rejectAbove: 0.6 };
  for (const [model, settings] of [
    [modelOf({ thresholds: pair }), {}],
    [modelOf(), { thresholds: { order: pair } }],
  ]) {
    const loose = await agentOf([model], settings);
    const strict = await agentOf([model], { ...settings, confidenceThreshold });
    expect(await verdictOf(loose, { risk })).toBe('approve');
    expect(await verdictOf(strict, { risk })).toBe('abstain');
    expect(await verdictOf(strict, { risk: 0.8 })).toBe('reject');
    expect(strict.policy.id).not.toBe(loose.policy.id);
    const [{ thresholds }] = await strict.groundsOn([recordData({ kind: 'order', data: { risk } })], 30_000);
    expect(thresholds.approveBelow).toBeCloseTo(1 - confidenceThreshold);
  }
});

test('a written confidenceThreshold that tightens nothing leaves the id of the policy', async () => {
  const model = modelOf({ thresholds: { approveBelow: 0.1, rejectAbove: 0.2 } });
  expect((await agentOf([model], { confidenceThreshold: 0.7 })).policy.id).toBe((await agentOf([model])).policy.id);
});
