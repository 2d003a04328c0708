import { expect, test } from 'vitest';
import { isPlainOf } from '../../../src/app/masked-format.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { looseForm } from '../../../src/records/loose-form.ts';
import { Mask } from '../../../src/records/mask.ts';
import { seeded } from '../../support/random.ts';
// Stored records depend on these values. Never make this file again.
import vectors from './mask-vectors.json' with { type: 'json' };

const OWN = Buffer.from(vectors.secret, 'hex');
const SHARED = Buffer.from(vectors.sharedSecret, 'hex');
const [CARD] = vectors.records;
const maskOf = ({ plain, mask } = CARD, own = OWN) => new Mask(plain.kind, mask, own, SHARED);
const edited = (record, data) => ({ ...record, data: { ...record.data, ...data } });

test.each(vectors.looseForms)('the loose form of %s stays %s', (id, loose) => {
  expect(looseForm(id)).toBe(loose);
});

test('the quick way to the loose form of a simple id equals the general one', () => {
  const random = seeded(1);
  for (let i = 0; i < 5000; i++) {
    const id = Array.from({ length: random.below(7) }, () => '001aZif_ -'[random.below(10)]).join('');
    // The general way removes this accent before all else.
    expect(looseForm(id), id).toBe(looseForm(`${id}\u0301`));
  }
});

test.each(vectors.records)('the masked form is frozen for $name', (vector) => {
  const { plain, masked } = vector;
  const salt = Buffer.from(vector.salt, 'base64');
  expect(maskOf(vector).apply(plain)).toEqual({ record: masked, salt });
  expect(maskOf(vector).open(masked)).toEqual(plain);
  expect(isPlainOf(loadKernels(), masked, maskOf(vector).disclosure(masked, plain))).toBe(true);
  expect(isPlainOf(loadKernels(), masked, { record: edited(plain, { name: 'Other' }), salt })).toBe(false);
});

test('another member has the same shared pseudonyms, other own ones, and cannot open the box', () => {
  const other = maskOf(CARD, Buffer.alloc(32, 7));
  const { data, key } = other.apply(edited(CARD.plain, { terminal: 't 0042' })).record;
  expect(data.terminal).toBe(CARD.masked.data.terminal);
  expect(data.customer).not.toBe(CARD.masked.data.customer);
  expect(key).not.toBe(CARD.masked.key);
  expect(other.open(CARD.masked)).toBeUndefined();
});

test('a changed record does not open, even just after it was masked', () => {
  const mask = maskOf();
  const { record } = mask.apply(CARD.plain);
  const box = record.data._mask;
  const boxes = [box.slice(0, -4), box.slice(0, 44), '', 7, `${box} Müller`, `ü${box.slice(1)}`];
  for (const _mask of boxes) expect(mask.open(edited(record, { _mask }))).toBeUndefined();
  expect(mask.open(edited(record, { amount: 1 }))).toBeUndefined();
  expect(mask.open(edited(record, { name: 'Müller' }))).toBeUndefined();
  expect(mask.open({ ...record, key: 'pay-1' })).toBeUndefined();
});

test.each([
  [{ customer: ['Müller'] }, 'customer is a list'],
  [{ customer: '4.7E+15' }, 'rounded'],
  [{ Terminal: 'Müller' }, 'other capitals'],
  [{ amount: { name: 'Müller' } }, 'amount must not be an object'],
  [{ terminal: CARD.masked.data.terminal }, 'a pseudonym already'],
  [{ _mask: 'Müller' }, 'send the plain one'],
  [{ note: 'x'.repeat(6000) }, '5.8 KB'],
])('a record that cannot be masked is refused with its reason (%#)', (data, reason) => {
  expect(() => maskOf().apply(edited(CARD.plain, data))).toThrow(reason);
});

test('a row of an import keeps its pseudonyms, unless they have another secret', () => {
  const row = maskOf().outer(CARD.plain);
  expect(maskOf().outer(CARD.masked, true)).toEqual(row);
  const foreign = edited(row, { terminal: `all-00000000-${'A'.repeat(22)}` });
  expect(() => maskOf().outer(foreign, true)).toThrow('another name, mode, exact or shared secret');
});
