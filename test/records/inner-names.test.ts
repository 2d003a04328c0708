import { expect, test } from 'vitest';
import { FieldNames } from '../../src/records/names.ts';

test('an inner name that is harmless in one object is still a misspelling in another', () => {
  const names = new FieldNames(['loan.rate', 'fee.Rate'].map((path) => ({ path, wants: 'number' })));
  expect(names.problemsIn({ loan: { rate: 1 } })).toBeUndefined();
  expect([...names.problemsIn({ loan: { rate: 1 }, fee: { rate: 2 } }).keys()]).toEqual(['fee.Rate']);
});
