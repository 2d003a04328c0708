import { expect, test } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { recordText } from '../../src/app/record-format.ts';
import { mostBytesOf } from '../../src/records/size-bound.ts';

const TEXTS = ['', 'a', '\u0001\u0002', 'é€😀', '"\\', '__proto__', '\u0001'.repeat(300)];
const SCALARS = [...TEXTS, null, false, -9999.999999, -1.2345678901234567e-6, -Number.MAX_SAFE_INTEGER, 1e-6, -5e-324];
const nested = (levels) => (levels === 0 ? 1 : { a: nested(levels - 1) });

test('no canonical text is longer than its bound', () => {
  const random = generator(1);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const some = (make) => Array.from({ length: pick([0, 1, 1, 5]) }, make);
  const number = () => -Number((random() * 10 ** pick([-6, 0, 4, 9])).toFixed(pick([0, 6, 7, 30])));
  const object = (levels) => Object.fromEntries(some(() => [pick(TEXTS), value(levels)]));
  const value = (levels) =>
    pick([number, () => pick(SCALARS), ...(levels > 0 ? [object, () => some(() => value(levels - 1))] : [])])(
      levels - 1,
    );
  const records = Array.from({ length: 5000 }, () => ({ kind: 'k'.repeat(32), data: object(2) }));
  expect(records.filter((record) => mostBytesOf(record) < Buffer.byteLength(recordText(record)))).toEqual([]);
});

test.each([
  ['a wrong kind', { kind: 'Loan', data: {} }],
  ['a number beyond 2^53', { kind: 'k', data: { a: [2 ** 53] } }],
  ['half of a character in a text', { kind: 'k', data: { a: '\ud800' } }],
  ['half of a character in a name', { kind: 'k', data: { '\ud800': 1 } }],
  ['too many levels', { kind: 'k', data: nested(17) }],
])('a record with %s has no bound', (_, record) => {
  expect(() => recordText(record)).toThrow();
  expect(mostBytesOf(record)).toBe(Number.POSITIVE_INFINITY);
});
