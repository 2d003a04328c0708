import { describe, expect, test } from 'vitest';
import { recordData } from '../../../src/node/drive/described.ts';
import { KindReaders } from '../../../src/records/kind-readers.ts';
import { checkPolicy } from '../../../src/records/policy-check.ts';
import { schemaOf } from '../../../src/records/schema.ts';
import { Unusable } from '../../../src/records/values.ts';
import { restoreFields } from '../../../src/records/windows/computed-fields.ts';
import { seriesFor } from '../../../src/records/windows/series.ts';
import { requireWindows, tryFields } from '../../../src/records/windows/trial.ts';
import { readWindowSets } from '../../../src/records/windows/window-set.ts';
import { withAnyWindows, withWindows } from '../../../src/records/windows/window-values.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { jsonFile } from '../policy-node.ts';

const LISTS = { exchanges: ['DE89 3704 0044 0532 0130 00', 'X-1'] };
const SPENT = { spent: { by: 'payer', over: '1d', value: 'sum(amount)', only: 'approved' } };

async function policyOf(fields, { windows, rules = [], schema, ...rest } = {}) {
  const sets = await readWindowSets([jsonFile({ kind: 'pay', fields, windows, ...rest })]);
  const { rulebook } = await openRules({ lists: LISTS, rules: { pay: rules } }, {}, sets);
  const policy = { models: [], rulebook, windows: sets, schemas: new Map(schema && [['pay', await schemaOf(schema)]]) };
  const readers = new KindReaders(policy);
  const seen = (data, values = []) => withWindows(readers.one(recordData({ kind: 'pay', data })), sets[0], values);
  return { ...policy, set: sets[0], seen };
}

/** The value of the field `x`, or its problem. */
async function computed(x, data, options?) {
  const { x: value } = (await policyOf({ x }, options)).seen(data).data;
  return value instanceof Unusable ? value.problem : value;
}

describe('the value that models get', () => {
  test.each([
    ['amount / income', { amount: 1, income: 4 }, 0.25],
    ['before + amount - after', { before: 0.1, amount: 0.2, after: 0.3 }, 0.1 + 0.2 - 0.3],
    ['timestamp(time).getHours("Europe/Berlin")', { time: '2026-07-01T22:30:00Z' }, 0],
    ['int(timestamp(end)) - int(timestamp(start))', { start: '2026-01-01', end: '2026-01-02' }, 86_400],
    ['time.substring(0, 10)', { time: '2026-03-02T08:00:00Z' }, '2026-03-02'],
    ['mail.split("@")[1].lowerAscii()', { mail: 'ada@Firm.example' }, 'firm.example'],
    ['amount * {"EUR": 1.0, "USD": 0.5}[currency]', { amount: 8, currency: 'USD' }, 4],
    ['card.country != shop.country', { card: { country: 'AA' }, shop: { country: 'BB' } }, true],
    ['host(host)', { host: 'https://good.example@Bücher.example.:8/a' }, 'xn--bcher-kva.example'],
    ['host(link)', { link: 'good.example/a@bad.example' }, 'is unknown, because host() cannot use its value'],
    ['address(ip)', { ip: '[2001:0DB8:0::1]:443' }, '2001:db8::1'],
    ['address(ip)', { ip: '::FFFF:c000:205' }, '192.0.2.5'],
    ['address(ip)', { ip: '010.0.0.1' }, 'is unknown, because address() cannot use its value'],
    ['address(ip)', { ip: 'shop.example' }, 'is unknown, because address() cannot use its value'],
    ['payee in exchanges', { payee: 'X-1' }, true],
    ['payee in exchanges', { payee: 'Y-1' }, false],
    ['items.exists(i, i.price > 5)', { items: [{ price: 9 }] }, true],
    ['size(items)', { items: [1, 2] }, 2],
    ['first + " " + last', { first: 'Ada', last: 'Vale' }, 'Ada Vale'],
    ['has(income) ? amount / income : null', { amount: 1 }, undefined],
  ])('%s of %j is %j, whatever the client sends under that name', async (text, data, value) => {
    expect(await computed(text, { ...data, x: 77 })).toBe(value);
  });

  test.each([
    ['amount / income', { amount: 1, income: 0 }, 'divides by zero'],
    ['amount / income', { amount: 1 }, 'income is missing'],
    ['amount / income', { amount: '1', income: 2 }, 'cannot be used on text'],
    ['has(income) ? 1 : 0', { Income: 2 }, 'other capitals'],
    ['amount * amount', { amount: 1e9 }, 'beyond 2^53'],
    ['items', { items: [1] }, 'no number, text or truth value'],
    ['payee in exchanges', { payee: 'DE89370400440532013000' }, 'is in the list'],
    ['country == "KP"', { country: ' KP' }, 'blanks'],
    ['card.substring(0, 6)', { card: ' 4111119999' }, 'blanks'],
    ['codes.exists(c, c == "7995")', { codes: { mcc: '7995' } }, 'stand for a list'],
  ])('%s of %j is unknown: %s', async (text, data, problem) => {
    expect(await computed(text, { ...data, x: 77 })).toMatch(/^is unknown, because /);
    expect(await computed(text, data)).toContain(problem);
  });

  test('a declared decimal text is a number in every branch', async () => {
    const schema = { type: 'object', properties: { amount: { type: 'string', format: 'decimal' }, usd: {} } };
    for (const [usd, value] of [
      [false, 60.5],
      [true, 30.25],
    ])
      expect(await computed('usd ? amount * 0.5 : amount', { amount: '60.50', usd }, { schema })).toBe(value);
  });

  test('a field reads earlier fields and windows, and is unknown with its window', async () => {
    const { seen } = await policyOf({ net: 'amount - fee', share: 'net / spent' }, { windows: SPENT });
    const data = { amount: 12, fee: 2, net: 0, spent: 1 };
    expect(JSON.parse(seen(data, [40]).text).data).toEqual({ amount: 12, fee: 2, net: 10, share: 0.25, spent: 40 });
    expect(seen(data, ['unknown']).data).toMatchObject({ net: 10, share: expect.any(Unusable) });
  });

  test('the stand-in values of windows cause no division by zero', async () => {
    const { set } = await policyOf({ x: 'amount / (spent - 1)' }, { windows: SPENT });
    expect(withAnyWindows(recordData({ kind: 'pay', data: { amount: 5 } }), set).data.x).toBe(1);
  });

  test('a stored set computes its fields again, apart from those that need a list', async () => {
    const { set } = await policyOf({ net: 'amount - 1', listed: 'payee in exchanges' });
    const stored = JSON.parse(JSON.stringify(set));
    const seen = () =>
      withWindows(recordData({ kind: 'pay', data: { amount: 5, payee: 'Y', net: 9 } }), stored, []).data;
    expect(seen().net).toBeInstanceOf(Unusable);
    await restoreFields(stored);
    expect(seen()).toMatchObject({ net: 4, listed: expect.any(Unusable) });
  });
});

describe('a rule reads a field as it reads its expression', () => {
  const FIELDS = {
    total: 'spent + amount',
    listed: 'payee in exchanges',
    barred: 'country == "KP"',
    ratio: 'has(income) ? amount / income : null',
    rate: '{"EUR": 1.0, "XXX": null}[currency]',
    twice: '2 * shops',
  };
  const windows = { ...SPENT, shops: { by: 'payer', over: '1d', value: 'distinct(shop)' } };

  test.each([
    ['total > 0.3', 'reject', { amount: 0.2 }, [0.1, 1], undefined],
    ['total > 100', 'reject', { amount: 60, total: 0 }, [{ decided: 0, assumed: 50 }, 1], 'reject'],
    ['total <= 100', 'approve', { amount: 60, total: 0 }, [{ decided: 0, assumed: 50 }, 1], undefined],
    ['data.total <= 100 || data["total"] <= 100', 'approve', { amount: 60, total: 0 }, ['unknown', 1], 'failed'],
    ['twice < 200', 'approve', {}, [0, 64], 'failed'],
    ['has(twice)', 'review', {}, [0, 64], 'review'],
    ['listed', 'veto', { payee: 'DE89370400440532013000', listed: false }, [], 'veto'],
    ['listed', 'approve', { payee: 'DE89370400440532013000', listed: true }, [], 'failed'],
    ['barred', 'reject', { country: ' KP' }, [], 'reject'],
    ['has(ratio) && ratio > 2', 'reject', { amount: 9, ratio: 5 }, [], undefined],
    ['"ratio" in data && has(data.ratio) && ratio > 2', 'reject', { amount: 9, income: 1 }, [], 'reject'],
    ['ratio != 2', 'approve', { amount: 9 }, [], 'failed'],
    ['rate != 2', 'approve', { currency: 'XXX' }, [], 'failed'],
    ['!has(ratio)', 'approve', { amount: 9, income: 0 }, [], 'failed'],
    ['items.exists(total, total > 5)', 'reject', { items: [9] }, [], 'reject'],
  ])('%s with the verdict %s on %j and the windows %j gives %s', async (when, verdict, data, values, result) => {
    const { rulebook, seen } = await policyOf(FIELDS, { windows, rules: [{ when, verdict }] });
    const outcome = rulebook.judge(seen(data, values));
    expect(outcome?.failed ? 'failed' : outcome?.verdict).toBe(result);
  });

  test('a veto depends on the windows of its fields', async () => {
    const { rulebook } = await policyOf(FIELDS, { windows, rules: [{ when: 'total > 1', verdict: 'veto' }] });
    expect(rulebook.vetoes.get('pay')).toEqual(new Set(['spent', 'amount']));
  });

  test('a loop variable cannot take the place of a name in a field', async () => {
    const rules = [{ when: 'items.exists(amount, amount > total)', verdict: 'reject' }];
    await expect(policyOf(FIELDS, { windows, rules })).rejects.toMatchObject({ code: 'CONFIG_RULE' });
  });
});

describe('loading', () => {
  const count = (more) => ({ windows: { n: { by: 'payer', over: '1d', value: 'count', ...more } } });
  const doubling = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`f${i + 1}`, `f${i} + f${i}`]));

  test.each([
    [{ x: 'amount +' }, {}, /field x .* cannot be read/],
    [{ x: '' }, {}, /field x .* cannot be read/],
    [{ x: 5 }, {}, /field x must be an expression/],
    [['amount'], {}, /"fields" must name/],
    [{ x: 'log(amount)' }, {}, /field x .* calls log/],
    [{ x: 'timestamp(time)' }, {}, /field x .* gives no number/],
    [{ x: 'items.map(i, i.price)' }, {}, /field x .* gives no number/],
    [{ x: 'amount > 1 ? "high" : 0' }, {}, /field x .* gives a text for some/],
    [{ x: 'payee in exchange' }, {}, /field x of pay names the list exchange/],
    [{ x: '"a" in exchanges' }, {}, /field x .* a list has that name/],
    [{ exchanges: '1' }, {}, /a list has that name/],
    [{ x: 'x + 1' }, {}, /field x reads itself/],
    [{ x: 'y + 1', y: '1' }, {}, /field x reads y, which is no earlier/],
    [{ data: '1' }, {}, /field data .* reserves/],
    [{ true: '1' }, {}, /field true .* reserves/],
    [{ 'a.b': '1' }, {}, /cannot name a field/],
    [doubling, {}, /field f\d+ .* more than 2000 parts/],
    [{ n: '1' }, count({}), /both a field and a window/],
    [{ x: 'n + 1', y: 'x' }, count({ by: 'y' }), /window n reads the field x, which reads the window n/],
    [{ x: 'n > 1' }, count({ where: 'x' }), /Windows cannot read each other/],
    [{ x: 'a.trim()' }, count({ value: 'sum(x)' }), /sum needs a number/],
    [{ x: 'a.trim()' }, count({ where: 'x' }), /neither true nor false/],
    [{ x: 'payee in exchanges' }, count({ by: 'x' }), /x cannot form a group/],
    [{}, count({ where: 'payee in exchange' }), /window n of pay names the list exchange/],
    [{ x: 'a.trim()' }, { ...count({}), time: 'x' }, /"time" must be a field that clients send/],
    [{ x: '1' }, { time: 'time', late: '1h' }, /"late" limits only windows/],
  ])('refuses %j with %j', async (fields, more, message) => {
    const refusal = { code: 'WINDOWS_INVALID', message: expect.stringMatching(message) };
    await expect(policyOf(fields, more)).rejects.toMatchObject(refusal);
  });

  test('a schema must declare the sources of a field, and need not declare the field', async () => {
    const schema = { type: 'object', properties: { amount: { type: 'number' } } };
    const policy = await policyOf({ x: 'amount * 2' }, { schema });
    const models = [{ name: 'm', kind: 'pay', reader: { fields: [{ path: 'x', wants: 'number' }] } }];
    expect(checkPolicy({ ...policy, models })).toEqual([]);
    const misspelt = await policyOf({ x: 'amuont * 2' }, { schema });
    expect(() => checkPolicy(misspelt)).toThrow(/The field x reads amuont/);
    const text = await policyOf({ x: 'string(amount)' });
    expect(() => checkPolicy({ ...text, models })).toThrow(/reads x as a number/);
  });

  test('a field cannot go while a rule, a window or another field reads it', async () => {
    const { windows: before } = await policyOf({ x: 'amount * 2' });
    const rules = [{ when: 'x > 1', verdict: 'reject' }];
    for (const after of [policyOf({ y: '1' }, { rules }), policyOf({ y: 'x' }), policyOf({}, count({ by: 'x' }))]) {
      const { windows, rulebook } = await after;
      expect(() => requireWindows(before, windows, [], rulebook)).toThrow(/computed field x is gone/);
    }
  });

  test('a reload refuses a counted field that no recent record can give, and warns of others', async () => {
    const tried = async (x, more?, isKnown = false) => {
      const { set, windows } = await policyOf({ x }, more);
      const recent = [withAnyWindows(recordData({ kind: 'pay', data: { amount: 5 } }), set)];
      return tryFields(isKnown ? windows : [], windows, recent);
    };
    const summed = count({ value: 'sum(x)' });
    expect(await tried('amount * 2', summed)).toEqual([]);
    await expect(tried('amuont * 2', summed)).rejects.toMatchObject({ code: 'MODEL_UNREADABLE' });
    expect(await tried('amuont * 2', summed, true)).toEqual([expect.stringContaining('amuont is missing')]);
    expect(await tried('amuont * 2')).toHaveLength(1);
  });

  test('only the windows that read a changed expression get new counts', async () => {
    const windows = {
      plain: { by: 'payer', over: '1d', value: 'count' },
      grouped: { by: 'second', over: '1d', value: 'count' },
      summed: { by: 'payer', over: '1d', value: 'sum(second)' },
      filtered: { by: 'payer', over: '1d', value: 'count', where: 'second > 1' },
      other: { by: 'third', over: '1d', value: 'count' },
    };
    let id = 0;
    const seriesOf = async (first, known) =>
      seriesFor((await policyOf({ first, second: 'first + 1', third: 'b' }, { windows })).set, known, () => ++id);
    const stored = JSON.parse(JSON.stringify(await seriesOf('a', [])));
    const shape = { kind: 'pay', time: null, by: ['payer'], overMs: 86_400_000, isOwn: false, type: 'sums' };
    expect(stored[0]).toEqual({ id: 1, ...shape, fields: [] });
    expect((await seriesOf('a', stored)).map((each) => each.id)).toEqual([1, 2, 3, 4, 5]);
    expect((await seriesOf('2 * a', stored)).map((each) => each.id)).toEqual([1, 6, 7, 8, 5]);
  });
});
