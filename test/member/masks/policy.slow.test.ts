import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { specOf } from '../../../src/backtest/learning/columns.ts';
import { keepMasks } from '../../../src/home/mask-notes.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { Mask } from '../../../src/records/mask.ts';
import { policyAdvice } from '../../../src/records/policy-check.ts';
import { tryRules } from '../../../src/records/rules/trial.ts';
import { devnetGenesis } from '../../../src/validator/devnet.ts';
import { loadPolicy } from '../../../src/validator/policy/policy.ts';
import { requireApprovals } from '../../../src/validator/policy/policy-change.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const kind = 'masked.pay';
const folder = mkdtempSync(join(tmpdir(), 'pq-masks-'));
afterAll(() => rmSync(folder, { recursive: true }));

function written(name, content) {
  writeFileSync(join(folder, name), JSON.stringify(content));
  return join(folder, name);
}

const text = { type: 'string' };
const properties = {
  amount: { type: 'number', minimum: 0 },
  'fee rate': { type: 'number' },
  income: { type: 'number', minimum: 0 },
  name: text,
  customer: text,
  payer: text,
  payee: text,
  shop: { anyOf: [{ type: 'string', pattern: '^S[0-9]{4}$' }, { type: 'null' }] },
};
const schemas = { [kind]: written('schema.json', { type: 'object', properties }) };
const masks = {
  [kind]: {
    open: ['amount', 'fee rate'],
    own: ['customer'],
    shared: ['payer', 'payee', 'shop'],
    names: { account: ['payer', 'payee'] },
  },
};
const known = ['DE89 3704', '0042', 'Mallory'];

async function policyOf(settings, models = [], genesis = undefined) {
  const policy = await loadPolicy({ schemas, masks, lists: { known }, ...settings }, genesis, undefined, 'throwaway');
  policy.checkWith(models);
  const masked = (data) => recordData(policy.schemas.get(kind).mask.apply({ kind, data }).record);
  return { ...policy, masked, warnings: policy.rulebook.warnings };
}
const ruled = (when, verdict) => ({ rules: { [kind]: [{ when, verdict }] } });
const codeOf = (loading) =>
  loading.then(
    () => 'no error',
    ({ code }) => code,
  );

test.each([
  ['amount > 5 && has(payee) && data["payee"] in known', 'reject', 'no error'],
  ['amount > 5 ? payee in known : false', 'review', 'no error'],
  ['!(payee in known)', 'approve', 'no error'],
  ['shop in known', 'approve', 'no error'],
  ['payee in known', 'approve', 'MASK_READ'],
  ['!(amount < 5 || payee in known)', 'reject', 'MASK_READ'],
  ['(payee in known) == false', 'reject', 'MASK_READ'],
  ['payee in known ? false : true', 'review', 'MASK_READ'],
  ['payee in known || payee.startsWith("DE")', 'reject', 'MASK_READ'],
  ['payee in ["DE89"]', 'reject', 'MASK_READ'],
  ['[payer, payee].exists(x, x in known)', 'reject', 'MASK_READ'],
  ['customer in known', 'reject', 'MASK_READ'],
  ['has(name)', 'reject', 'MASK_READ'],
])('a rule on %s with the verdict %s gives %s', async (when, verdict, code) => {
  expect(await codeOf(policyOf(ruled(when, verdict)))).toBe(code);
});

test.each([
  [{ type: 'string', pattern: '^[0-9]+$' }, '42', 'leading zeros'],
  [{ type: 'string', pattern: '^[A-Z0-9]{1,34}$' }, 'DE893704', 'leading zeros'],
  [{ type: 'string', pattern: '^[A-Za-z]{2}[0-9]{6}$' }, 'DE893704', 'other capitals'],
  [{ type: 'string', pattern: '^[1-9]+-[1-9]+$' }, '1-23', 'other separators'],
  [{ type: 'string', pattern: '^DE[0-9 ]+$' }, 'DE89 3704', 'other separators'],
  [{ enum: ['AB-1', 'AB1'] }, 'AB-1', 'other separators'],
  [{ type: 'number', minimum: 0 }, '15', 'other separators'],
  [{ type: 'string', pattern: '^[0-9]{4}$' }, '0042', undefined],
  [{ type: 'string', pattern: '^[1-9][0-9]*$' }, '42', undefined],
  [{ type: 'string', pattern: '^[A-Z]{2}[0-9]{2}[A-Z0-9]{4,30}$' }, 'DE893704', undefined],
  [{ type: 'string', pattern: '^[0-9]{2}-[0-9]{2}$' }, '01-23', undefined],
  [{ type: 'integer' }, '42', 'a minus sign'],
  [{ type: 'integer', minimum: 0 }, '42', undefined],
])('the schema %j lets an allow list with %s have a second spelling: %s', async (payee, entry, way) => {
  const schema = written('spelt.json', { type: 'object', properties: { ...properties, payee } });
  const settings = { ...ruled('payee in known', 'approve'), schemas: { [kind]: schema }, lists: { known: [entry] } };
  const error = await policyOf(settings).then(() => undefined, String);
  expect(error).toEqual(way && expect.stringContaining(`also allows an entry with ${way}`));
});

test('a first mask names the kinds that it would stop for lack of a schema', async () => {
  const rules = { loan: [{ otherwise: 'approve' }], [kind]: [{ otherwise: 'approve' }] };
  const before = { ...(await policyOf({ rules, masks: {} })), models: [] };
  const after = { ...(await policyOf({ rules })), models: [] };
  expect(policyAdvice(after)).toEqual([expect.stringContaining("refuses its clients' records of loan")]);
  expect(() => requireApprovals(before, after, [], () => false)).toThrow(/records of loan/);
  expect(() => requireApprovals(after, after, [], () => false)).not.toThrow();
});

test.each([0, 500])(
  'a list with %i further entries finds every spelling of a shared id, and keeps its hash',
  async (length) => {
    const lists = { known: [...known, ...Array.from({ length }, (_, i) => `X${i}`)] };
    const settings = { ...ruled('payee in known || (has(shop) && shop in known)', 'veto'), lists };
    const { rulebook, masked } = await policyOf(settings);
    for (const data of [{ payee: 'de893704' }, { payee: '42' }, { payee: 'a', shop: 'Mallory' }]) {
      expect(rulebook.judge(masked(data))).toMatchObject({ verdict: 'veto' });
      expect(rulebook.vetoOn(recordData({ kind, data }))).toEqual({ rule: expect.anything() });
    }
    expect(rulebook.judge(masked({ payee: 'DE893705' }))).toBeUndefined();
    expect(rulebook.judge((await policyOf({})).masked({ payee: '42' })).failed).toHaveLength(1);
    expect(rulebook.lists).toEqual((await policyOf({ ...settings, masks: {} })).rulebook.lists);
  },
);

test('a shared id before a remark stops a masked record, and approves none', async () => {
  const file = join(folder, 'remarks.txt');
  writeFileSync(file, 'T-11 # stolen\n');
  const lists = { known: { file, holds: 'ids' } };
  const verdictOn = async (when, verdict) => {
    const { rulebook, masked } = await policyOf({ ...ruled(when, verdict), lists });
    return rulebook.judge(masked({ payee: 't11', shop: 'T-11' })).verdict;
  };
  expect(await verdictOn('payee in known', 'reject')).toBe('reject');
  expect(await verdictOn('shop in known', 'approve')).toBeUndefined();
});

test.each(['name in known', '!(payee in known)'])(
  'a veto on %s stops a plain record, and casts no vote',
  async (when) => {
    const { rulebook, masked } = await policyOf(ruled(when, 'veto'));
    const data = { name: 'Mallory', payee: 'de893704' };
    expect(rulebook.vetoOn(recordData({ kind, data }))).toBeDefined();
    expect(rulebook.vetoOn(masked(data))).toBeUndefined();
    expect(rulebook.judge(masked(data))).toBeUndefined();
    expect(tryRules(rulebook, [], [masked(data)])).toEqual([]);
  },
);

test.each([
  'int(name) > 1',
  'uint(name) > 1u',
  'double(name) > 1',
  'bool(name)',
  'timestamp(name) > timestamp(0)',
  'duration(name) > duration("1s")',
  'timestamp(0).getHours(name) > 1',
  '{"a": true}[name]',
  'name.substring(int(income)) == "a"',
  '[true][int(income)]',
])('a failure of the veto %s quotes no hidden value', async (when) => {
  const { rulebook } = await policyOf(ruled(when, 'veto'));
  const { problem } = rulebook.vetoOn(recordData({ kind, data: { name: 'Mallory', income: 4711 } }));
  expect(problem).not.toMatch(/Mallory|4711/);
});

test.each([
  [{ by: 'customer', value: 'distinct(payee)', where: 'amount > 5', match: 'exact' }, 'no error'],
  [{ by: 'customer' }, 'LIMIT_OPEN'],
  [{ by: 'payee', for: 'payer', value: 'sum(amount)' }, 'no error'],
  [{ by: 'payee', for: 'shop' }, 'MASK_READ'],
  [{ by: 'payee', for: 'customer', match: 'exact' }, 'MASK_READ'],
  [{ by: 'payee', where: 'payee == "DE89"' }, 'MASK_READ'],
  [{ by: 'payee', value: 'sum(income)' }, 'MASK_READ'],
  [{ by: 'payee', value: 'distinct(name)' }, 'MASK_READ'],
  [{ by: 'name' }, 'MASK_READ'],
])('the window %j gives %s', async (window, code) => {
  const file = written('windows.json', { kind, windows: { seen: { over: '1h', value: 'count', ...window } } });
  expect(await codeOf(policyOf({ ...ruled('seen > 3', 'reject'), windows: [file] }))).toBe(code);
});

test.each([
  [kind, ['amount', 'fee_rate'], 'no error'],
  [kind, ['income'], 'MASK_READ'],
  [kind, ['payee'], 'MASK_READ'],
  ['*', ['income'], 'MASK_READ'],
  ['*', ['income', 'origin'], 'no error'],
])('a model for %s that reads %j gives %s', async (judged, paths, code) => {
  const fields = paths.map((path) => ({ path, wants: 'value', isOptional: false, spelling: 'withoutSpaces' }));
  expect(await codeOf(policyOf({}, [{ name: 'model', kind: judged, reader: { fields } }]))).toBe(code);
});

test.each([
  ['amount', 'no error'],
  ['income', 'MASK_READ'],
])('a shared model that reads %s gives %s', async (path, code) => {
  const items = Array.from({ length: 50 }, (_, i) => ({ kind, data: { [path]: i }, reject: i > 25 }));
  const genesis = devnetGenesis(1, [specOf(items, [{ path, isText: false }])]);
  expect(await codeOf(policyOf({}, [], genesis))).toBe(code);
});

test.each([
  ['amount / spent', 'no error'],
  ['amount / income', 'MASK_READ'],
  ['payee in known', 'MASK_READ'],
  ['customer.substring(0, 2) == "AB"', 'MASK_READ'],
])('in a masked kind, the computed field %s gives %s', async (x, code) => {
  const windows = { spent: { by: ['customer', 'large'], over: '1d', value: 'sum(net)' } };
  const fields = { large: 'amount > 100', net: 'amount - data["fee rate"]', x };
  const settings = { windows: [written('fields.json', { kind, fields, windows })], ...ruled('net > 5', 'reject') };
  const model = { name: 'model', kind, reader: { fields: [{ path: 'x', wants: 'number' }] } };
  expect(await codeOf(policyOf(settings, [model]))).toBe(code);
});

const exact = { [kind]: { ...masks[kind], exact: ['payer', 'payee'] } };
const spelt = (pattern) => ({
  [kind]: written('spelt.json', { type: 'object', properties: { ...properties, payee: { type: 'string', pattern } } }),
});
const plain = (data) => recordData({ kind, data });

test.each([
  ['^[a-z]+@[a-z]+\\.[a-z]+$', 'billing@acme.example', 'billin@gacme.example'],
  ['^[A-ZÄÖÜ]+$', 'MÜLLER', 'MULLER'],
  ['^[A-ZÄÖÜ]+$', 'MULLER', 'MÜLLER'],
  ['^[1-9][0-9]*-[0-9]+/[0-9]{4}$', '19-2000145/0800', '192-000145/0800'],
])('under the pattern %s, an allow list with %s does not let %s pass', async (pattern, entry, lookAlike) => {
  const settings = { schemas: spelt(pattern), lists: { known: [entry] } };
  for (const [when, verdict] of [
    ['!(payee in known)', 'veto'],
    ['payee in known', 'approve'],
  ]) {
    const { rulebook, warnings, masked } = await policyOf({ ...settings, ...ruled(when, verdict) });
    expect(rulebook.vetoOn(plain({ payee: lookAlike }))).toBeDefined();
    expect(rulebook.vetoOn(plain({ payee: entry }))).toBeUndefined();
    expect(rulebook.vetoOn(masked({ payee: entry }))).toBeUndefined();
    expect(warnings).toEqual(verdict === 'veto' ? [] : [expect.stringContaining('exact: [payee]')]);
  }
  const mended = await policyOf({ ...settings, ...ruled('payee in known', 'approve'), masks: exact });
  expect(mended.warnings).toEqual([]);
  expect(mended.rulebook.judge(mended.masked({ payee: entry }))).toMatchObject({ verdict: 'approve' });
  expect(mended.rulebook.judge(mended.masked({ payee: lookAlike }))).toBeUndefined();
});

test.each([
  ['count', 'seen == 0 && amount > 1000', 'veto', true],
  ['count', 'seen > 0', 'approve', true],
  ['count', '!(seen > 0)', 'reject', true],
  ['sum(amount)', 'amount - seen > 0', 'reject', true],
  ['mean(amount)', 'seen > 5', 'reject', true],
  ['distinct(payer)', 'seen > 5', 'reject', true],
  ['count', '!has(seen) || seen > 5', 'reject', false],
  ['sum(amount)', 'amount + seen >= 5 || seen + amount > 9', 'veto', false],
  ['count', 'seen < 5', 'approve', false],
])('a look-alike can gain by %s under %s with the verdict %s: %s', async (value, when, verdict, gains) => {
  const seen = { by: 'payee', over: '1h', value, ...(when.includes('+') && { only: 'approved' }) };
  const settings = {
    ...ruled(when, verdict),
    windows: [written('windows.json', { kind, windows: { seen } })],
    lists: {},
  };
  const warningsOf = async (more) => (await policyOf({ ...settings, ...more })).rulebook.warnings;
  expect(await warningsOf({})).toEqual(gains ? [expect.stringMatching(/window seen.*exact: \[paye[er]\]/)] : []);
  expect(await warningsOf({ masks: exact })).toEqual([]);
  if (value === 'count') expect(await warningsOf({ schemas: spelt('^[0-9]{2}$') })).toEqual([]);
});

test('a veto finds in the plain value what no pseudonym can match, and another rule is warned of', async () => {
  const lists = { known: ['198.51.100.0/24', 'BRINDLE, Tessa'] };
  for (const more of [{}, { masks: exact }]) {
    const { rulebook, warnings } = await policyOf({ ...ruled('payee in known', 'veto'), lists, ...more });
    for (const payee of ['198.51.100.7', 'tessa brindle'])
      expect(rulebook.vetoOn(plain({ payee }))).toEqual({ rule: expect.anything() });
    expect(warnings).toEqual([]);
  }
  const { warnings } = await policyOf({ ...ruled('payee in known', 'reject'), lists });
  expect(warnings).toEqual([expect.stringContaining('misses the ranges')]);
});

test.each([[['name']], [['customer']], [['payee']]])('a mask with exact: %j is refused', async (paths) => {
  expect(await codeOf(policyOf({ masks: { [kind]: { ...masks[kind], exact: paths } } }))).toBe('CONFIG_MASK');
});

test('an exact field has pseudonyms with another prefix, and leaves those of other fields alone', () => {
  const fields = { shared: ['payee', 'shop'] };
  const secret = new Uint8Array(32).fill(1);
  const [before, after] = [fields, { ...fields, exact: ['payee'] }].map((each) => new Mask(kind, each, secret));
  expect(after.pseudonym('shared', 'shop', 'a-1')).toBe(before.pseudonym('shared', 'shop', 'A1'));
  expect(after.pseudonym('shared', 'payee', 'a-1')).toBe('all-4157c13b-GmbL3ic1OK1UlAYob-kbuQ');
  expect(after.pseudonym('shared', 'payee', 'a-1')).not.toBe(after.pseudonym('shared', 'payee', 'A1'));
  const home = temporaryDirectory();
  keepMasks(home, new Map([[kind, { mask: before }]]));
  expect(() => keepMasks(home, new Map([[kind, { mask: after }]]))).toThrow(/data.payee was/);
  const data = before.outer({ kind, data: { payee: 'A1' } }).data;
  expect(() => after.outer({ kind, data }, true)).toThrow(/exact/);
});

test('a look-alike is warned of if a rule reads its window through a computed field', async () => {
  const set = { kind, fields: { is_new: 'seen == 0' }, windows: { seen: { by: 'payee', over: '1h', value: 'count' } } };
  const { warnings } = await policyOf({ ...ruled('is_new', 'reject'), windows: [written('fields.json', set)] });
  expect(warnings).toEqual([expect.stringContaining('window seen')]);
});

test('an entry that an exact field can never have gets a warning, unless it is an id of another sort', async () => {
  const iban = { type: 'string', pattern: '^[A-Z]{2}[0-9]{6}$' };
  const strict = { [kind]: written('iban.json', { type: 'object', properties: { ...properties, payee: iban } }) };
  const warningsOf = async (entries) =>
    (await policyOf({ ...ruled('payee in known', 'reject'), schemas: strict, masks: exact, lists: { known: entries } }))
      .warnings;
  for (const entry of ['DE89 3704', 'de893704'])
    expect(await warningsOf(['AT611904', entry])).toEqual([expect.stringContaining(`such as "${entry}"`)]);
  expect(await warningsOf(['DE893704', 'DE89 3704', 'Mallory'])).toEqual([]);
});

test('a rule that reads a field which no schema has is told of the file of windows', async () => {
  await expect(policyOf(ruled('share > 1', 'reject'))).rejects.toThrow('give the file of windows');
});
