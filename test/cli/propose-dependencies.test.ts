import { expect, test } from 'vitest';
import { Dependencies } from '../../src/bulk/propose/dependencies.ts';
import { RecordReader } from '../../src/records/reader.ts';

/** The places of the rows that are sent together, each time after the earlier ones are decided. */
function wavesOf(rows, terms) {
  const dependencies = new Dependencies(new Map([['pay', { reader: new RecordReader([]), ...terms }]]));
  const waves = [];
  for (let due = [...rows.keys()]; due.length > 0; due = dependencies.release())
    waves.push(due.filter((place) => !dependencies.hold(place, { kind: 'pay', data: rows[place] })));
  return waves;
}

const BY_CARD = { only: [{ by: ['card'] }], ids: ['card'] };

test('only the rows of a repeated card wait, also in another spelling', () => {
  const rows = ['A-1', 'a 1', 'B', 'A-1', 'C', 'B'].map((card) => ({ card }));
  expect(wavesOf(rows, BY_CARD)).toEqual([[0, 2, 4], [1, 5], [3]]);
});

test('no row overtakes a waiting one with which it shares the id of another window', () => {
  const rows = ['AX', 'AY', 'BY', 'CX'].map(([card, shop]) => ({ card, shop }));
  expect(wavesOf(rows, { ...BY_CARD, ids: ['card', 'shop'] })).toEqual([
    [0, 3],
    [1, 2],
  ]);
});

test('no row overtakes a waiting one that reads its group', () => {
  const rows = ['AB', 'BC', 'DB', 'EF'].map(([payer, payee]) => ({ payer, payee }));
  expect(wavesOf(rows, { only: [{ by: ['payee'], for: ['payer'] }] })).toEqual([
    [0, 3],
    [1, 2],
  ]);
});
