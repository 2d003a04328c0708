import { expect, onTestFinished, test } from 'vitest';
import { EnsembleModel } from '../../src/agent/pooling/ensemble-model.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { Agent } from '../../src/validator/agent.ts';
import { openRules, ruleWarnings } from '../../src/validator/policy/rules.ts';

const ORDER = { kind: 'order', data: { amount: 5000, items: [{ price: 9 }] } };
const APPROVE = { verdict: 'approve', weight: 10 };

function newAgent() {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 30_000 });
  onTestFinished(() => agent.close());
  return agent;
}

const verdictOf = async (agent, record = ORDER) => (await agent.validateProposal(record))?.verdict ?? 'failed';

test.for([
  [true, 'approve'],
  [false, 'reject'],
  ['Too large.', 'reject'],
  ['', 'reject'],
  ['true', 'reject'],
  [{ review: 'Resembles X.' }, 'abstain'],
  [{ review: true }, 'failed'],
  [1, 'failed'],
  [undefined, 'failed'],
  [null, 'failed'],
  [APPROVE, 'failed'],
])('beside three heavy approvals, a check that answers %j gives %s', async ([answer, expected]) => {
  for (const check of [() => answer, async () => answer]) {
    const agent = newAgent();
    for (const name of 'abc') agent.addModule(name, APPROVE, ['*']);
    agent.addCheck('limit', check, ['order']);
    expect(await verdictOf(agent)).toBe(expected);
    expect(await verdictOf(agent, { kind: 'loan', data: {} })).toBe('approve');
  }
});

test('a check that passes approves nothing, and the start warns if nothing else can', async () => {
  const agent = newAgent();
  agent.addCheck('limit', () => true, ['order']);
  expect(await verdictOf(agent)).toBe('abstain');
  expect(ruleWarnings(agent.policy)).toEqual([expect.stringContaining('approves records of kind order')]);
  expect(ruleWarnings({ ...agent.policy, models: [{ kind: 'order' }] })).toEqual([]);
});

test('a check that asks for a person yields to every rejection of a check or rule', async () => {
  const agent = newAgent();
  agent.addCheck('names', () => ({ review: 'Resembles X.' }), ['order', 'loan']);
  agent.addCheck('limit', () => false, ['loan']);
  expect(await verdictOf(agent, { kind: 'loan', data: {} })).toBe('reject');
  expect(await agent.explain(ORDER)).toMatchObject({ modules: [{ name: 'names', reason: 'Resembles X.' }] });
  agent.use({
    rulebook: (await openRules({ rules: { order: [{ when: 'amount > 1', verdict: 'reject' }] } })).rulebook,
  });
  expect(await verdictOf(agent)).toBe('reject');
});

test('a check that never answers keeps its record from approval', async () => {
  const agent = newAgent();
  agent.configure({ timeoutPhase: 20 });
  agent.addModule('all', APPROVE);
  agent.addCheck('slow', () => new Promise(() => undefined), ['order']);
  expect(await verdictOf(agent)).toBe('failed');
});

test.for([[undefined], [[]], ['order'], [['Order']], [[undefined]], [['protocol/upgrade']]])(
  'a check for the kinds %j is refused',
  ([kinds]) => {
    const add = () => newAgent().addCheck('limit', () => true, kinds);
    expect(add).toThrow(expect.objectContaining({ code: 'MODULE_INVALID' }));
  },
);

test('the kind * means all records, and no change of the committee', async () => {
  const agent = newAgent();
  agent.addModule('all', APPROVE, ['*']);
  agent.addCheck('limit', ({ data }) => data.amount < 10, ['*']);
  expect(await verdictOf(agent)).toBe('reject');
  expect(await verdictOf(agent, { kind: 'loan', data: { amount: 1 } })).toBe('approve');
  expect(await verdictOf(agent, { kind: 'protocol/upgrade', data: {}, text: '' })).toBe('abstain');
});

test('the reasons name a check, and not a rule of the same name', async () => {
  const agent = newAgent();
  const rules = { order: [{ name: 'limit', when: 'amount < 0', verdict: 'reject' }] };
  agent.use({ rulebook: (await openRules({ rules })).rulebook });
  agent.addCheck('limit', () => 'Too large.', ['order']);
  expect((await agent.explain(ORDER)).modules).toEqual([
    { name: 'limit', verdict: 'reject', weight: 0, reason: 'Too large.', isCheck: true },
  ]);
});

function erase({ data }) {
  data.items.length = 0;
  data.amount = 0;
}

const harmless = (items) => Promise.resolve(items.map((item) => erase(item) ?? 0.01));
const mild = () => SimpleModel.of({ kind: 'order', input: ['amount'], weights: [0], bias: -9 });

test.for([
  ['module', (agent) => agent.addModule('own', (item) => erase(item) ?? APPROVE)],
  ['check', (agent) => agent.addCheck('own', (item) => erase(item) ?? true, ['order'])],
  ['model', (agent) => agent.addModel({ name: 'own', kind: 'order', score: harmless })],
  ['replaced score', (agent) => agent.addModel(Object.assign(mild(), { score: harmless }))],
])('a %s that changes its record does not blind a check', async ([, add]) => {
  const agent = newAgent();
  add(agent);
  agent.addCheck('empty', async ({ data }) => (await data).items.length === 0 || data.amount === 0, ['order']);
  const record = structuredClone(ORDER);
  expect(await verdictOf(agent, record)).toBe('reject');
  expect(record).toEqual(ORDER);
});

test('a module can hand a field to the next module', async () => {
  const agent = newAgent();
  agent.addModule('first', ({ data }) => Object.assign(data, { verdict: 'abstain', weight: 0, next: APPROVE }));
  agent.addModule('second', ({ data }) => data.next);
  expect(await verdictOf(agent)).toBe('approve');
});

test('an own model can prepare its copy for one of our models', async () => {
  const agent = newAgent();
  const inner = SimpleModel.of({ kind: 'order', input: ['amount'], weights: [1], bias: -9 });
  agent.addModel({ name: 'own', kind: 'order', score: (items) => harmless(items).then(() => inner.score(items)) });
  expect(await verdictOf(agent)).toBe('approve');
});

test('own models without sha256 are told apart by their names, also in an ensemble', () => {
  const agent = newAgent();
  agent.addModel(new EnsembleModel(['a', 'b'].map((name) => ({ name, kind: 'order', score: harmless }))));
  expect(new Set(agent.policy.models.map(({ sha256 }) => sha256)).size).toBe(2);
});
