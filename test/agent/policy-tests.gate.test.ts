import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runTests } from '../../src/agent/policy-tests/run.ts';
import { EnsembleModel } from '../../src/agent/pooling/ensemble-model.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { Agent } from '../../src/validator/agent.ts';
import { Checks } from '../../src/validator/checks.ts';
import { equipAgent } from '../../src/validator/policy/equip.ts';
import { folderWith } from '../cli/plugins/files.ts';

const APPROVE = { otherwise: 'approve' };
const RULES = [
  { name: 'huge', when: 'amount > 900', verdict: 'veto' },
  { name: 'large', when: 'amount > 500', verdict: 'reject' },
  { name: 'odd', when: 'amount == 77', verdict: 'review' },
  APPROVE,
];
const SCHEMA = { type: 'object', required: ['amount'], properties: { amount: { type: 'number', minimum: 0 } } };
const riskModel = (more = {}) => SimpleModel.of({ kind: 'card', input: ['risk'], weights: [1], bias: 0, ...more });

/** Returns a function that judges a table. `windows` and `schema` are the contents of their files. */
async function policyWith({ windows, schema, kind = 'card', ...settings }, agent = new Agent()) {
  const folder = folderWith({ 'w.json': JSON.stringify({ kind, windows }), 's.json': JSON.stringify(schema ?? {}) });
  const files = {
    ...(windows && { windows: [join(folder, 'w.json')] }),
    ...(schema && { schemas: { [kind]: join(folder, 's.json') } }),
  };
  onTestFinished(() => agent.close());
  await equipAgent({ settings: { ...settings, ...files }, genesis: undefined, agent, log() {} }, new Checks());
  return async (lines, ofKind = kind) => {
    folderWith({ tests: lines.join('\n') }, folder);
    const results = await runTests(agent.twin(), { [ofKind]: join(folder, 'tests') });
    return results.map(({ state, text }) => ({ state, text: text.slice(folder.length + 1) }));
  };
}

const statesOf = (results) => results.map(({ state }) => state);

test.for([
  ['approve', ['passed', 'failed', 'failed', 'failed', 'failed']],
  ['review', ['approved', 'passed', 'failed', 'failed', 'failed']],
  ['reject', ['approved', 'failed', 'passed', 'passed', 'failed']],
  ['veto', ['approved', 'approved', 'approved', 'passed', 'failed']],
  ['invalid', ['approved', 'approved', 'approved', 'failed', 'passed']],
  ['stop', ['approved', 'passed', 'passed', 'passed', 'failed']],
])('%s is compared with an approval, a review, a rejection, a veto and a breach', async ([word, states]) => {
  const judge = await policyWith({ rules: { card: RULES }, schema: SCHEMA });
  const rows = [1, 77, 600, 1000, -1].map((amount) => `${amount},${word}`);
  expect(statesOf(await judge(['amount,expect', ...rows]))).toEqual(states);
});

test('a failure names its line, both results, and only the part that has decided', async () => {
  const agent = new Agent();
  agent.addModel(riskModel({ name: 'risk' }));
  agent.addCheck('hosts', ({ data }) => data.amount !== 13, ['card'], { windows: [] });
  const judge = await policyWith({ rules: { card: RULES } }, agent);
  const rows = ['1,-4,stop', '77,-4,approve', '600,-4,approve', '1000,-4,approve', '13,-4,approve', '1,,approve'];
  const { name } = agent.models()[0];
  expect((await judge(['amount,risk,expect', ...rows])).map(({ text }) => text)).toEqual([
    `tests, line 2: expected stop, got approve (${name}: p = 0.0180, with thresholds 0.3 and 0.7).`,
    'tests, line 3: expected approve, got review (the rule odd).',
    'tests, line 4: expected approve, got reject (the rule large).',
    'tests, line 5: expected approve, got veto (the veto huge).',
    'tests, line 6: expected approve, got reject (the check hosts).',
    `tests, line 7: expected approve, got review (${name}: no score).`,
  ]);
});

test('a veto that cannot be computed meets neither veto nor invalid', async () => {
  const judge = await policyWith({ rules: { card: RULES } });
  const results = await judge(['ref,amount,expect', 'a,,veto', 'b,,invalid']);
  expect(statesOf(results)).toEqual(['failed', 'failed']);
  expect(results[0].text).toContain('expected veto, got an error (the veto huge cannot be computed');
});

test('of a workbook with several tables, the sheet with the column expect is read', async () => {
  const agent = new Agent();
  await policyWith({ rules: { card: RULES } }, agent);
  const card = join(import.meta.dirname, '../tables/fixtures/tests-with-legend.xlsx');
  expect(statesOf(await runTests(agent.twin(), { card }))).toEqual(['passed', 'passed']);
  const two = runTests(agent.twin(), { card: card.replace('with-legend', 'on-two-sheets') });
  await expect(two).rejects.toMatchObject({ code: 'CONFIG_TESTS', message: expect.stringContaining('more') });
});

test('no stop passes by a slip in a row, or under a misspelt kind', async () => {
  const judge = await policyWith({ rules: { card: RULES.slice(1) } });
  const results = await judge(['ref,amount,expect', 'a,,stop', 'b,secret,stop', 'c,secret,veto', 'd,600,stop']);
  expect(statesOf(results)).toEqual(['failed', 'failed', 'failed', 'passed']);
  expect(JSON.stringify(results)).not.toContain('secret');
  expect(statesOf(await judge(['amount,expect', '600,stop', '77,review'], 'cards'))).toEqual(['failed', 'failed']);
  const vetoing = await policyWith({ rules: { card: RULES } });
  expect(statesOf(await vetoing(['ref,amount,expect', 'a,,stop']))).toEqual(['failed']);
  expect(statesOf(await vetoing(['amount,expect', '1000,veto'], 'cards'))).toEqual(['approved']);
});

test('the column expect is no part of the record, also where the schema limits further fields', async () => {
  const schema = { ...SCHEMA, additionalProperties: { type: 'number' } };
  const judge = await policyWith({ rules: { card: RULES }, schema });
  expect(statesOf(await judge(['amount,tip,expect', '1,2,approve']))).toEqual(['passed']);
  expect(statesOf(await judge(['AMOUNT," Expect"', '1,Approve']))).toEqual(['passed']);
  expect(statesOf(await judge(['{"kind":"card","data":{"amount":1},"expect":"approve"}']))).toEqual(['passed']);
});

test.for([
  [['amount,expect', '1,aprove'], 'line 2'],
  [['amount,expect', '1,approve', '2,'], 'line 3'],
  [['amount,expect', '1000,refuse'], 'veto, invalid'],
  [['amount,expect', '1,constructor'], 'line 2'],
  [['amount,expect', '1,earlier'], 'only history'],
  [['amount,label', '1,0'], 'no column "expect"'],
  [['amount,expect'], 'no records'],
  [['{"kind":"loan","data":{"amount":1},"expect":"approve"}'], "table's kind"],
  [['amount,expect', ...Array(1001).fill('1,approve')], '1000 records'],
])('the wrong table %# is refused', async ([lines, words]) => {
  const judge = await policyWith({ rules: { card: RULES } });
  await expect(judge(lines)).rejects.toMatchObject({ code: 'CONFIG_TESTS', message: expect.stringContaining(words) });
});

test.for([
  ['approve', 1, 'all approved'],
  ['approve', 600, 'all approved'],
  ['approve', 1000, 'all approved'],
  ['review', 77, 'all'],
  ['reject', 600, 'all rejected'],
  ['reject', 1, 'all rejected'],
  ['reject', 1000, ''],
  ['veto', 1, ''],
  ['stop', 600, 'all'],
  ['earlier', 1000, 'all approved'],
  ['reported', 1, 'all approved reported'],
])('a row with %s and the amount %d counts in the windows: %s', async ([word, amount, counted]) => {
  const window = (more) => ({ by: 'card', over: '1h', value: 'count', ...more });
  const windows = {
    n_all: window(),
    n_approved: window({ only: 'approved' }),
    n_rejected: window({ only: 'rejected' }),
    n_reported: window({ value: 'reported' }),
  };
  const least = { all: 1, approved: 0, rejected: 0, reported: 0 };
  const sees = Object.entries(least).map(([name, own]) => `n_${name} == ${own + Number(counted.includes(name))}`);
  const rules = [...RULES.slice(0, -1), { when: sees.join(' && '), verdict: 'approve' }];
  const judge = await policyWith({ rules: { card: rules }, windows });
  const results = await judge(['card,amount,expect', `C-1,${amount},${word}`, 'C-2,1,earlier', 'C-1,2,approve']);
  expect(results.at(-1).state).toBe('passed');
});

test('rows without a time follow each other by a second', async () => {
  const windows = { pause: { by: 'card', over: '1h', value: 'since' } };
  const judge = await policyWith({ rules: { card: [{ when: 'pause == 2', verdict: 'approve' }] }, windows });
  const rows = ['card,expect', 'C-1,earlier', 'C-2,earlier', 'C-1,approve'];
  expect(statesOf(await judge(rows))).toEqual(['passed']);
});

test('the rows of a masked kind are plain, and need no secret', async () => {
  const kind = 'masked.card';
  const judge = await policyWith({
    kind,
    schema: { ...SCHEMA, properties: { ...SCHEMA.properties, customer: { type: 'string' } } },
    masks: { [kind]: { open: ['amount'], secret: 'nowhere' } },
    rules: { [kind]: [{ when: 'customer == "Ada"', verdict: 'veto' }, ...RULES] },
  });
  const rows = ['customer,amount,expect', 'Ada,1,veto', 'Bob,1,approve', 'Bob,600,reject', 'Bob,-1,invalid'];
  expect(new Set(statesOf(await judge(rows)))).toEqual(new Set(['passed']));
});

test('a failing check leaves unjudged only the tests that its answer could change', async () => {
  const agent = new Agent();
  agent.addCheck('service', () => Promise.reject(new Error('It is down.')), ['card'], { windows: [] });
  const judge = await policyWith({ rules: { card: RULES } }, agent);
  const rows = ['1,approve', '1,stop', '77,reject', '77,stop', '600,reject', '1,veto', '77,approve'];
  const states = ['unjudged', 'unjudged', 'unjudged', 'passed', 'passed', 'approved', 'failed'];
  expect(statesOf(await judge(['amount,expect', ...rows]))).toEqual(states);
  expect(agent.stats()).toMatchObject({ scored: 0, failed: 0, modulesLeftOut: 0, lastError: null });
});

test('the abstention of a failing model is no stop, and the result says why', async () => {
  const agent = new Agent();
  agent.addModel({ name: 'broken', kind: 'card', score: () => Promise.reject(new Error('It is down.')) });
  const judge = await policyWith({}, agent);
  expect(await judge(['amount,expect', '1,stop'])).toEqual([
    { state: 'unjudged', text: 'tests, line 2: expected stop, got no answer (The model broken failed: It is down).' },
  ]);
});

test.for([undefined, 'items'])('tests neither cause nor hide the problem of a model with each: %s', async (each) => {
  const agent = new Agent();
  agent.addModel(riskModel({ each }));
  const judge = await policyWith({}, agent);
  const shaped = (data) => (each ? { items: [data] } : data);
  await judge(new Array(20).fill(JSON.stringify({ ...shaped({ tip: 1 }), expect: 'stop' })));
  expect(agent.stats().problems).toEqual([]);
  expect(statesOf(await judge([JSON.stringify({ ...shaped({ risk: -4 }), expect: 'approve' })]))).toEqual(['passed']);
  for (let i = 0; i < 20; i++) await agent.validateProposal({ kind: 'card', data: shaped({ tip: 1 }) });
  expect(agent.stats().problems).toEqual([expect.stringContaining('needs risk')]);
});

test.for([false, true])('labels and shared models change no test; in an ensemble: %s', async (isGrouped) => {
  const agent = new Agent();
  const model = riskModel({ metrics: { brier: 0.01 } });
  agent.addModel(isGrouped ? new EnsembleModel([model]) : model);
  agent.addModel(SimpleModel.untrained({ kind: 'card', input: ['unsent'] }));
  const judge = await policyWith({ combine: { card: 'worst' } }, agent);
  const record = { kind: 'card', data: { risk: -4 }, text: '' };
  for (let i = 0; i < 400; i++) agent.noteLabel(record, true);
  await expect.poll(() => agent.stats().problems.join()).toContain('Brier');
  expect((await agent.validateProposal(record)).verdict).toBe('abstain');
  expect(statesOf(await judge(['risk,expect', '-4,approve']))).toEqual(['passed']);
});
