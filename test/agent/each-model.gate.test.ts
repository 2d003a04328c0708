/** Models of single transactions that judge a block of them. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { assess, GAP } from '../../src/agent/assessment.ts';
import { recordJudgeOf } from '../../src/agent/each-model.ts';
import { MAX_LIST_ITEMS } from '../../src/agent/limits.ts';
import { openModel } from '../../src/agent/model-file.ts';
import { modelKeyOf } from '../../src/agent/model-source.ts';
import { readingOf } from '../../src/bulk/propose/readings.ts';
import { checkModelFile } from '../../src/cli/model/check.ts';
import { Agent, SimpleModel } from '../../src/index.ts';
import { KeptModels } from '../../src/member/policies/kept-models.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { checkPolicy } from '../../src/records/policy-check.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { printed } from '../support/printed.ts';
import { budgetOf } from './budget.ts';
import { torchMlp, write } from './fixtures.ts';
import { loans, startServer, writeModel } from './served/server.ts';

const EACH = { kind: 'block', each: 'transactions' };
const GOOD = { value: 1 };
const BAD = { value: 20 };
const WEIGHTS = Buffer.from(Float32Array.of(1, 1, 1, -2).buffer).toString('base64');
const TREES = join(import.meta.dirname, 'fixtures/trees/000-lightgbm-plain/model.txt');
const linear = (more) => SimpleModel.of({ ...EACH, input: ['value'], weights: [1], bias: -10, ...more });
const onnxFile = () => write(torchMlp('Sigmoid'), { ...EACH, input: ['value', 'constant(10)'] });
const own = (score) => ({ ...EACH, name: 'own', sha256: 'ab'.repeat(32), score });
const block = (transactions) => recordData({ kind: 'block', data: transactions ? { transactions } : {} });
const verdictOf = async (agent, transactions) => (await agent.tryOn([block(transactions)], 60_000))[0];

function agentOf(...models) {
  const agent = new Agent();
  for (const model of models) agent.addModel(model);
  onTestFinished(() => agent.close());
  return agent;
}

test.each([
  ['a simple model', linear],
  ['an ONNX model', () => openModel(onnxFile())],
  ['trees', () => openModel(TREES, { card: { kind: 'block', facts: { each: 'transactions' } } })],
  [
    'a neural model',
    () =>
      openModel(
        write(
          JSON.stringify({ ...EACH, type: 'neural', input: ['value'], layers: [1], weights: WEIGHTS }),
          undefined,
          'net.json',
        ),
      ),
  ],
  ['a served model', async () => openModel(writeModel({ ...EACH, url: (await startServer()).url }))],
  ["a program's model", () => own(async (items) => items.map(({ data }) => data.value / 10))],
])('with %s, a record gets the highest score of its items', async (_, open) => {
  const model = await open();
  const items = loans(4, 7000).map((loan, i) => ({ ...loan, value: (2 * i) % 5, 'Loan Amount': 10 ** (2 * i) }));
  const single = await model.score(
    items.map((data) => recordData({ kind: 'block', data })),
    60_000,
  );
  const { p } = await assess(recordJudgeOf(model), [block(items), block([items[0]])], budgetOf());
  expect(new Set(single).size).toBeGreaterThan(1);
  expect([...p]).toEqual([expect.closeTo(Math.max(...single), 6), expect.closeTo(single[0], 6)]);
  expect(String(model.warnings)).not.toContain('"each"');
});

test.each([{ kind: '*' }, { kind: undefined }, { each: '' }, { each: ['a'] }])('the card %j is refused', (more) => {
  expect(() => linear(more)).toThrow(expect.objectContaining({ code: 'MODEL_CARD' }));
});

test("a program's model with each needs a kind too", () => {
  expect(() => agentOf({ ...own(() => null), kind: '*' })).toThrow(expect.objectContaining({ code: 'MODEL_CARD' }));
});

test('several models are pooled as on the worst item alone', async () => {
  const pooled = (more) => agentOf(linear(more), linear({ ...more, bias: -12 }));
  const whole = await pooled().explain({ kind: 'block', data: { transactions: [GOOD, { value: 11 }] } });
  const single = await pooled({ each: undefined }).explain({ kind: 'block', data: { value: 11 } });
  expect(whole.p).toBeCloseTo(single.p, 9);
});

test.each([
  ['an item without its field', [{}]],
  ['an item with a wrong type', [{ value: 'much' }]],
  ['an item with a second spelling', [{ value: 1, Value: 20 }]],
  ['an item that is no object', ['0xab', null, [BAD]]],
  ['a list that is too long', new Array(MAX_LIST_ITEMS).fill(GOOD)],
])('%s lets no model approve, and hides no rejection', async (_, unread) => {
  const agent = agentOf(linear(), linear({ each: undefined, input: ['present(transactions)'], bias: -3 }));
  expect(await verdictOf(agent, [GOOD])).toBe('approve');
  expect(await verdictOf(agent, [GOOD, ...unread])).toBe('abstain');
  expect(await verdictOf(agent, [BAD, ...unread])).toBe('reject');
});

test('an empty list is left to modules, and a missing one is never approved', async () => {
  const agent = agentOf(linear());
  expect(await verdictOf(agent, [])).toBe('abstain');
  agent.addModule('all', () => ({ verdict: 'approve', weight: 10 }), ['block']);
  expect(await verdictOf(agent, [])).toBe('approve');
  for (const other of [undefined, GOOD, 'text']) expect(await verdictOf(agent, other)).toBe('abstain');
});

test('items that use up the time of their record cost no other record its score', async () => {
  const hanging = own((items) => (items[0].data.value > 1 ? new Promise(() => undefined) : items.map(() => 0)));
  const records = [block(new Array(1000).fill(BAD)), block([GOOD])];
  const { p, gaps } = await assess(recordJudgeOf(hanging), records, budgetOf({ limitMs: 300 }));
  expect([...gaps]).toEqual([GAP.FAILED, GAP.NONE]);
  expect(p[1]).toBe(0);
});

test('the work of all items in a pool counts for one time limit', async () => {
  const failures = [];
  const file = write(torchMlp('Sigmoid', { batch: 1 }), { ...EACH, input: ['value', 'value'] });
  const budget = budgetOf({ limitMs: 2, onFailure: ({ cause }) => failures.push(cause) });
  const agent = agentOf();
  await agent.loadModel(file);
  const { gaps } = await assess(agent.models()[0], [block(new Array(MAX_LIST_ITEMS).fill(GOOD))], budget);
  expect([...gaps]).toEqual([GAP.FAILED]);
  expect(failures).toContain('late');
});

test('reasons and refusals name the place of an item', async () => {
  const agent = agentOf(linear());
  const { fields } = await agent.explain({ kind: 'block', data: { transactions: [GOOD, 'hash', BAD, GOOD] } });
  expect(fields).toMatchObject([{ field: 'transactions[2].value', value: '20' }]);
  expect(agent.unjudged(block([GOOD, { value: 'much' }]))).toContain('transactions[1].value is text');
});

test('a kept copy and pq propose take the model for one of whole records', async () => {
  const file = onnxFile();
  const model = recordJudgeOf(await openModel(file));
  const kept = new KeptModels(temporaryDirectory());
  onTestFinished(() => kept.close());
  await kept.keep(model);
  const copy = await kept.open(modelKeyOf(model), 'copy');
  expect((await copy.score([block([GOOD, BAD])], 60_000))[0]).toBeGreaterThan(0.99);
  expect((await readingOf(file)).fields).toMatchObject([{ path: 'transactions' }]);
});

test('the outage of a server is known, and such a model replaces no other', async () => {
  const server = await startServer();
  server.score = () => 0.5;
  const file = writeModel({ ...EACH, url: server.url });
  const agent = agentOf(await openModel(file));
  await agent.warmUp();
  expect(agent.judgedKinds().get('block')).toBe(true);
  expect(await verdictOf(agent, loans(1))).toBe('abstain');
  const old = linear();
  await expect(agentOf(old).replaceModel(old, file)).rejects.toMatchObject({ code: 'MODEL_ENDPOINT' });
});

const listOf = (properties) => ({ type: 'array', items: { type: 'object', properties } });

async function underSchema(transactions) {
  const agent = agentOf(linear());
  agent.use({ schemas: new Map([['block', await schemaOf({ type: 'object', properties: { transactions } })]]) });
  checkPolicy(agent.readers.policy);
  return agent;
}

test.each([
  [listOf({ amount: { type: 'number' } }), 'transactions[].value'],
  [listOf({ value: { type: 'object' } }), 'transactions[].value'],
  [{ type: 'number' }, 'transactions'],
])('the schema %j does not fit the items of a model', async (transactions, field) => {
  await expect(underSchema(transactions)).rejects.toMatchObject({ code: 'SCHEMA_MISMATCH', data: { field } });
});

test('a schema may leave the items open, or declare their amounts as text', async () => {
  expect(await verdictOf(await underSchema({ type: 'array' }), [GOOD])).toBe('approve');
  const agent = await underSchema(listOf({ value: { type: 'string', format: 'decimal' } }));
  expect(await verdictOf(agent, [{ value: '1.50' }])).toBe('approve');
  const { fields } = await agent.explain({
    kind: 'block',
    data: { transactions: [{ value: '1.5' }, { value: '20' }] },
  });
  expect(fields).toMatchObject([{ field: 'transactions[1].value' }]);
});

test('the example of pq model check has the list', async () => {
  const file = write(JSON.stringify({ ...EACH, input: ['value'], weights: [1], bias: -10 }), undefined, 'm.json');
  const { stdout } = await printed(() => checkModelFile(file, { allowOperator: [] }));
  expect(stdout).toContain('{"data":{"transactions":[{"value":1}]},"kind":"block"}');
});
