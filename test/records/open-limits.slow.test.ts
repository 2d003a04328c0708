/** A limit that is written the obvious way holds, or it is refused with a correction that holds. */
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { Checks } from '../../src/validator/checks.ts';
import { loadPolicy } from '../../src/validator/policy/policy.ts';
import { jsonFile, minutesAgo, policyNode } from './policy-node.ts';

const ATTEMPTS = { by: 'card', over: '1d', value: 'sum(amount)' };
const APPROVED = { ...ATTEMPTS, only: 'approved' };
const APPROVE = { otherwise: 'approve' };
const LIMIT = 'spent + amount > 1000';
const NO_YES = expect.not.stringMatching(/^YES$/);

const fileOf = (spent, more = {}) => ({ kind: 'card', time: 'time', late: '10min', windows: { spent }, ...more });
const veto = (when) => [{ when, verdict: 'veto' }, APPROVE];
const start = (file, card, more = {}) => policyNode({ windows: [file], rules: { card }, ...more });
const payment = (amount, more = {}) => ({ card: 'C-1', amount, type: 'pay', time: minutesAgo(0), ...more });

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

/** Copies each correction in the message into the file or the first rule. */
async function corrected(file, [rule, ...others]) {
  const problems = await problemsOf(file, [rule, ...others]);
  expect(problems).toEqual([expect.objectContaining({ code: 'LIMIT_OPEN', level: 'error' })]);
  const { message } = problems[0];
  const found = (pattern) => parse(`{${pattern.exec(message)?.[1] ?? ''}}`);
  const next = {
    ...file,
    ...found(/Add ("late": "\w+")/),
    windows: { ...file.windows, ...found(/window as ("\w+": \{.*\})/) },
    fields: { ...file.fields, ...found(/rite ("\w+": ".*")$/) },
  };
  const rules = [{ ...rule, ...found(/rite (when: .*)$/) }, ...others];
  expect(await problemsOf(next, rules)).toEqual([]);
  return start(next, rules);
}

describe('after the advice of the error, the limit holds and its rest stays free', () => {
  const withFields = (spent, fields) => fileOf(spent, { fields });
  test.each([
    ['spent > 1000', fileOf(APPROVED)],
    ['1000 < spent', fileOf(APPROVED)],
    ['amount > 0 && spent > 1000', fileOf(APPROVED)],
    ['spent > 1000 || amount > 1000', fileOf(APPROVED)],
    ['!(amount <= 1000 && spent <= 1000)', fileOf(APPROVED)],
    ['!(data["spent"] <= 1000)', fileOf(APPROVED)],
    ['has(spent) && 2 * spent > 2000', fileOf(APPROVED)],
    ['1000 - spent < 0 || type == "spent"', fileOf(APPROVED)],
    ['left < 0', withFields(APPROVED, { left: '1000 - spent' })],
    ['spent > 2000', withFields({ ...APPROVED, value: 'sum(twice)' }, { twice: 'amount * 2' })],
    ['spent > 1000', fileOf({ ...APPROVED, where: 'type == "pay"' })],
    ["type == 'pay' && spent > 1000", fileOf({ ...APPROVED, where: 'type == "pay"' })],
    [LIMIT, fileOf(ATTEMPTS)],
    ['amount > 1000 - spent', fileOf({ ...ATTEMPTS, by: ['card', 'type'], over: '90min' })],
    [LIMIT, fileOf(APPROVED, { late: undefined })],
  ])('of the veto %s on %j', async (when, file) => {
    const node = await corrected(file, veto(when));
    const payments = [9000, 600, 401, payment(900, { time: minutesAgo(3000) }), 400, 1];
    expect(await inTurn(node, payments)).toEqual([NO_YES, 'YES', NO_YES, NO_YES, 'YES', NO_YES]);
  });

  test.each(['approve', 'review'])('of a rule with %s that comes before a stricter otherwise', async (verdict) => {
    const rules = [{ when: 'spent <= 1000', verdict }, { otherwise: 'reject' }];
    expect((await problemsOf(fileOf(APPROVED), rules))[0].message).toContain('when: "spent + amount <= 1000"');
  });

  test.each([
    [veto('amount > 3 * spent')],
    [veto('type == "gift" || spent * 3 < amount')],
    [[{ when: 'amount <= 3 * spent', verdict: 'approve' }, { otherwise: 'reject' }]],
  ])('of a maximum with the record itself: %j', async (rules) => {
    const node = await corrected(fileOf({ ...ATTEMPTS, value: 'max(amount)' }), rules);
    expect(await inTurn(node, [10, 9000, 9000, 30])).toEqual(['YES', NO_YES, NO_YES, 'YES']);
  });

  test('of an approving rule that tests the amount and the sum apart', async () => {
    const rules = [{ when: 'amount <= 1000 && spent <= 1000', verdict: 'approve' }, { otherwise: 'reject' }];
    expect(await inTurn(await corrected(fileOf(APPROVED), rules), [900, 900, 100])).toEqual(['YES', NO_YES, 'YES']);
  });

  test('of a window that is both a limit and a sign of trust', async () => {
    const rulesWith = (name) => [{ when: `${name} == 0 && amount > 950`, verdict: 'reject' }, ...veto(LIMIT)];
    const [{ code, message }] = await problemsOf(fileOf(APPROVED), rulesWith('spent'));
    expect(code).toBe('LIMIT_OPEN');
    const windows = { spent: APPROVED, ...parse(`{${/instead: (.*)$/.exec(message)[1]}}`) };
    const node = await start(fileOf(APPROVED, { windows }), rulesWith('spentExact'));
    const payments = [960, 900, payment(900, { card: 'c-1' }), payment(100, { card: 'c-1' })];
    expect(await inTurn(node, payments)).toEqual([NO_YES, 'YES', NO_YES, 'YES']);
  });

  test('and a start is refused before', async () => {
    await expect(start(fileOf(APPROVED), veto('spent > 1000'))).rejects.toMatchObject({ code: 'LIMIT_OPEN' });
  });
});

test.each([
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
  ['a sum of other records', fileOf({ ...APPROVED, where: 'type == "refund"' }), veto('type == "pay" && spent > 500')],
  ['a stricter rule beside a limit', fileOf(APPROVED), [{ when: 'spent > 800', verdict: 'reject' }, ...veto(LIMIT)]],
  ['a test for the largest record', fileOf({ ...ATTEMPTS, value: 'max(amount)' }), veto('amount >= spent')],
  ['a window without late that no rule reads', fileOf(APPROVED, { late: undefined }), veto('amount > 5')],
  ['a sum without late that earns trust', fileOf(APPROVED, { late: undefined }), veto('spent < 100 && amount > 150')],
  ['a band', fileOf(ATTEMPTS), veto('spent > 900 && spent < 1000')],
  ['a ratio above a floor', fileOf(APPROVED), veto('spent >= 800 && amount > 0.9 * spent')],
  ['a replay', fileOf(APPROVED, { late: 'any' }), veto(LIMIT)],
])('%s loads without a word', async (_, file, rules) => {
  expect(await problemsOf(file, rules)).toEqual([]);
});

describe.each(['', 'twin'])('with the kernels "%s"', (kernels) => {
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

  test('a schema with a negative minimum lets a refund make room', async () => {
    const schemas = schemaWith({ type: 'number', minimum: -500 });
    const node = await start(fileOf(APPROVED), veto(LIMIT), { kernels, schemas });
    expect(await inTurn(node, [900, -500, 601, 600])).toEqual(['YES', 'YES', NO_YES, 'YES']);
  });

  test.each([
    ['the window leaves it out', fileOf({ ...APPROVED, where: 'amount > 0' }), LIMIT],
    ['the sum only earns trust', fileOf(APPROVED), 'spent + amount < 0'],
    ['no rule reads the sum', fileOf(APPROVED), 'amount > 1000'],
  ])('a negative amount passes if %s', async (_, file, when) => {
    expect(await inTurn(await start(file, veto(when), { kernels }), [900, -50])).toEqual(['YES', 'YES']);
  });

  test.each([
    ['0xAbCd', '0xabcd', '0XABCD'],
    ['DE89 3704 0044', 'de8937040044', 'DE89\u00a03704\t0044'],
    ['Straße 7', 'STRASSE7', 'strasse 7'],
  ])('%s, %s and %s share one limit', async (first, second, third) => {
    const node = await start(fileOf(APPROVED), veto(LIMIT), { kernels });
    const pay = (card, amount) => payment(amount, { card });
    const payments = [pay('other', 900), pay(first, 900), pay(second, 101), pay(third, 100), pay(first, 1)];
    expect(await inTurn(node, payments)).toEqual(['YES', 'YES', NO_YES, 'YES', NO_YES]);
  });

  test('another spelling inherits no trust, although it shares the limit', async () => {
    const file = { ...fileOf(APPROVED), windows: { spent: APPROVED, known: APPROVED } };
    const node = await start(file, [{ when: 'known < 100 && amount > 150', verdict: 'veto' }, ...veto(LIMIT)], {
      kernels,
    });
    const pay = (card, amount) => payment(amount, { card });
    const payments = [pay('ab', 150), pay('AB', 800), pay('ab', 800), pay('AB', 51), pay('AB', 50)];
    expect(await inTurn(node, payments)).toEqual(['YES', NO_YES, 'YES', NO_YES, 'YES']);
  });
});
