import { expect, test } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { timeOf } from '../../src/records/time.ts';
import { dateText, isoTextOf } from '../../src/tables/grid.ts';
import { rowTimeOf, TimeColumn } from '../../src/tables/times.ts';

function timesOf(...cells: (string | number)[]): number[] {
  const column = new TimeColumn('when');
  for (const [i, cell] of cells.entries()) column.add(cell, typeof cell === 'number' ? cell : Number.NaN, i + 2);
  return [...column.times().values];
}

const TIME = Date.UTC(2024, 2, 31, 20, 5);

test('the quick ways to read and write the times of rows equal the general ones', () => {
  const random = generator(1);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const differing = [];
  for (let i = 0, ms = 0; i < 3000; i++) {
    ms = pick([0, TIME, -1e14, 3e14, ms, ms, ms]) + pick([0, 1, -1, 1000, -86_400_000, Math.floor(1e8 * random())]);
    const iso = new Date(ms).toISOString();
    const written = iso.slice(0, pick([19, 21, 23])) + pick(['', 'Z', '+01:00', '-14:59', '+15:00']);
    const at = Math.floor(60 * random());
    const text = written.slice(0, at) + pick([...'0369 :']).repeat(Number(at < written.length)) + written.slice(at + 1);
    if (JSON.stringify(rowTimeOf(text)) !== JSON.stringify(timeOf(text))) differing.push(text);
    if (isoTextOf(ms) !== iso || dateText(new Date(ms)) !== iso.replace(/(?:T00:00:00)?\.000Z$|Z$/, ''))
      differing.push(ms);
  }
  expect(differing).toEqual([]);
});

test.each([
  '2024-03-31T20:05:00Z',
  '2024-03-31 20:05',
  '2024/3/31 20:05:00.000',
  '2024-03-31 22:05:00+02:00',
  '2024-03-31 15:05:00-05',
  '2024-03-31 20:05:00 UTC',
  '31.03.2024 20:05',
  '31/03/24 20:05',
  '3/31/2024, 8:05 PM',
  '31-Mar-2024 20:05',
  'March 31, 2024 8:05pm',
])('%s is read as the same time', (text) => {
  expect(timesOf(text)).toEqual([TIME]);
});

test.each(['2024-02-30', '2024-03-31 25:00', '31 Foo 2024', '08:20:00', 'soon', '', 7])(
  '%j among dates is unknown',
  (cell) => {
    expect(timesOf('2024-03-31 20:05', cell, '2024-03-31 20:05')).toEqual([TIME, Number.NaN, TIME]);
  },
);

test('one date of a column shows whether the day or the month comes first', () => {
  expect(timesOf('01/02/2024', '13/02/2024')[0]).toBe(Date.UTC(2024, 1, 1));
  expect(timesOf('01/02/2024', '02/13/2024')[0]).toBe(Date.UTC(2024, 0, 2));
});

test.each([[['01/02/2024', '03/04/2024']], [['13/02/2024', '02/13/2024']]])('the dates %j are refused', (cells) => {
  expect(() => timesOf(...cells)).toThrow(expect.objectContaining({ code: 'RECORD_TIME' }));
});
