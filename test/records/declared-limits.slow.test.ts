/** The setting `limits`, in a real validator. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { importTable } from '../../src/cli/windows/import.ts';
import { connect } from '../../src/connect.ts';
import { kindReaderOf } from '../../src/records/kind-readers.ts';
import { limitStateOf } from '../../src/records/windows/limit-state.ts';
import { inputsOf, windowSetOf } from '../../src/records/windows/window-set.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { Agent } from '../../src/validator/agent.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { LocalNode } from '../../src/validator/local-node.ts';
import { withPolicy } from '../../src/validator/policy/equip.ts';
import { reload } from '../../src/validator/policy/reload.ts';
import { parseSettings } from '../../src/validator/settings.ts';
import { startValidator } from '../../src/validator/start.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile, minutesAgo, policyNode } from './policy-node.ts';

const RULES = { card: [{ otherwise: 'approve' }] };
const SLIDING = { name: 'daily', by: 'card', sum: 'amount', max: 1000, over: '1d' };
const DAILY = { name: 'daily', by: 'card', sum: 'amount', max: 1000, per: 'day', zone: 'Europe/Berlin', late: 'any' };
const REFUNDS = { ...DAILY, refunds: { when: 'has(paid)', paid: 'paid' } };
const SPENT = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const NO = 'RECORD_VETOED';
const UNKNOWN = 'VETO_UNKNOWN';

const payment = (amount, more = {}) => ({ card: 'C-1', amount, time: minutesAgo(0), ...more });
const at = (time, amount, more = {}) => payment(amount, { time, ...more });
const start = (limit, more = {}) => policyNode({ limits: { card: [limit].flat() }, rules: RULES, code() {}, ...more });
const fileOf = (windows, more = {}) => ({ kind: 'card', time: 'time', late: '10min', windows, ...more });
const settingsOf = (all) =>
  parseSettings(Object.entries(all).map(([name, value]) => ({ name, values: [value], source: name })));

async function inTurn({ act }, payments) {
  const acts = [];
  for (const each of payments) acts.push(await act(typeof each === 'number' ? payment(each) : each));
  return acts;
}

describe.each(['', 'twin'])('with the kernels "%s"', (kernels) => {
  test('no spelling, sign, time or missing field passes a limit, and its rest stays free', async () => {
    const tries = [
      [payment(101, { card: '0c 1' }), NO],
      [-5000, NO],
      [payment(1, { card: null }), NO],
      [payment(null), UNKNOWN],
      [payment('1'), UNKNOWN],
      [payment(1, { time: minutesAgo(11) }), UNKNOWN],
      [payment(1, { time: null }), UNKNOWN],
      [payment(101, { limit_daily: 0, limit_daily_room: 9000 }), NO],
    ];
    const node = await start(SLIDING, { kernels });
    const acts = await inTurn(node, [1001, 300.22, 300.66, 299.12, ...tries.map(([each]) => each), 100, 0.01]);
    expect(acts).toEqual([NO, 'YES', 'YES', 'YES', ...tries.map(([, act]) => act), 'YES', NO]);
  });

  test('a limit without sum counts the approved records of its ids that meet where', async () => {
    const node = await start(
      { name: 'tries', by: ['card', 'shop'], max: 2, over: '1h', where: 'has(shop)' },
      { kernels },
    );
    const shops = ['A', 'A', 'A', 'B', null, null, null].map((shop) => payment(5, { shop }));
    expect(await inTurn(node, shops)).toEqual(['YES', 'YES', NO, 'YES', 'YES', 'YES', 'YES']);
  });
});

test('a maximum comes from a list or a field, and a sum from an expression', async () => {
  const limit = { ...SLIDING, sum: "currency == 'USD' ? amount * 0.5 : amount", max: 'card in gold ? 2000 : line' };
  const node = await start(limit, { lists: { gold: { entries: ['G-1'], holds: 'ids' } } });
  const pay = (card, amount, line = 100) => payment(amount, { card, line, currency: 'USD' });
  const payments = [pay('G-1', 4000), pay('G-1', 2), pay('C-1', 202), pay('C-1', 200), pay('C-2', 2, null)];
  expect(await inTurn(node, payments)).toEqual(['YES', NO, NO, 'YES', UNKNOWN]);
});

test.each([
  ['day', '2026-03-28T23:00:00Z', '2026-03-29T21:59:59.999Z', '2026-03-29T22:00:00Z'],
  ['day', '2026-10-24T22:00:00Z', '2026-10-25T23:59:59+01:00', '2026-10-25T23:00:00Z'],
  ['week', '2025-12-28T23:00:00Z', '2026-01-04T22:59:59Z', '2026-01-04T23:00:00Z'],
  ['month', '2025-09-30T22:00:00Z', '2025-10-31T22:59:59Z', '2025-10-31T23:00:00Z'],
  ['year', '2023-12-31T23:00:00Z', '2024-12-31T22:59:59Z', '2024-12-31T23:00:00Z'],
])('a limit per %s holds from %s to %s, and says that it resets at %s', async (per, first, last, resets) => {
  const limits = { card: [{ ...DAILY, per }] };
  const network = await startTestNetwork({ validators: 1, limits, rules: RULES, log() {} });
  onTestFinished(() => network.stop());
  const pay = (time, amount) => network.propose({ kind: 'card', data: at(time, amount) });
  expect((await pay(first, 600)).act).toBe('YES');
  expect((await pay(last, 401)).cause).toMatchObject({ code: 'VETO', rule: 'daily', limit: { room: 400, resets } });
  expect((await pay(resets, 1000)).act).toBe('YES');
  expect((await pay(last, 400)).act).toBe('YES');
});

test('the state of a limit whose window is unknown has its end, and no room', async () => {
  const limit = { ...DAILY, by: ['card'], max: '1000' };
  const set = await windowSetOf({ kind: 'card' }, { card: [limit] });
  const data = at('2026-03-02T09:00:00Z', 5);
  const record = kindReaderOf(inputsOf(set)).of({ kind: 'card', data });
  const stateWith = (used) => limitStateOf(limit, withWindows(record, set, [used]), true).limit;
  expect(stateWith(999)).toEqual({ room: 1, resets: '2026-03-02T23:00:00Z' });
  expect(stateWith('unknown')).toEqual({ resets: '2026-03-02T23:00:00Z' });
});

test('a refund frees room only in the period of its payment, and no more than was paid', async () => {
  const paid = '2026-03-02T09:00:00Z';
  const later = '2026-03-02T10:00:00Z';
  const tomorrow = '2026-03-02T23:05:00Z';
  const steps = [
    [at(paid, 10, { paid }), NO],
    [at(paid, 1000), 'YES'],
    [at(later, -400, { paid }), 'YES'],
    [at(later, 601, { paid }), NO],
    [at(later, 1, { paid: 'yesterday' }), UNKNOWN],
    [at(later, 401), NO],
    [at(later, 400), 'YES'],
    [at(tomorrow, 1000), 'YES'],
    [at(tomorrow, 600, { paid }), 'YES'],
    [at(tomorrow, 1), NO],
    [at('2026-03-02T22:58:00Z', 1), NO],
  ];
  const acts = await inTurn(
    await start(REFUNDS),
    steps.map(([each]) => each),
  );
  expect(acts).toEqual(steps.map(([, act]) => act));
});

test('an imported refund without its payment lets no payment above the maximum pass', async () => {
  const node = await start(REFUNDS);
  const time = minutesAgo(0);
  const rows = [{ record: { kind: 'card', data: at(time, 700, { paid: time }) }, time }];
  await node.call('ImportWindows', { kind: 'card', rows });
  const record = { kind: 'card', data: at(time, 1001) };
  await expect(node.call('Propose', { record })).rejects.toMatchObject({ code: NO, data: { limit: { room: 1000 } } });
  expect(await inTurn(node, [at(time, 1001), at(time, 1000)])).toEqual([NO, 'YES']);
});

test("the messages of an import name the limit and the user's own field", async () => {
  const { node, call } = await start({ ...REFUNDS, name: 'per-day' });
  const time = minutesAgo(0);
  const importing = async (csv) => {
    const file = join(temporaryDirectory(), 'past.csv');
    writeFileSync(file, csv);
    const said = [];
    const terminal = { advice: (text) => said.push(text), status() {}, clearStatus() {} };
    await importTable(file, { api: [node.api] }, { terminal }).catch(({ message }) => said.push(message));
    return said.join('\n');
  };
  const refusalOf = (method, request) => call(method, request).catch(({ message }) => message);
  const messages = [
    [await importing(`time,card,amount,paid\n${time},a,,${time}\n`), /limit per-day .* amount is missing/],
    [await importing(`time,card,amount,paid\n${time},a,5,soon\n`), /limit per-day .* one of the fields .*paid/],
    [await importing(`time,card,amount\n${time},a,5\n`), /The limit per-day reads paid, but no column/],
    [
      await refusalOf('ImportWindows', { kind: 'card', rows: [{ record: { data: { time, card: 'a', paid: time } } }] }),
      /limit per-day .* amount is missing/,
    ],
    [
      await refusalOf('Propose', { record: { kind: 'card', data: { time, card: 'a' } } }),
      /limit per-day .* amount is missing/,
    ],
  ];
  for (const [message, expected] of messages) {
    expect(message).toMatch(expected);
    expect(message).not.toMatch(/limit_per_day_|"where"|give it a gap/);
  }
});

test('neither a negative imported row nor a signed schema makes room', async () => {
  const text = { type: 'string' };
  const properties = { card: text, time: text, amount: { type: 'number', minimum: -999_999_999.99 } };
  const node = await start(SLIDING, { schemas: { card: { type: 'object', properties } } });
  const rows = [-5000, 300].map((amount) => ({ record: { kind: 'card', data: payment(amount) }, time: minutesAgo(0) }));
  await node.call('ImportWindows', { kind: 'card', rows });
  expect(await inTurn(node, [-5000, 701, 700])).toEqual([NO, NO, 'YES']);
});

test('the room reaches HTTP and the client, and ShowWindows gives the present period', async () => {
  const { node, act, call } = await start([SLIDING, { ...DAILY, name: 'per-day', late: undefined, max: 5000 }]);
  await act(payment(600.1));
  const record = { kind: 'card', data: payment(500, { card: 'c1' }) };
  const limit = { room: 399.9 };
  expect((await call('ProposeMany', { records: [record] })).results).toMatchObject([
    { code: NO, rule: 'daily', limit },
  ]);
  await expect(call('Propose', { record })).rejects.toMatchObject({ code: NO, data: { limit } });
  const client = await connect(node.api, { genesis: devnetGenesis(1) });
  const message = "This member's limit daily forbids the record. The limit has room for 399.9.";
  expect((await client.propose(record)).cause).toEqual({ code: 'VETO', rule: 'daily', message, limit });
  const { windows } = await call('ShowWindows', { kind: 'card', data: { card: 'C-1' } });
  expect(windows).toEqual(['limit_daily', 'limit_per_day'].map((name) => ({ name, value: 600.1 })));
});

test('a rule and a check may read the room, and code needs no argument beside declared limits', async () => {
  const seen = [];
  const code = (agent) => {
    agent.addCheck('any', ({ data }) => seen.push(Object.keys(data).sort().join()) > 0, ['card']);
    agent.addCheck('half', ({ data }) => data.amount <= data.limit_daily_room / 2, ['card'], {
      windows: ['limit_daily_room'],
    });
  };
  const rules = { card: [{ when: 'limit_daily > 700', verdict: 'reject' }, ...RULES.card] };
  const node = await start({ ...DAILY, where: 'true' }, { code, rules });
  const payments = [501, 500, 250, 1].map((amount) => at('2026-03-02T09:00:00Z', amount));
  expect(await inTurn(node, payments)).toEqual(['NO', 'YES', 'YES', 'NO']);
  expect(seen[0]).toBe('amount,card,limit_daily,limit_daily_room,time');
});

test('four members pay one of simultaneous payments at most, and each refusal has the state of the limit', async () => {
  const network = await startTestNetwork({ limits: { card: [SLIDING] }, rules: RULES, log() {} });
  onTestFinished(() => network.stop());
  const pay = (card, i) => network.node(i).propose({ kind: 'card', data: payment(600, { card }) });
  const settled = await Promise.allSettled(['C-1', 'c1', 'C 1', 'C-1'].map(pay));
  const outcomes = settled.flatMap(({ value }) => value ?? []);
  expect(outcomes.filter(({ act }) => act === 'YES').length).toBeLessThanOrEqual(1);
  const vetoes = outcomes.filter(({ cause }) => cause?.code === 'VETO');
  for (const { cause } of vetoes) expect([400, 1000]).toContain(cause.limit.room);
});

test('the judge of a test network gets the windows that are named for it', async () => {
  const judge = ({ data }) => (data.limit_daily > 0 ? 'reject' : 'approve');
  const options = { validators: 1, limits: { card: [SLIDING] }, judge, judgeWindows: { card: ['limit_daily'] } };
  const network = await startTestNetwork({ ...options, log() {} });
  onTestFinished(() => network.stop());
  const act = async (data) => (await network.propose({ kind: 'card', data })).act;
  expect(await inTurn({ act }, [5, 6])).toEqual(['YES', 'NO']);
});

test.each([
  ['max: "5,000"', 'The entry max of the limit per-day (5,000) cannot be read'],
  ['max: "1000) && (false"', 'The entry max of the limit per-day'],
  ['sum: "amount +"', 'The entry sum of the limit per-day'],
  ['where: "card in gold"', 'The entry where of the limit per-day of card names the list gold'],
  ['sum: amout', 'reads amout'],
  ['zone: Berlin', 'a time zone, such as UTC or Europe/Berlin'],
  ['over: 1d', 'or a sliding one'],
  ['over: 1m', '10min'],
  ['sum: sum(amount)', 'the amount of one record'],
  ['by: []', 'by'],
  ['late: 1h', 'differ in late'],
  ['name: per_day_room', 'collides'],
])('the mistake %s is refused in the words of the setting', async (entry, words) => {
  const text = { type: 'string' };
  const schema = { type: 'object', properties: { card: text, time: text, amount: { type: 'number' } } };
  const good = { ...DAILY, name: 'per-day', late: undefined };
  const wrong = { ...good, ...parse(entry) };
  const limits = { card: JSON.parse(JSON.stringify(wrong.name === good.name ? [wrong] : [good, wrong])) };
  const files = { windows: jsonFile(fileOf({ spent: SPENT })), schemas: { card: jsonFile(schema) } };
  const open = async () =>
    withPolicy(
      { settings: settingsOf({ limits, rules: RULES, ...files }), genesis: devnetGenesis(1) },
      async () => ({}),
    );
  const { message } = await open().catch((error) => error);
  expect(message).toContain(words);
  expect(message).not.toContain('limit_');
});

test('a record that a limit cannot read is refused without the names of inner fields', async () => {
  const { node } = await start({ ...REFUNDS, sum: 'amount * rate', where: 'has(card)' });
  for (const data of [payment(5), payment(5, { rate: 'x' }), payment(5, { rate: 1, time: 'now' })]) {
    const { code, message } = await node.propose({ kind: 'card', data }).catch((error) => error);
    expect(code).toBe(UNKNOWN);
    expect(message).not.toContain('limit_daily_');
  }
});

async function reloadable(first, home = temporaryDirectory()) {
  const genesis = devnetGenesis(1);
  const config = { home, genesis, seed: devnetSeed(0), settings: settingsOf(first), agent: new Agent(), log() {} };
  const validator = await startValidator(config);
  onTestFinished(() => validator.stop());
  const node = new LocalNode(validator, genesis);
  await node.ready();
  return {
    validator,
    act: async (data) => (await node.propose({ kind: 'card', data })).act,
    reload: (next, isDry = false) => reload(config, () => settingsOf(next), validator, { isDry }),
  };
}

test('a limit keeps its count when it replaces a rule, and when its maximum changes', async () => {
  const byHand = { card: [{ when: 'spent + amount > 1000', verdict: 'veto' }, ...RULES.card] };
  const node = await reloadable({ windows: jsonFile(fileOf({ spent: SPENT })), rules: byHand });
  const declared = (max) => ({ limits: { card: [{ ...SLIDING, max }] }, rules: RULES });
  expect(await inTurn(node, [600])).toEqual(['YES']);
  expect((await node.reload(declared(1000))).code).toBe('MODEL_RELOADED');
  expect(await inTurn(node, [payment(401, { card: 'c1' }), 400])).toEqual(['NO', 'YES']);
  const { lines } = await node.reload(declared('2 * 600'), true);
  expect(lines.slice(0, 2)).toEqual(['The limit daily of card is changed.', '  max: 1000 → 2 * 600']);
  expect(lines.join()).not.toContain('limit_');
  expect((await node.reload(declared('2 * 600'))).code).toBe('MODEL_RELOADED');
  expect(await inTurn(node, [201, 200])).toEqual(['NO', 'YES']);
});

test('a monthly limit is refused by its name if the network keeps records for a shorter time', async () => {
  const node = await reloadable({ rules: RULES });
  const { message } = await node.reload({ limits: { card: [{ ...DAILY, per: 'month' }] }, rules: RULES });
  expect(message).toMatch(/The limit daily is longer than .* --keep-records 33d/);
});

test('a caller with a scope learns when a limit resets, and not its room', async () => {
  const { validator } = await reloadable({ limits: { card: [DAILY] }, rules: RULES });
  const record = { kind: 'card', data: at('2026-03-02T09:00:00Z', 1001) };
  const resets = '2026-03-02T23:00:00Z';
  for (const scoped of [{ scope: 'own' }, { scope: 'member' }, { kinds: ['card'] }]) {
    const caller = { session: 7, host: 'shop', ...scoped };
    const { data, message } = await validator.node.service.records.propose(record, {}, caller).catch((error) => error);
    expect(data.limit).toEqual({ resets });
    expect(message).not.toContain('1000');
  }
});

describe('a window that a model reads', () => {
  const ATTEMPTS = { ...SPENT, only: undefined, value: 'sum(net)' };
  const modelOf = (input, bias = -5) => jsonFile({ kind: 'card', input: [input], weights: [0.01], bias });
  const policyOf = (model, window = {}, more = {}) => ({
    models: model,
    windows: jsonFile(
      fileOf({ tried: { ...ATTEMPTS, ...window } }, { fields: { net: 'amount', twice: '2 * tried' }, ...more }),
    ),
  });
  const KEPT = { code: 'MODEL_KEPT', message: expect.stringContaining('was made for the former one') };

  test.each(['tried', 'twice'])('cannot change at a reload, unless the model of %s is new too', async (input) => {
    const model = modelOf(input);
    const node = await reloadable(policyOf(model));
    expect(await node.reload(policyOf(model, { only: 'approved' }))).toMatchObject(KEPT);
    expect(await node.reload(policyOf(model, { where: 'amount > 0' }))).toMatchObject(KEPT);
    expect(await node.reload(policyOf(model, {}, { fields: { net: 'amount / 2', twice: '2 * tried' } }))).toMatchObject(
      KEPT,
    );
    expect(await node.reload(policyOf(model, {}, { time: 'sent' }))).toMatchObject(KEPT);
    expect(await node.act(payment(900))).toBe('NO');
    const limited = { ...policyOf(model, { match: 'exact' }, { late: '1h' }), limits: { card: [SLIDING] } };
    expect((await node.reload(limited)).code).toBe('MODEL_RELOADED');
    expect((await node.reload(policyOf(modelOf(input, -4), { over: '2d' }))).code).toBe('MODEL_RELOADED');
  });

  test('cannot change at a start, unless the operator names the change', async () => {
    const home = temporaryDirectory();
    const model = modelOf('tried');
    await (await reloadable(policyOf(model), home)).validator.stop();
    const changed = policyOf(model, { only: 'approved' });
    const { code, message } = await reloadable(changed, home).catch((error) => error);
    expect(code).toBe('MODEL_UNREADABLE');
    await reloadable({ ...changed, replacePolicy: /--replace-policy (\w+)/.exec(message)[1] }, home);
  });
});
