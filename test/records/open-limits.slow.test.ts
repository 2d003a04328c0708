/** The protections of every window that a rule, check or module reads. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { Agent } from '../../src/index.ts';
import { Checks } from '../../src/validator/checks.ts';
import { loadPolicy } from '../../src/validator/policy/policy.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seeds } from '../support/seeds.ts';
import { jsonFile, minutesAgo, policyNode } from './policy-node.ts';

const ATTEMPTS = { by: 'card', over: '1d', value: 'sum(amount)' };
const APPROVED = { ...ATTEMPTS, only: 'approved' };
const APPROVE = { otherwise: 'approve' };
const LIMIT = 'spent + amount > 1000';
const SPENT = { windows: ['spent'] };
const NO_YES = expect.not.stringMatching(/^YES$/);

const fileOf = (spent, more = {}) => ({ kind: 'card', time: 'time', late: '10min', windows: { spent }, ...more });
const veto = (when) => [{ when, verdict: 'veto' }, APPROVE];
const start = (file, card, more = {}) => policyNode({ windows: [file], rules: { card }, code() {}, ...more });
const payment = (amount, more = {}) => ({ card: 'C-1', amount, type: 'pay', cap: 1000, time: minutesAgo(0), ...more });

async function problemsOf(file, card) {
  const checks = new Checks('list');
  await loadPolicy({ windows: [jsonFile(file)], rules: { card } }, undefined, checks);
  return checks.problems;
}

async function inTurn({ act }, payments) {
  const acts = [];
  for (const each of payments) acts.push(await act(typeof each === 'number' ? payment(each) : each));
  return acts;
}

const settingIn = (message) => parse(/limits: .*$/.exec(message)[0]);

describe('after the advice of the error, the limit holds and its rest stays free', () => {
  const PAYMENTS = [9000, 600, 401, payment(900, { time: minutesAgo(3000) }), 400, 1, payment(9000, { card: null })];
  const ACTS = [NO_YES, 'YES', NO_YES, NO_YES, 'YES', NO_YES, NO_YES];
  const withFields = (spent, fields) => fileOf(spent, { fields });
  test.each([
    [veto('spent > 1000'), fileOf(APPROVED)],
    [veto('(1000 <= data["spent"])'), fileOf({ ...APPROVED, by: ['card', 'type'], match: 'exact' })],
    [veto('spent > 2000'), withFields({ ...APPROVED, value: 'sum(twice)' }, { twice: 'amount * 2' })],
    [veto('spent > 1000'), fileOf({ ...APPROVED, where: 'type == "pay"' })],
    [[{ when: 'spent <= 1000', verdict: 'approve' }, { otherwise: 'reject' }], fileOf(APPROVED)],
  ])('of the bare comparison %j on %j', async (rules, file) => {
    const problems = await problemsOf(file, rules);
    expect(problems).toEqual([expect.objectContaining({ code: 'LIMIT_OPEN', level: 'error' })]);
    expect(await inTurn(await start(file, [APPROVE], settingIn(problems[0].message)), PAYMENTS)).toEqual(ACTS);
  });

  test('of a file without late', async () => {
    const [{ message }] = await problemsOf(fileOf(APPROVED, { late: undefined }), veto(LIMIT));
    const file = fileOf(APPROVED, parse(`{${/Add ("late": "\w+")/.exec(message)[1]}}`));
    expect(await inTurn(await start(file, veto(LIMIT)), PAYMENTS)).toEqual(ACTS);
  });

  test('of a limit that cannot be computed without an id', async () => {
    const { node } = await start(fileOf(APPROVED), veto(LIMIT));
    const { message } = await node.propose({ kind: 'card', data: payment(20, { card: '' }) }).catch((error) => error);
    const next = await start(
      fileOf(APPROVED),
      veto(LIMIT.replace('spent', /write (.*) in its place/.exec(message)[1])),
    );
    const payments = [900_000, 20].map((amount) => payment(amount, { card: '' }));
    expect(await inTurn(next, payments)).toEqual([NO_YES, 'YES']);
  });

  test('of a limit on an own pseudonym', async () => {
    const kind = 'masked.card';
    const secret = join(temporaryDirectory(), 'own.secret');
    writeFileSync(secret, randomBytes(32).toString('hex'), { mode: 0o600 });
    const startWith = (card, spent = APPROVED) =>
      policyNode({
        home: temporaryDirectory(),
        windows: [fileOf(spent, { kind })],
        schemas: {
          [kind]: { type: 'object', properties: { card, time: { type: 'string' }, amount: { type: 'number' } } },
        },
        masks: { [kind]: { open: ['time', 'amount'], own: ['card'], secret } },
        rules: { [kind]: veto(LIMIT) },
        code() {},
      });
    const { code, message } = await startWith({ type: 'string' }).catch((error) => error);
    expect(code).toBe('LIMIT_OPEN');
    const { node } = await startWith({ type: 'string', ...parse(`{${/with ("pattern": ".*?")/.exec(message)[1]}}`) });
    const act = (data) => node.propose({ kind, data }).then((answer) => answer.act, String);
    const pay = (card, amount) => ({ card, amount, time: minutesAgo(0) });
    const payments = [pay('7', 900), pay('07', 900), pay('7', 101), pay('7', 100)];
    expect(await inTurn({ act }, payments)).toEqual(['YES', NO_YES, NO_YES, 'YES']);
    await startWith({ type: 'string' }, { ...APPROVED, match: 'exact' });
  });

  test('and a start is refused before', async () => {
    await expect(start(fileOf(APPROVED), veto('spent > 1000'))).rejects.toMatchObject({ code: 'LIMIT_OPEN' });
  });
});

test.each([
  ['a limit with the amount in both branches', fileOf(APPROVED), veto('(has(spent) ? spent + amount : amount) > 1000')],
  ['a limit on all attempts', fileOf(ATTEMPTS), veto('spent > 1000')],
  ['a limit on the earlier attempts', fileOf(ATTEMPTS), veto('spent - amount > 1000')],
  ['a share of all attempts', fileOf(ATTEMPTS), veto('amount > 0.5 * spent')],
  ['two limits in one rule', fileOf(ATTEMPTS), veto('spent > 1000 || amount > 500')],
  ['a large payment after many others', fileOf(APPROVED), veto('spent > 500 && amount > 200')],
  ['a limit that tests for its window', fileOf(APPROVED), veto(`!has(spent) || ${LIMIT}`)],
  ['a sum that earns trust', fileOf(APPROVED), veto('spent < 100 && amount > 150')],
  ['a sum that approves', fileOf(APPROVED), [{ when: 'spent > 1000', verdict: 'approve' }]],
  ['a rule against any second payment', fileOf(APPROVED), veto('spent > 0')],
  ['a limit on rejected amounts', fileOf({ ...ATTEMPTS, only: 'rejected' }), veto('spent > 1000')],
  ['a limit on received amounts', fileOf({ ...APPROVED, by: 'payee', for: 'card' }), veto('spent > 1000')],
  ['a limit with a value for a missing id', fileOf(APPROVED), veto('(has(spent) ? spent : 0) + amount > 1000')],
  [
    'a limit beside a rule for a missing id',
    fileOf(APPROVED),
    veto(`!has(card) && amount > 5 || has(card) && ${LIMIT}`),
  ],
  ['a test for a first record', fileOf({ ...APPROVED, value: 'since' }), veto('has(spent) && spent < 60')],
  ['a stricter rule beside a limit', fileOf(APPROVED), [{ when: 'spent > 800', verdict: 'reject' }, ...veto(LIMIT)]],
  ['a test for the largest record', fileOf({ ...ATTEMPTS, value: 'max(amount)' }), veto('amount >= spent')],
  ['a window without late that no rule reads', fileOf(APPROVED, { late: undefined }), veto('amount > 5')],
  ['a band', fileOf(ATTEMPTS), veto('spent > 900 && spent < 1000')],
  ['a ratio above a floor', fileOf(APPROVED), veto('spent >= 800 && amount > 0.9 * spent')],
  ['a sum beside another condition', fileOf(APPROVED), veto(`spent > 5000 && type == 'gift'`)],
  ['a replay', fileOf(APPROVED, { late: 'any' }), veto(LIMIT)],
])('%s loads without a word', async (_, file, rules) => {
  expect(await problemsOf(file, rules)).toEqual([]);
});

describe.each(seeds(['', 'twin'], { gate: 1 }))('with the kernels "%s"', (kernels) => {
  const schemaWith = (amount) => {
    const text = { type: 'string' };
    return { card: { type: 'object', properties: { card: text, type: text, time: text, amount } } };
  };

  test.each([
    ['no schema', undefined],
    ['a schema without a minimum', schemaWith({ type: 'number' })],
    ['the minimum of any integer', schemaWith({ type: 'integer', minimum: Number.MIN_SAFE_INTEGER })],
  ])('a negative amount makes no room under %s', async (_, schemas) => {
    const rules = [{ when: LIMIT, verdict: 'reject' }, APPROVE];
    const node = await start(fileOf(APPROVED), rules, { kernels, schemas });
    expect(await inTurn(node, [900, -5000, 5000, 100])).toEqual(['YES', 'RECORD_SCHEMA', 'NO', 'YES']);
  });

  test.each(['reject', 'veto'])(
    'without a schema, a client cannot pass a %s by leaving a field out',
    async (verdict) => {
      const file = fileOf({ ...APPROVED, where: 'type == "pay"' });
      const node = await start(file, [{ when: LIMIT, verdict }, APPROVE], { kernels });
      expect(await inTurn(node, [900])).toEqual(['YES']);
      for (const field of ['card', 'amount', 'type', 'time'])
        for (const value of [undefined, null, '', [], {}])
          expect(await node.act(payment(200, { [field]: value })), `${field}: ${JSON.stringify(value)}`).toEqual(
            NO_YES,
          );
    },
  );

  test('a negative amount makes no room as a text, or through a computed field', async () => {
    const file = fileOf({ ...APPROVED, value: 'sum(eur)' }, { fields: { eur: 'amount * 0.5' } });
    const schemas = schemaWith({ type: ['number', 'string'] });
    const node = await start(file, veto('spent + eur > 1000'), { kernels, schemas });
    expect(await inTurn(node, [payment('2000'), payment('-50'), -50])).toEqual([
      'YES',
      'RECORD_SCHEMA',
      'RECORD_SCHEMA',
    ]);
  });

  test.each([
    ['double(amount)', { amount: '-5000' }],
    ['amount - discount', { amount: 10, discount: 5010 }],
    ['lines.sum()', { lines: [10, -5010] }],
    ["type == 'refund' ? -amount : amount", { amount: 5000, type: 'refund' }],
  ])('a negative result of %s makes no room', async (total, data) => {
    const file = fileOf({ ...APPROVED, value: 'sum(total)' }, { fields: { total } });
    const node = await start(file, veto('spent + total > 1000'), { kernels });
    const paying = (amount) => payment(amount, { discount: 0, lines: [amount] });
    const payments = [paying(900), { ...paying(0), ...data }, { ...paying(0), ...data }, paying(101), paying(100)];
    expect(await inTurn(node, payments)).toEqual(['YES', 'RECORD_SCHEMA', 'RECORD_SCHEMA', NO_YES, 'YES']);
  });

  test('an import with a negative row is refused if a rule reads its sum', async () => {
    const rows = [{ record: { kind: 'card', data: payment(-5000) }, time: minutesAgo(0) }];
    const importAt = async (when) =>
      (await start(fileOf(APPROVED), veto(when), { kernels })).call('ImportWindows', { kind: 'card', rows });
    await expect(importAt(LIMIT)).rejects.toMatchObject({ code: 'RECORD_SCHEMA' });
    expect(await importAt('amount > 1000')).toEqual({ counted: 1 });
  });

  test.each([
    ['numbers', undefined, [12.5, 125, 1.25, 50, -50]],
    ['decimals', schemaWith({ type: 'string', format: 'decimal' }), ['12.5', '125', '1.25', '50', '-50']],
  ])('amounts that differ in a sign or a point are different ids, as %s', async (_, schemas, amounts) => {
    const file = fileOf({ by: ['card', 'amount'], over: '1h', value: 'count' });
    const node = await start(file, veto('spent > 1'), { kernels, schemas });
    const again = amounts.map((amount) => payment(amount, { card: 'c 1' }));
    const acts = await inTurn(node, [...amounts.map((amount) => payment(amount)), ...again]);
    expect(acts).toEqual([...amounts.map(() => 'YES'), ...amounts.map(() => 'RECORD_VETOED')]);
  });

  test('a schema with a negative minimum lets a refund make room', async () => {
    const schemas = schemaWith({ type: 'number', minimum: -500 });
    const node = await start(fileOf(APPROVED), veto(LIMIT), { kernels, schemas });
    expect(await inTurn(node, [900, -500, 601, 600])).toEqual(['YES', 'YES', NO_YES, 'YES']);
  });

  test.each([
    ['the window leaves it out', fileOf({ ...APPROVED, where: 'amount > 0' }), LIMIT],
    ['no rule reads the sum', fileOf(APPROVED), 'amount > 1000'],
  ])('a negative amount passes if %s', async (_, file, when) => {
    expect(await inTurn(await start(file, veto(when), { kernels }), [900, -50])).toEqual(['YES', 'YES']);
  });

  test.each([
    ['0xAbCd', '0xabcd', '0XABCD'],
    ['DE89 3704 0044', 'de8937040044', 'DE89\u00a03704\t0044'],
    ['4711 0815', '4711-0815', '047110815'],
    ['4711.0815', '47110815', '4711/0815'],
    ['47110815', '-47110815', '+47110815'],
    ['Straße 7', 'STRASSE7', 'strasse 7'],
  ])('%s, %s and %s share one limit', async (first, second, third) => {
    const node = await start(fileOf(APPROVED), veto(LIMIT), { kernels });
    const pay = (card, amount) => payment(amount, { card });
    const payments = [pay('other', 900), pay(first, 900), pay(second, 101), pay(third, 100), pay(first, 1)];
    expect(await inTurn(node, payments)).toEqual(['YES', 'YES', NO_YES, 'YES', NO_YES]);
  });

  const pay = (card, amount) => payment(amount, { card });

  test('another spelling inherits no trust from a window, although it shares its limit', async () => {
    const node = await start(
      fileOf(APPROVED),
      [{ when: 'spent < 100 && amount > 150', verdict: 'veto' }, ...veto(LIMIT)],
      {
        kernels,
      },
    );
    const payments = [pay('ab', 150), pay('AB', 800), pay('ab', 800), pay('AB', 51), pay('AB', 50)];
    expect(await inTurn(node, payments)).toEqual(['YES', NO_YES, 'YES', NO_YES, 'YES']);
  });

  test('a rule that reads trust and a limit gets the worse value of each', async () => {
    const file = { ...fileOf(APPROVED), windows: { spent: APPROVED, known: { ...APPROVED, value: 'count' } } };
    const node = await start(file, veto('known == 0 && spent + amount > 150'), { kernels });
    expect(await inTurn(node, [pay('ab', 150), pay('AB', 150), pay('ab', 150)])).toEqual(['YES', NO_YES, 'YES']);
  });

  test('one count serves a limit and a rule for first payments', async () => {
    const rules = [{ when: 'spent == 1 && amount > 500', verdict: 'veto' }, ...veto('spent > 2')];
    const node = await start(fileOf({ ...ATTEMPTS, value: 'count' }), rules, { kernels });
    const payments = [pay('ab', 5), pay('AB', 600), pay('ab', 600), pay('a-b', 5)];
    expect(await inTurn(node, payments)).toEqual(['YES', NO_YES, 'YES', NO_YES]);
  });

  test('with match: exact, each spelling has its own limit', async () => {
    const node = await start(fileOf({ ...APPROVED, match: 'exact' }), veto(LIMIT), { kernels });
    expect(await inTurn(node, [pay('ab', 900), pay('AB', 900), pay('AB', 101)])).toEqual(['YES', 'YES', NO_YES]);
  });

  const fits = ({ data }) => data.spent + data.amount <= 1000;
  const asModule = (item) => ({ verdict: fits(item) ? 'approve' : 'reject', weight: 1 });
  describe.each([
    ['a ratio', veto('(spent + amount) / cap > 1'), () => {}],
    ['a check', [APPROVE], (agent) => agent.addCheck('limit', fits, ['card'], SPENT)],
    ['a module', [], (agent) => agent.addModule('limit', asModule, ['card'], SPENT)],
  ])('a limit in %s', (_, rules, code) => {
    test('holds against other spellings, a negative amount, an old time and a missing id', async () => {
      const node = await start(fileOf(APPROVED), rules, { kernels, code });
      const tries = [pay('c1', 101), -5000, payment(900, { time: minutesAgo(3000) }), pay(null, 5000)];
      const acts = await inTurn(node, [900, ...tries, pay('0C 1', 100), 1]);
      expect(acts).toEqual(['YES', ...tries.map(() => NO_YES), 'YES', NO_YES]);
    });

    test('holds for simultaneous payments', async () => {
      const { act } = await start(fileOf(APPROVED), rules, { kernels, code });
      const acts = await Promise.all(['C-1', 'C-1', 'c1'].map((card) => act(pay(card, 600))));
      expect(acts.filter((each) => each === 'YES')).toHaveLength(1);
    });

    test('takes cents that add up to exactly the limit', async () => {
      const node = await start(fileOf(APPROVED), rules, { kernels, code });
      expect(await inTurn(node, [300.22, 300.66, 399.12, 0.01])).toEqual(['YES', 'YES', 'YES', NO_YES]);
    });

    test('does not start without late', async () => {
      const starting = start(fileOf(APPROVED, { late: undefined }), rules, { kernels, code });
      await expect(starting).rejects.toMatchObject({ code: 'LIMIT_OPEN' });
    });
  });
});

describe.each([
  ['approved records', APPROVED, ({ data }) => data.spent + data.amount > 1000],
  ['all attempts', ATTEMPTS, ({ data }) => data.spent > 1000],
  ['some attempts', { ...ATTEMPTS, where: 'type == "pay"' }, ({ data }) => data.spent > 1000],
])('code that stops a record only if a sum of %s is too high', (_, window, isOver) => {
  const asModule = (item) => ({ verdict: isOver(item) ? 'reject' : 'approve', weight: 1 });
  test.each([
    ['a check', [APPROVE], (agent) => agent.addCheck('limit', (item) => !isOver(item), ['card'], SPENT)],
    ['a module', [], (agent) => agent.addModule('limit', asModule, ['card'], SPENT)],
  ])('passes no record without its id, in %s', async (_name, rules, code) => {
    const payments = [payment(900_000, { card: null }), payment(20, { card: '' }), 20];
    expect(await inTurn(await start(fileOf(window), rules, { code }), payments)).toEqual([NO_YES, NO_YES, 'YES']);
  });
});

test('a check on a sum of approved records passes no record that counts and has no amount', async () => {
  const isOver = ({ data }) => data.spent + data.amount > 1000;
  const code = (agent) => agent.addCheck('limit', (item) => !isOver(item), ['card'], SPENT);
  const node = await start(fileOf({ ...APPROVED, where: 'type == "pay"' }), [APPROVE], { code });
  const { amount: _, ...without } = payment(0);
  const payments = [without, payment(null), payment(''), { ...without, type: 'login' }];
  expect(await inTurn(node, payments)).toEqual([NO_YES, NO_YES, NO_YES, 'YES']);
});

test('with a computed field, a check judges a record without its id as a first one', async () => {
  const code = (agent) => agent.addCheck('limit', ({ data }) => data.used <= 1000, ['card'], { windows: ['used'] });
  const node = await start(fileOf(APPROVED, { fields: { used: '(has(spent) ? spent : 0) + amount' } }), [APPROVE], {
    code,
  });
  const payments = [payment(900_000, { card: null }), payment(20, { card: null }), 600, 401];
  expect(await inTurn(node, payments)).toEqual([NO_YES, 'YES', 'YES', NO_YES]);
});

test('a check that names no window leaves refunds, old times and a file without late alone', async () => {
  const code = (agent) => agent.addCheck('card', ({ data }) => data.card !== 'C-9', ['card'], { windows: [] });
  const node = await start(fileOf(ATTEMPTS, { late: undefined }), [APPROVE], { code });
  const payments = [50, -50, payment(5, { time: minutesAgo(3000) }), payment(5, { card: 'C-9' })];
  expect(await inTurn(node, payments)).toEqual(['YES', 'YES', 'YES', 'NO']);
});

test.each([
  ['no list of windows', ['card'], undefined, "{ windows: ['spent'] }"],
  ['no list of windows, for another kind', ['order'], undefined, "{ windows: ['spent'] }"],
  ['a window that is renamed', ['card'], { windows: ['spent_1d'] }, 'which the kind card lacks'],
  ['a window of another kind', ['card', 'order'], SPENT, 'which the kind order lacks'],
  ['a window of every kind', ['*'], SPENT, 'must name its kinds'],
])('a check or module with %s is refused, at the start and later', async (_, kinds, options, advice) => {
  const refusal = expect.objectContaining({ code: 'LIMIT_OPEN', message: expect.stringContaining(advice) });
  const { agent } = await start(fileOf(APPROVED), [APPROVE]);
  for (const method of ['addCheck', 'addModule']) {
    const code = (each) => each[method]('limit', () => true, kinds, options);
    await expect(start(fileOf(APPROVED), [APPROVE], { code })).rejects.toEqual(refusal);
    expect(() => code(agent)).toThrow(refusal);
  }
});

test.each([[['spent']], [{ windows: 'spent' }], [{ window: ['spent'] }], [{ windows: [1] }]])(
  'the last argument %j of a check is refused',
  (options) => {
    const adding = () => new Agent().addCheck('limit', () => true, ['card'], options);
    expect(adding).toThrow(expect.objectContaining({ code: 'MODULE_INVALID' }));
  },
);

test('a check that is added to a running validator needs late for its windows too', async () => {
  const { agent, act } = await start(fileOf(APPROVED, { late: undefined }), [APPROVE]);
  const refusal = expect.objectContaining({ code: 'LIMIT_OPEN' });
  expect(() => agent.addCheck('limit', () => false, ['card'], SPENT)).toThrow(refusal);
  expect(await act(payment(5))).toBe('YES');
});

test('a check for a misspelt kind is refused beside the shared model of a development network', async () => {
  const code = (agent) => agent.addCheck('limit', () => false, ['cards']);
  await expect(policyNode({ rules: { card: [APPROVE] }, code })).rejects.toMatchObject({ code: 'POLICY_IGNORED' });
});
