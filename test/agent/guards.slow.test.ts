import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { logit } from '../../src/agent/calibration.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, EnsembleModel, SimpleModel, startNode } from '../../src/index.ts';
import { guardWarnings } from '../../src/validator/policy/guard-warnings.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile } from '../records/policy-node.ts';

const LOW = { thresholds: { approveBelow: 0.005, rejectAbove: 0.01 } };
const LOWER = { thresholds: { approveBelow: 0.001, rejectAbove: 0.002 } };
const MEAN = { combine: { order: 'mean' } };
const WORST = { combine: { order: 'worst' } };

/** The field holds the model's log-odds. */
const fileOf = (field, card) => ({ kind: 'order', input: [field], weights: [1], bias: 0, ...card });
const reads = (fields, card) => Array.from(fields, (field) => SimpleModel.of(fileOf(field, card), field));
const scores = (fields, p) => Object.fromEntries(Array.from(fields, (field) => [field, logit(p)]));
const order = (data) => ({ kind: 'order', data });

function agentOf(models, config = {}) {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 5000, ...config });
  for (const model of models) agent.addModel(model);
  return agent;
}

const voteOf = async (models, data, config) => (await agentOf(models, config).validateProposal(order(data))).verdict;

test('four models that each reject also reject together', async () => {
  const data = { ...scores('wxy', 0.012), ...scores('z', 0.99) };
  expect(await voteOf([...reads('wxy', LOW), ...reads('z')], data)).toBe('reject');
});

test('seven models that each approve also approve together', async () => {
  const data = { ...scores('pqrst', 0.28), ...scores('uv', 0.0008) };
  expect(await voteOf([...reads('pqrst'), ...reads('uv', LOWER)], data)).toBe('approve');
});

test("a model without a score has no part in its ensemble's thresholds", async () => {
  expect(await voteOf([new EnsembleModel([...reads('x', LOW), ...reads('z')])], scores('x', 0.03))).toBe('reject');
});

test('a rejection and an abstention give no approval', async () => {
  const data = { ...scores('x', 0.011), ...scores('z', 0.12) };
  expect(await voteOf([...reads('x', LOW), ...reads('z')], data, { confidenceThreshold: 0.9 })).toBe('abstain');
});

test.for([-6.2, -5.6])('a harmless list with the log-odds %d hides no bad record', async (x) => {
  const models = [...reads('z'), ...reads('x', { each: 'items' }), ...reads('xy', { each: 'refunds' })];
  expect(await voteOf(models, { z: 8, items: [{ x: -6 }], refunds: [{ x, y: -6.2 }] })).toBe('reject');
});

test.for([[[]], [[{ x: -9 }]]])('two doubtful lists add up, also beside the list %j', async ([c]) => {
  const models = [...reads('z'), ...['a', 'b', 'c'].flatMap((each) => reads('x', { each }))];
  expect(await voteOf(models, { z: -3, a: [{ x: 1 }], b: [], c }, MEAN)).toBe('approve');
  expect(await voteOf(models, { z: -3, a: [{ x: 1 }], b: [{ x: 1 }], c }, MEAN)).toBe('abstain');
});

test.for([
  [{ order: 'worst' }, 'reject'],
  [{ '*': 'worst' }, 'reject'],
  [{ '*': 'worst', order: 'mean' }, 'approve'],
  [{ loan: 'worst' }, 'abstain'],
  [{}, 'abstain'],
])('with combine %j, a sure approval and a rejection give %s', async ([combine, verdict]) => {
  expect(await voteOf(reads('xz'), { x: -8, z: 2 }, { combine })).toBe(verdict);
});

test('with worst, an empty list objects to nothing, and an ensemble is one guard', async () => {
  const models = [new EnsembleModel(reads('xz')), ...reads('y', { each: 'items' })];
  expect(await voteOf(models, { x: -8, z: 0.5, items: [] }, WORST)).toBe('approve');
  expect(await voteOf(models, { x: -8, z: 2, items: [] }, WORST)).toBe('abstain');
});

test.for([
  ['of one kind', reads('xz')],
  ['without a kind', reads('xz', { kind: undefined })],
  ['in an ensemble', [new EnsembleModel(reads('xz'))]],
])('of two models %s, neither drops out or is outvoted, unless the operator writes mean', async ([, models]) => {
  expect(await voteOf(models, { x: -8, z: 0.5 })).toBe('approve');
  expect(await voteOf(models, { x: 8 })).toBe('reject');
  for (const data of [{ x: -8 }, { x: -8, z: null }, { x: -8, z: 4.6 }]) {
    expect(await voteOf(models, data)).toBe('abstain');
    expect(await voteOf(models, data, MEAN)).toBe('approve');
  }
});

test('a model for * and a model without a kind each judge their own records, as in a development network', async () => {
  const models = [...reads('x', { kind: '*' }), ...reads('z', { kind: undefined })];
  for (const data of [{ x: -8 }, { z: -8 }]) expect(await voteOf(models, data)).toBe('approve');
});

test('a model that objects gives at least the score of an abstention to a pooled decision, and the reasons name it', async () => {
  const agent = agentOf(reads('xz'));
  for (const x of [-8, -5.2]) {
    expect(await agent.validateProposal(order({ x, z: 4.6 }))).toMatchObject({ verdict: 'abstain', p: 0.5 });
    expect((await agent.explain(order({ x, z: 4.6 }))).notes).toEqual(
      expect.arrayContaining(['Among the models, z has decided.', expect.stringContaining('but the mean would not')]),
    );
  }
});

test.for([['worst'], [null], [{ order: 'max' }], [{ Order: 'worst' }], [['worst']]])(
  'combine %j is refused',
  ([combine]) => {
    expect(() => agentOf([], { combine })).toThrow(expect.objectContaining({ code: 'CONFIG_VALUE' }));
  },
);

test.for([
  ['a misspelt kind', { combine: { orders: 'worst' } }, reads('xz'), ['spelling']],
  ['a misspelt kind with one model', { combine: { orders: 'worst' } }, reads('x'), []],
  ['a further kind', { combine: { order: 'worst', loan: 'worst' } }, reads('xz'), []],
])('combine with %s is warned of only if a model loses its say', ([, config, models, texts]) => {
  expect(guardWarnings(config, models)).toEqual(texts.map((text) => expect.stringContaining(text)));
});

test('combine for another kind keeps the earlier entry', () => {
  const agent = agentOf([], WORST);
  agent.configure({ combine: { loan: 'worst' } });
  expect(agent.config.combine).toEqual({ order: 'worst', loan: 'worst' });
});

test("a policy's id covers each written way to combine, and the ensembles of worst", () => {
  const idOf = (...given) => agentOf(...given).policy.id;
  const ensemble = [new EnsembleModel(reads('xz'))];
  expect(idOf(ensemble, { combine: {} })).toBe(idOf(reads('xz')));
  expect(idOf(reads('xz'), MEAN)).not.toBe(idOf(reads('xz')));
  expect(new Set([idOf(reads('xz')), idOf(reads('xz'), WORST), idOf(ensemble, WORST)]).size).toBe(3);
});

async function start(options) {
  const node = await startNode({ api: 0, log: () => undefined, ...options });
  onTestFinished(() => node.stop());
  return { node, explain: ({ id }) => new HttpNode(node.api).call('Explain', { id }, 30_000) };
}

test('the reasons name the deciding model after a restart with another policy, also without the log of votes', async () => {
  const home = temporaryDirectory();
  const first = await start({ home, agent: agentOf([new EnsembleModel(reads('yz')), ...reads('x', LOW)]), ...WORST });
  await first.node.propose(order({ x: -8, y: -8, z: -8 }));
  const rejected = await first.node.propose(order({ x: logit(0.02), y: 7, z: -8 }));
  const reasons = {
    verdict: 'REJECT',
    p: expect.closeTo(0.02),
    ...LOW.thresholds,
    fields: [{ field: 'x' }],
    notes: expect.arrayContaining(['Among the models, x has decided.']),
  };
  expect(await first.explain(rejected)).toMatchObject(reasons);
  await first.node.stop();
  const second = await start({ home, agent: agentOf(reads('w')) });
  expect(await second.explain(rejected)).toMatchObject(reasons);
  await second.node.stop();
  const folder = join(home, 'data/policies');
  for (const name of readdirSync(folder)) if (name.endsWith('.votes')) rmSync(join(folder, name));
  expect(await (await start({ home, agent: agentOf(reads('w')) })).explain(rejected)).toMatchObject(reasons);
});

test('with worst, the slow models of a review are guards too, and settle no case that lacks a score', async () => {
  const review = { order: { models: [jsonFile(fileOf('u')), jsonFile(fileOf('v'))] } };
  const { node, explain } = await start({ agent: agentOf(reads('xz'), WORST), review });
  await expect.poll(async () => (await node.listReviews()).kinds).toEqual(['order']);
  const lacking = await node.propose(order({ x: -8, u: -8, v: -8 }));
  const doubtful = await node.propose(order({ x: -8, z: 0, u: -8, v: 2 }));
  await expect.poll(async () => (await node.get(doubtful.id)).review?.answer).toBe('REJECT');
  expect(await node.get(lacking.id)).toMatchObject({ act: 'NOT_YET', review: { state: 'OPEN' } });
  expect((await explain(lacking)).notes.join()).toContain('needs the verdict of the model z');
});

test('a slow model settles a doubtful case, but none that the only model could not judge', async () => {
  const agent = agentOf(reads('x'));
  agent.addCheck('all', () => true, ['order']);
  const { node } = await start({ agent, review: { order: { models: [jsonFile(fileOf('u'))] } } });
  await expect.poll(async () => (await node.listReviews()).kinds).toEqual(['order']);
  const lacking = await node.propose(order({ u: -8 }));
  const doubtful = await node.propose(order({ x: 0, u: -8 }));
  await expect.poll(async () => (await node.get(doubtful.id)).review?.answer).toBe('APPROVE');
  expect(await node.get(lacking.id)).toMatchObject({ act: 'NOT_YET', review: { state: 'OPEN' } });
});

test.for([
  ['a rule', () => ({ rules: { order: [{ when: 'x > 9', verdict: 'veto' }] } })],
  ['a schema', () => ({ schemas: { order: jsonFile({ type: 'object', properties: { x: { type: 'number' } } }) } })],
  ['a model with a kind', (agent) => agent.addModel(...reads('z'))],
  ['a check', (agent) => agent.addCheck('all', () => true, ['order'])],
])('a model without a kind is refused beside %s, unless its file says *', async ([, add]) => {
  const startWith = (kind) => {
    const agent = agentOf(reads('x', { kind }));
    return start({ agent, ...add(agent) });
  };
  await expect(startWith(undefined)).rejects.toMatchObject({ code: 'MODEL_KINDS' });
  expect(await (await startWith('*')).node.propose(order({ x: -8, z: -8 }))).toMatchObject({ act: 'YES' });
});
