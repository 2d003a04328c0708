import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { firstSchema } from '../../src/backtest/schema/first-schema.ts';
import { Column } from '../../src/records/column.ts';
import { KindReaders, kindReaderOf } from '../../src/records/kind-readers.ts';
import { openLimitsOf } from '../../src/records/open-limits.ts';
import { checkPolicy } from '../../src/records/policy-check.ts';
import { ARITHMETIC } from '../../src/records/rules/arithmetic.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { readWindowSets } from '../../src/records/windows/window-set.ts';
import { openTable } from '../../src/tables/table.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const MONEY = { type: 'string', pattern: '^\\d+\\.\\d\\d$' };
const EITHER = { anyOf: [{ type: 'number' }, { type: 'string' }] };
const schema = await schemaOf({
  properties: {
    net: MONEY,
    tax: MONEY,
    gross: EITHER,
    payer: EITHER,
    payee: EITHER,
    amount: { type: 'string' },
    fees: { type: 'object', additionalProperties: MONEY },
    items: { type: 'array', items: { properties: { price: MONEY, count: { type: 'string' } } } },
  },
});
const data = {
  net: '0.10',
  tax: '0.20',
  gross: '0.3',
  payer: '007',
  payee: '7',
  amount: '60.00',
  fees: { bank: '10.00' },
  items: [{ price: '1.10', count: '3' }],
};

function fileOf(text: string): string {
  const file = join(temporaryDirectory(), 'file');
  writeFileSync(file, text);
  return file;
}

test.each([
  'net + tax == gross && gross - tax == net && net * 3 == gross && gross % net == 0 && gross / net == 3',
  'amount > 9 && -net < 0 && net in [0.1, 5] && 1.0 / 3 * 3 == 1',
  'net == "0.10" && net.endsWith("0") && size(net) == 4 && string(net) == "0.10" && type(net) == string',
  'double(net) + double(tax) == 0.3 && net + tax == "0.100.20" && (net + tax).matches("00")',
  'payer != payee && payer == "007"',
  'fees.bank > 9 && fees.all(k, fees[k] > net) && (has(tax) ? data["tax"] : 0) == 0.2',
  'items[0].price > 1 && items.exists(i, i.price * i.count == 3.3) && int(items[0].price) == 1',
  'items.filter(i, i.count > 1).map(i, i.price).exists(p, p == 1.1)',
])('%s holds for amounts that a schema declares as text', async (when) => {
  // Only the library computes `size`, so the second rule takes the full path.
  const rules = [when, `size("a") == 1 && ${when}`].map((each, i) => ({
    kind: 'pay',
    name: `${i}`,
    when: each,
    verdict: 'approve',
  }));
  const policy = {
    models: [],
    windows: [],
    rulebook: await Rulebook.of(rules, new Map()),
    schemas: new Map([['pay', schema]]),
  };
  expect(checkPolicy(policy)).toEqual([]);
  const record = new KindReaders(policy).one({ kind: 'pay', data, text: '' });
  expect(policy.rulebook.judge(record)).toEqual({ verdict: 'approve', fired: ['0', '1'] });
});

test('the arithmetic of rules agrees with that of whole cents', () => {
  for (let i = 1; i < 500; i++) {
    const large = i ** 4 + 7;
    const small = 37 * i;
    expect(ARITHMETIC['_+_'](large / 100, small / 100)).toBe((large + small) / 100);
    expect(ARITHMETIC['_-_']((large + 1) / 100, large / 100)).toBe(0.01);
    expect(ARITHMETIC['_*_'](large / 100, 1.19)).toBe((large * 119) / 10_000);
    expect(ARITHMETIC['_%_'](large / 100, small / 100)).toBe((large % small) / 100);
  }
  expect(ARITHMETIC['_+_'](2 ** 53 - 2, 1)).toBe(2 ** 53 - 1);
});

test.each(['net,x\n60.50,a\n1200.00,a', 'net,x\n60.5,a\n"1,200",a', 'net;x\n60,5;a\n1.200;a'])(
  'the table %j gives amounts as the schema wants them',
  async (text) => {
    const table = await openTable(fileOf(text), { schema });
    expect(await Array.fromAsync(table.rows(), (row) => row.data.net)).toEqual(['60.50', '1200.00']);
  },
);

test('a first schema lets neither lost zeros nor a negative amount pass a limit', async () => {
  const sum = (field) => ({ by: 'account', over: '1d', value: `sum(${field})` });
  const windows = fileOf(JSON.stringify({ kind: 'pay', windows: { spent: sum('amount'), moved: sum('change') } }));
  const table = fileOf('account,amount,change\n004711,5,-1\n123456,6,1');
  expect((await firstSchema(table, { windows }, () => {})).properties).toEqual({
    account: { type: 'string', minLength: 1 },
    amount: { type: 'number', minimum: 0 },
    change: { type: 'number' },
  });
});

test.each(['90,000.00', 'NaN', 'not stated', ''])(
  'the text "%s" fits a bounded number or text, unless it must be a decimal',
  async (amount) => {
    const breachOf = async (text, wanted, value = amount) => {
      const properties = {
        amount: {
          anyOf: [
            { type: 'number', minimum: 0 },
            { type: 'string', ...text },
          ],
        },
      };
      return kindReaderOf(wanted, await schemaOf({ properties })).of({ data: { amount: value } }).breach;
    };
    const asNumber = [{ path: 'amount', wants: 'number' }];
    expect(await breachOf({}, [])).toBeUndefined();
    expect(await breachOf({}, asNumber)).toContain('amount');
    expect(await breachOf({ pattern: '^.*$' }, [])).toContain('amount');
    expect(await breachOf({}, asNumber, '90000.00')).toBeUndefined();
    expect(await breachOf({}, [], '-1')).toContain('amount');
  },
);

test('every difference of two prices is a multiple of a cent, and a tenth of a cent is none', async () => {
  const breachOf = async (multipleOf) => (await schemaOf({ properties: { amount: { multipleOf } } })).breachOf;
  const inCents = await breachOf(0.01);
  const differences = Array.from({ length: 2000 }, (_, i) => (123_456 + 7919 * i) / 100 - (120_001 + 7907 * i) / 100);
  expect(differences.filter((amount) => inCents({ amount }) ?? inCents({ amount: -amount }))).toEqual([]);
  expect(inCents({ amount: 34.561 })).toContain('multiple');
  expect((await breachOf(5))({ amount: 16.1 - 1.1 })).toBeUndefined();
  expect((await breachOf(1e-10))({ amount: 1.5e-10 })).toContain('multiple');
});

test('a declared amount is one group, however many zeros it ends with', () => {
  const groups = ['60.50', '60.5', 60.5].map((value) => new Column('gross', 'id').cellOf(value, schema.fields));
  expect(groups).toEqual(['60.5', '60.5', '60.5']);
});

test('a limit that lacks the record itself is refused, and so is a where that is no condition', async () => {
  const check = async (when, entries) => {
    const spent = { by: 'payer', over: '1d', value: 'sum(net)', ...entries };
    const windows = await readWindowSets([fileOf(JSON.stringify({ kind: 'pay', windows: { spent } }))]);
    const rulebook = await Rulebook.of([{ kind: 'pay', name: 'limit', when, verdict: 'veto' }], new Map(), windows);
    const policy = { models: [], windows, rulebook, schemas: new Map([['pay', schema]]) };
    return [...checkPolicy(policy), ...openLimitsOf(policy)];
  };
  expect(await check('spent > 100', { only: 'approved' })).toEqual([expect.stringContaining('sum: "net", max: 100')]);
  expect(await check('spent + net > 100', { only: 'approved' })).toEqual([]);
  expect(await check('spent > 100', { where: 'net > 5' })).toEqual([]);
  await expect(check('spent > 100', { where: 'net' })).rejects.toThrow('window spent');
});

test('a JSON table with declared amounts as text needs no note', async () => {
  expect((await openTable(fileOf('{"gross":"60.00"}\n{"gross":"5.00"}'), { schema })).notes).toEqual([]);
});

test('an amount beyond 2^53 is refused for its size, and not for its form', () => {
  const problemOf = (text) => new Column('amount', 'number').cellOf(text, schema.fields).problem;
  expect(problemOf('600000000000000000')).toMatch(/^is too large.*2\^53/);
  expect(problemOf('sixty')).toMatch(/^must be a decimal number/);
});
