import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Columns, IN_NUMBERS } from '../../src/records/vector.ts';

const value = fc.oneof(fc.double(), fc.string(), fc.constantFrom(undefined, true, 'a', 2 ** 60));
const rows = fc.array(fc.tuple(value, fc.integer(), fc.string()), { minLength: 1, maxLength: 200, size: 'max' });

test('a slice, a choice and a join of columns have the values of the same rows', async () => {
  await fc.assert(
    fc.property(rows, rows, fc.array(fc.nat()), fc.nat(), fc.nat(250), (first, second, picks, start, count) => {
      const all = [...first, ...second];
      const columns = Columns.joined([Columns.of(first), Columns.of(second)]);
      expect(columns.rows()).toStrictEqual(all);
      const from = start % all.length;
      expect(columns.slice(from, from + count).rows()).toStrictEqual(all.slice(from, from + count));
      const chosen = picks.map((pick) => pick % all.length);
      expect(columns.only(chosen).rows()).toStrictEqual(chosen.map((row) => all[row]));
    }),
  );
});

test('a few rows of a long column do not take the texts of the others along', () => {
  const columns = Columns.of(Array.from({ length: 1000 }, (_, i) => [`id ${i}`]));
  expect(columns.slice(5, 7).vectors[0].words).toEqual(['id 5', 'id 6']);
  expect(columns.only([9, 3]).vectors[0].words).toEqual(['id 9', 'id 3']);
});

test('a number beside its row gets into the column, between the words of other rows', () => {
  const columns = Columns.from(3, 2, (row, numbers) => {
    numbers[1] = row + 0.5;
    return [row, row === 1 ? 'text' : IN_NUMBERS];
  });
  expect(columns.rows()).toStrictEqual([
    [0, 0.5],
    [1, 'text'],
    [2, 2.5],
  ]);
});
