import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { recordText } from '../../../src/app/record-format.ts';
import { keepMasks, MASKS_PART, maskDoubtsOf } from '../../../src/home/mask-notes.ts';
import { schemaOf } from '../../../src/records/schema.ts';
import { openMasks } from '../../../src/validator/policy/masks.ts';
import { PolicyFiles } from '../../../src/validator/policy/policy-files.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import vectors from './mask-vectors.json' with { type: 'json' };

const KIND = 'masked.card';
const TEXT = { type: 'string' };
const object = (properties, required = []) => ({ type: 'object', properties, required });
const CARD = object({
  time: TEXT,
  amount: { type: 'number' },
  customer: TEXT,
  terminal: TEXT,
  shop: object({ id: TEXT }),
  tags: { type: 'array' },
  'a.b': TEXT,
  balances: { type: 'object', additionalProperties: { type: 'number' } },
});
const MASK = vectors.records[0].mask;

function fileOf(text) {
  const file = join(temporaryDirectory(), 'secret');
  writeFileSync(file, `${text}\r\n`);
  return file;
}

async function schemasOf(fields, document = CARD, kind = KIND) {
  const mask = { secret: fileOf(vectors.secret), sharedSecret: fileOf(vectors.sharedSecret), ...fields };
  return openMasks({ masks: { [kind]: mask } }, new Map([[KIND, await schemaOf(document)]]));
}

async function checkOf(fields, document) {
  const schema = (await schemasOf(fields, document)).get(KIND);
  return { schema, breachOf: (data) => schema.breachOf(schema.mask.apply({ kind: KIND, data }).record.data) };
}

function fixtureHome(format = 1) {
  const home = temporaryDirectory();
  copyFileSync(
    new URL(`../../compatibility/fixtures/masks-${format}/masks.json`, import.meta.url),
    join(home, 'masks.json'),
  );
  return home;
}

test.each([
  ['does not declare', () => schemasOf({ open: ['amout'] })],
  ['may be an object', () => schemasOf({ open: ['shop'] })],
  ['may be a list', () => schemasOf({ own: ['tags'] })],
  ['has a dot in its name', () => schemasOf({ own: ['a.b'] })],
  ['names customer twice', () => schemasOf({ open: ['customer'], own: ['customer'] })],
  ['all be in own', () => schemasOf({ ...MASK, names: { party: ['customer', 'terminal'] } })],
  ['such as masked.card', () => schemasOf({}, CARD, 'card')],
  ['needs a schema', () => schemasOf({}, CARD, 'masked.other')],
  ['sharedSecret must name', () => schemasOf({ key: 'shared', sharedSecret: undefined })],
  ['64 hex digits', () => schemasOf({ secret: fileOf(vectors.secret.slice(2)) })],
  ['secret names …', () => schemasOf({ secret: vectors.secret })],
  ['equals a sharedSecret', () => schemasOf({ secret: fileOf(vectors.sharedSecret.toUpperCase()) })],
])('a wrong mask is refused with "%s"', async (text, open) => {
  await expect(open()).rejects.toMatchObject({ code: 'CONFIG_MASK', message: expect.stringContaining(text) });
});

test('an open field keeps the constraints of all parts, and hidden parts are left out', async () => {
  const { schema, breachOf } = await checkOf(
    { open: ['amount', 'fee'] },
    {
      ...object({
        amount: { $ref: '#/$defs/money' },
        fee: { $ref: '#/properties/amount' },
        name: { $ref: '#/$defs/vip' },
      }),
      allOf: [object({ amount: { maximum: 100 } }, ['amount'])],
      anyOf: [object({ amount: { maximum: 10 } }), object({}, ['name'])],
      $defs: { money: { type: 'number', minimum: 1 }, vip: { enum: ['Müller'] } },
    },
  );
  expect(breachOf({ amount: 50, fee: 200, name: 'Müller' })).toBeUndefined();
  expect(breachOf({ amount: 101 })).toContain('100');
  expect(breachOf({ amount: 5, fee: 0 })).toContain('fee');
  expect(breachOf({})).toBe('amount is missing');
  expect(JSON.stringify(schema.document)).not.toContain('Müller');
});

test('a field of a union may fit any choice that declares it', async () => {
  const card = object({ type: { const: 'card' }, bin: { type: 'integer' }, id: TEXT }, ['type', 'bin', 'id']);
  const bank = object({ type: { const: 'bank' }, id: TEXT }, ['type', 'id']);
  const { breachOf } = await checkOf(
    { open: ['means.type', 'means.bin'], own: ['means.id'] },
    object({ means: { oneOf: [card, bank, { type: 'null' }] } }, ['means']),
  );
  for (const means of [null, { type: 'bank', id: '' }, { type: 'card', bin: 4, id: 'A' }])
    expect(breachOf({ means })).toBeUndefined();
  expect(breachOf({ means: { type: 'cash', id: 'A' } })).toContain('means.type');
  expect(breachOf({ means: { type: 'card', bin: 'x', id: 'A' } })).toContain('means.bin');
  expect(breachOf({ means: { type: 'bank' } })).toBe('means.id is missing');
});

test('a breach names the id of the shared secret, and no key of a hidden map', async () => {
  const { schema, breachOf } = await checkOf(MASK, CARD);
  expect(schema.breachOf({ terminal: `all-00000000-${'A'.repeat(22)}`, _mask: '' })).toBe(
    `terminal is not masked with the shared secret ${schema.mask.ids.shared}, or has other names or exact`,
  );
  for (const account of ['DE89', 'DE89 "3704"'])
    expect(schema.plain.breachOf({ balances: { [account]: 'x' } })).toBe('balances.* must be a number');
  expect(schema.plain.breachOf({ shop: { id: 1 } })).toBe('shop.id must be text');
  expect(() => breachOf({ balances: { DE89: 2 ** 60 } })).toThrow(/^data\.balances\.\* is a whole number/);
});

test.each([{}, { shop: ['terminal'] }])('a member with the names %j breaks the schema of the others', async (names) => {
  const { schema, breachOf } = await checkOf({ ...MASK, names: { place: ['terminal'] } }, CARD);
  const other = await checkOf({ ...MASK, names }, CARD);
  const { record } = other.schema.mask.apply({ kind: KIND, data: { terminal: 'T-1' } });
  expect(schema.breachOf(record.data)).toContain('has other names');
  expect(breachOf({ terminal: 'T-1' })).toBeUndefined();
});

test.each([
  [{ key: 'shared' }, {}, 'P-1', true],
  [{}, { key: 'shared' }, 'P-1', true],
  [{ key: 'shared' }, { key: 'shared', sharedSecret: 'ab'.repeat(32) }, 'P-1', true],
  [{ key: 'shared' }, { key: 'shared', secret: 'ab'.repeat(32) }, 'P-1', false],
  [{}, { secret: 'ab'.repeat(32) }, 'P-1', false],
  [{ key: 'shared' }, {}, undefined, false],
])('under the mask %j, a record of the mask %j with the key %s is a breach: %s', async (own, other, key, isBreach) => {
  const maskOf = async ({ key, ...secrets }) => {
    const files = Object.entries(secrets).map(([name, hex]) => [name, fileOf(hex)]);
    return (await schemasOf({ key, ...Object.fromEntries(files) })).get(KIND).mask;
  };
  const { record } = (await maskOf(other)).apply({ kind: KIND, ...(key && { key }), data: {} });
  expect((await maskOf(own)).keyBreachIn(recordText(record)) !== undefined).toBe(isBreach);
});

test('masks.json of format 1 keeps its plain kinds, and remembers a field that was added and removed', async () => {
  const home = fixtureHome();
  const wider = await schemasOf({ ...MASK, own: ['customer', 'shop.id'] });
  expect(keepMasks(home, wider)).toEqual(new Set(['masked.old', 'masked.gone']));
  keepMasks(home, await schemasOf(MASK));
  expect(keepMasks(home, new Map())).toEqual(new Set(['masked.old', 'masked.gone']));
  const opened = await schemasOf({ ...MASK, open: ['shop.id'] });
  expect(() => keepMasks(home, opened)).toThrow('data.shop.id was "own');
});

test.each([
  ['secret', () => ({ secret: fileOf('ab'.repeat(32)) })],
  ['shared secret', () => ({ sharedSecret: fileOf('ab'.repeat(32)) })],
  ['mode', () => ({ own: [], shared: ['customer'] })],
  ['mode of keys', () => ({ key: 'shared' })],
  ['prefix', () => ({ names: { terminal: ['terminal'] } })],
  ['name', () => ({ names: { party: ['customer'] } })],
])('a home refuses another %s', async (_, change) => {
  const schemas = await schemasOf({ ...MASK, ...change() });
  expect(() => keepMasks(fixtureHome(), schemas)).toThrow(expect.objectContaining({ code: 'MASK_CHANGED' }));
});

test('a mask in masks.json of format 1 needs no comparison with earlier records', async () => {
  const home = fixtureHome();
  keepMasks(home, await schemasOf(MASK));
  expect(maskDoubtsOf(home).of(KIND)).toBeUndefined();
});

test('masks.json of format 2 keeps a mask refused, and lets only a refused one be replaced', async () => {
  const home = fixtureHome(2);
  const first = await schemasOf(MASK);
  expect(keepMasks(home, first)).toEqual(new Set(['masked.old']));
  expect(maskDoubtsOf(home).of(KIND)).toBe('different');
  keepMasks(home, await schemasOf({ ...MASK, secret: fileOf('ab'.repeat(32)) }));
  expect(maskDoubtsOf(home).of(KIND)).toBe('unchecked');
  expect(() => keepMasks(home, first)).toThrow(expect.objectContaining({ code: 'MASK_CHANGED' }));
});

test('a damaged masks.json stops only a validator that has masks', async () => {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'masks.json'), '{"format": 1, "plainKi');
  expect(keepMasks(home, new Map())).toEqual(new Set());
  expect(await MASKS_PART.check(home)).toHaveLength(1);
  const schemas = await schemasOf(MASK);
  expect(() => keepMasks(home, schemas)).toThrow(expect.objectContaining({ code: 'MASK_FILE' }));
});

test('a changed file of a secret is a change of the policy', () => {
  const secret = fileOf(vectors.secret);
  const files = new PolicyFiles([], () => ({ masks: { [KIND]: { secret } } }));
  writeFileSync(secret, vectors.sharedSecret);
  files.look();
  expect(files.problems).toMatchObject([{ code: 'POLICY_CHANGED' }]);
});
