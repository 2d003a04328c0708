import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { Agent, SimpleModel, startNode, TreeModel } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { rowsOf, runPq, SOON } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';
import { minutesAgo, policyNode } from '../records/policy-node.ts';

const LIGHTGBM = join(import.meta.dirname, '../agent/fixtures/trees/000-lightgbm-plain/model.txt');
const XGBOOST = join(import.meta.dirname, '../agent/fixtures/trees/001-xgboost-plain/model.json');
const CARD = { kind: 'loan', input: ['risk'], weights: [1], bias: 0 };
const RULES = {
  loan: [
    { name: 'über limit', when: 'amount > 1000', verdict: 'veto', reason: 'Too much.' },
    { name: 'small', when: 'amount < 10', verdict: 'approve' },
    { name: 'odd', when: 'amount == 7', verdict: 'reject' },
    { name: 'ratio', when: '1 / amount > 100', verdict: 'reject' },
  ],
};
const CASES = [
  [{ risk: -5, amount: 50 }, 'YES', undefined],
  [{ risk: 5, amount: 50 }, 'NO', { code: 'MODEL_REJECTS', model: 'model.json' }],
  [{ risk: 0, amount: 50 }, 'NO', { code: 'MODEL_UNSURE', model: 'model.json' }],
  [{ amount: 50 }, 'NO', { code: 'GAP', field: 'risk', model: 'model.json' }],
  [{ risk: 'low', amount: 50 }, 'NO', { code: 'FIELD_UNUSABLE', field: 'risk', model: 'model.json' }],
  [{ risk: -5, amount: 7 }, 'NO', { code: 'RULE_REJECTS', rule: 'odd' }],
  [{ risk: -5, amount: 0 }, 'NO', { code: 'RULE_FAILED', rule: 'ratio' }],
  [
    { risk: -5, amount: 5000 },
    'NO',
    { code: 'VETO', rule: 'über limit', message: expect.stringContaining('Too much.') },
  ],
];
const loan = (data) => ({ kind: 'loan', data });

async function warningsOf(api) {
  const { problems = [] } = await new HttpNode(api).call('Status', {}, 0);
  return problems.filter(({ code }) => code === 'RECORDS_STOPPED');
}

const twenty = (send) => Promise.all(Array.from({ length: 20 }, (_, i) => send(i)));

async function start(options = {}) {
  const folder = folderWith({ 'model.json': JSON.stringify(CARD) });
  const agent = new Agent();
  const logs = [];
  await agent.loadModel(join(folder, 'model.json'));
  const node = await startNode({ agent, api: 0, rules: RULES, log: (entry) => logs.push(entry), ...options });
  onTestFinished(() => node.stop());
  return { node, agent, logs, folder };
}

test('each record without YES has its cause, in a program, in a checking client and in the metrics', async () => {
  const { node } = await start();
  const client = await connect(node.api, { genesis: node.genesis });
  for (const [data, act, cause] of CASES)
    for (const sender of [node, client]) {
      const outcome = await sender.propose(loan(data));
      expect({ act: outcome.act, cause: outcome.cause }).toEqual({ act, cause });
      if (sender === client && cause) expect(outcome.unchecked).toContain('cause');
      if (outcome.id !== '') expect((await sender.get(outcome.id)).cause).toEqual(cause);
    }
  const together = await Promise.all(CASES.map(([data]) => client.propose(loan(data))));
  expect(together.map(({ cause }) => cause)).toEqual(CASES.map(([, , cause]) => cause));
  const metrics = await (await fetch(`${node.api}/metrics`)).text();
  expect(metrics).toContain('pq_causes_total{kind="loan",code="GAP",name="risk"} 3');
  expect(metrics).toContain('pq_causes_total{kind="loan",code="VETO",name="über limit"} 3');
  for await (const listed of client.list()) expect(listed).not.toHaveProperty('cause');
});

test('HTTP keeps the error of a veto and names its rule, and submit has no id to give', async () => {
  const { node } = await start();
  const record = loan({ risk: 0, amount: 5000 });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ record }) };
  const response = await fetch(`${node.api}/pq.v1.Decisions/Propose`, request);
  expect(response.headers.get('pq-code')).toBe('RECORD_VETOED');
  expect(await response.json()).toMatchObject({ rule: 'über limit' });
  const { results } = await new HttpNode(node.api).call('ProposeMany', { records: [record] }, 0);
  expect(results).toMatchObject([{ code: 'RECORD_VETOED', rule: 'über limit' }]);
  for (const sender of [node, await connect(node.api)])
    await expect(sender.submit(record)).rejects.toMatchObject({ code: 'RECORD_VETOED' });
});

test('pq propose and pq rehearse count the same causes', async () => {
  const { node, folder } = await start();
  const rows = CASES.filter(([{ risk }]) => risk !== 'low').map(
    ([{ risk = '', amount }], i) => `L-${i},${risk},${amount}`,
  );
  folderWith(
    { 'loans.csv': `ref,risk,amount\n${rows.join('\n')}\n`, 'rules.yaml': JSON.stringify({ rules: RULES }) },
    folder,
  );
  const counts =
    '1 MODEL_REJECTS, 1 MODEL_UNSURE, 1 GAP risk, 1 RULE_REJECTS odd, 1 RULE_FAILED ratio, 1 VETO über limit.';
  const sent = await runPq(folder, `propose loans.csv --kind loan --key ref --api ${node.api} --allow-missing risk`);
  expect(rowsOf(sent.stdout)[3], sent.stderr).toMatchObject({ act: 'NO', cause: 'GAP risk' });
  expect(sent.stderr.replaceAll(' model.json', '')).toContain(counts);
  expect((await runPq(folder, 'rehearse loans.csv --member model.json --rules rules.yaml')).stdout).toContain(counts);
});

test('a rehearsal names the members that outvote the first one, and says what it assumes', async () => {
  const strict = JSON.stringify({ ...CARD, bias: 9 });
  const folder = folderWith({ 'a.json': JSON.stringify(CARD), 'b.json': strict, 'loans.csv': 'risk\n-5\n' });
  const members = ['a', 'a', 'b', 'b'].map((name) => `--member ${name}.json`).join(' ');
  const { stdout } = await runPq(folder, `rehearse loans.csv ${members}`);
  expect(stdout).toContain('1 OUTVOTED member 3 & member 4.');
  expect(stdout).toContain('assumes that all members have the same policy, apart from the models of --member.');
});

test('a cause outlasts a restart', async () => {
  const home = join(folderWith({}), 'home');
  const { node } = await start({ home });
  const { id, cause } = await node.propose(loan({ amount: 50 }));
  await node.stop();
  expect(cause).toMatchObject({ code: 'GAP' });
  expect((await (await start({ home })).node.get(id)).cause).toEqual(cause);
});

test('a member that approves says OUTVOTED with the objectors, and the others give no cause for its record', async () => {
  const agentOf = (index) => {
    const agent = new Agent();
    agent.addModel(SimpleModel.of({ ...CARD, bias: index === 0 ? -5 : 5 }));
    return agent;
  };
  const network = await startTestNetwork({ validators: 4, agent: agentOf });
  onTestFinished(() => network.stop());
  const { id, act, cause } = await network.node(0).propose(loan({ risk: 0 }));
  expect({ act, cause }).toMatchObject({ act: 'NO', cause: { code: 'OUTVOTED' } });
  const { votes } = await network.node(0).get(id, { votes: true });
  const rejecting = votes.filter(({ verdict }) => verdict === 'REJECT').map(({ validator }) => validator);
  expect(rejecting.length).toBeGreaterThanOrEqual(2);
  expect(cause.members).toEqual(rejecting);
  expect(await network.node(1).get(id, { timeout: 30_000 })).not.toHaveProperty('cause');
});

test('the status and the log name a field that stops many records, and the advice ends that', async () => {
  const agent = new Agent();
  agent.configure({ thresholds: { loan: { approveBelow: 0.999, rejectAbove: 0.9999 } } });
  agent.addModel(await TreeModel.open(XGBOOST, { card: { kind: 'loan', facts: {} } }));
  const logs = [];
  const rules = { loan: [{ name: 'far', when: 'days > 900', verdict: 'reject' }] };
  const node = await startNode({ agent, api: 0, rules, log: (entry) => logs.push(entry) });
  onTestFinished(() => node.stop());
  const send = (count, change) => {
    const record = loan({ 'Loan Amount': 236.91, country: 'C1', days: 0, shop: 7995, grade: 'b', ...change });
    return Promise.all(Array.from({ length: count }, () => node.propose(record)));
  };
  const stopped = () => warningsOf(node.api);
  await send(10, {});
  await send(19, { country: 'c1' });
  expect(await stopped()).toEqual([]);
  await send(11, { country: 'c1' });
  const message = expect.stringMatching(/kind loan, with the cause FIELD_UNUSABLE country. Let the senders write/);
  expect(await stopped()).toMatchObject([{ level: 'warn', message }]);
  expect(logs.filter(({ code }) => code === 'RECORDS_STOPPED')).toMatchObject([{ level: 'warn', message }]);
  expect(new Set((await send(300, {})).map(({ act }) => act))).toEqual(new Set(['YES']));
  await expect.poll(stopped, SOON).toEqual([]);
  expect(await send(1, { days: 901 })).toMatchObject([{ act: 'NO' }]);
});

test("another member's records neither raise nor hide the warning", async () => {
  const rules = { loan: [{ name: 'large', when: 'amount > 1000', verdict: 'reject' }, { otherwise: 'approve' }] };
  const network = await startTestNetwork({ validators: 2, api: true, agent: () => new Agent(), rules });
  onTestFinished(() => network.stop());
  await twenty(() => network.node(1).propose(loan({ amount: 5000 })));
  expect(await warningsOf(network.urls[0])).toEqual([]);
  for (let i = 0; i < 2; i++) await twenty(() => network.node(0).propose(loan({ amount: 5 })));
  expect(await warningsOf(network.urls[1])).toHaveLength(1);
});

test('after the advice for UNJUDGED, a rule approves good records and bad ones still stop', async () => {
  const large = { when: 'amount > 1000', verdict: 'reject' };
  const before = await policyNode({ rules: { card: [large] } });
  await twenty(() => before.act({ amount: 5 }));
  const message = expect.stringContaining('UNJUDGED. Give the kind a model, or a rule that approves.');
  expect(await warningsOf(before.node.api)).toMatchObject([{ message }]);
  const { act } = await policyNode({ rules: { card: [large, { otherwise: 'approve' }] } });
  expect(await Promise.all([{ amount: 5 }, { amount: 5000 }, {}].map((data) => act(data)))).toEqual([
    'YES',
    'NO',
    'NO',
  ]);
});

test('an enum in the schema stops the new and respelt categories that LightGBM approves', async () => {
  const trees = await TreeModel.open(LIGHTGBM, { card: { kind: 'card', facts: {} } });
  const code = (agent) => {
    agent.configure({ thresholds: { card: { approveBelow: 0.999, rejectAbove: 0.9999 } } });
    agent.addModel(trees);
  };
  const data = { 'Loan Amount': 236.91, country: 'C34', days: 0, shop: 7995, grade: 'b' };
  const actsOf = ({ act }) => Promise.all(['C34', 'c34', 'Nigeria'].map((country) => act({ ...data, country })));
  expect(await actsOf(await policyNode({ code }))).toEqual(['YES', 'YES', 'YES']);
  const types = Object.entries(data).map(([name, value]) => [name, { type: typeof value }]);
  const properties = { ...Object.fromEntries(types), country: { type: 'string', enum: ['C34'] } };
  const schemas = { card: { type: 'object', properties, additionalProperties: false } };
  expect(await actsOf(await policyNode({ code, schemas }))).toEqual(['YES', 'RECORD_SCHEMA', 'RECORD_SCHEMA']);
});

/** The model stops a large amount, unless the account has been quiet for long. */
async function startWithWindow(input, fields = undefined) {
  const gap = { by: 'account', over: '1h', value: 'since' };
  const started = await policyNode({
    models: [{ kind: 'card', input: [input, 'amount'], weights: [-0.002, 0.01], bias: -2 }],
    windows: [{ kind: 'card', time: 'time', late: '10min', windows: { gap }, fields }],
    code: () => undefined,
  });
  const pay = (data) => started.node.propose({ kind: 'card', data: { time: minutesAgo(0), ...data } });
  return { ...started, pay };
}

test.for([
  ['default(gap, 3600)', undefined],
  ['default(hours, 1)', { hours: 'has(gap) ? gap / 3600.0 : null' }],
])('if a record spoils the window behind %s, the cause names its own field', async ([input, fields]) => {
  const { pay } = await startWithWindow(input, fields);
  for (const [change, code, field] of [
    [{ time: minutesAgo(60) }, 'FIELD_UNUSABLE', 'time'],
    [{ time: 'noon' }, 'FIELD_UNUSABLE', 'time'],
    [{ account: ['A-1'] }, 'FIELD_UNUSABLE', 'account'],
    [{ account: null }, 'GAP', 'account'],
  ])
    expect((await pay({ account: 'A-1', amount: 5, ...change })).cause).toMatchObject({ code, field });
});

test("after the advice to give a window's id, good records pass and bad ones still stop", async () => {
  const { node, pay, call } = await startWithWindow('default(gap, 3600)');
  const [{ id }] = await twenty(() => pay({ amount: 5 }));
  const message = expect.stringMatching(/GAP account\. Let the senders give this field\. .*features\.md#allow-a-gap/);
  expect(await warningsOf(node.api)).toMatchObject([{ message }]);
  const { notes } = await call('Explain', { id });
  expect(notes).toContainEqual(expect.stringContaining('The record lacks account, so gap has no value'));
  expect(await pay({ account: 'A-1', amount: 500 })).toMatchObject({ act: 'YES' });
  expect(await pay({ account: 'A-1', amount: 500 })).toMatchObject({ act: 'NO', cause: { code: 'MODEL_REJECTS' } });
});

test("with the reference's computed field, a record without its id can pass, but not as a first one", async () => {
  const reference = readFileSync(join(import.meta.dirname, '../../docs/reference/features.md'), 'utf8');
  const [, pause] = /`"pause": "(.*?)"`/.exec(reference);
  const { pay } = await startWithWindow('default(pause, 3600)', { pause });
  expect(await pay({ amount: 5 })).toMatchObject({ act: 'YES' });
  expect(await pay({ account: 'A-1', amount: 500 })).toMatchObject({ act: 'YES' });
  for (const account of [' ', '\u200b'])
    await expect(pay({ account, amount: 500 })).rejects.toThrow('pause is unknown');
  for (const account of ['A-1', null, ''])
    expect(await pay({ account, amount: 500 }), JSON.stringify(account)).toMatchObject({ act: 'NO' });
});

const REJECTS_LARGE = ({ data }) => ({ verdict: data.amount > 1000 ? 'reject' : 'abstain', weight: 1 });
const BY_MODULE = { code: 'RULE_REJECTS', rule: 'detector' };

test.for([
  ['turns an approval into an abstention', REJECTS_LARGE, -5, BY_MODULE],
  ['turns an abstention into a rejection', REJECTS_LARGE, 0.2, BY_MODULE],
  ['has a fixed verdict', { verdict: 'reject', weight: 1 }, -5, BY_MODULE],
  ['is too light to matter', { verdict: 'reject', weight: 0.01 }, 0, { code: 'MODEL_UNSURE', model: 'model.json' }],
  ['only softens a rejection', { verdict: 'approve', weight: 1 }, 5, { code: 'MODEL_REJECTS', model: 'model.json' }],
])('the cause names the part that has decided if a module %s', async ([, module, risk, cause]) => {
  const { node, agent } = await start({ rules: undefined });
  agent.addModule('detector', module, ['loan']);
  expect((await node.propose(loan({ risk, amount: 5000 }))).cause).toEqual(cause);
});
