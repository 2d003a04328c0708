/** Labelled loans for the tests of forests. Each family of bad loans differs from the good ones in one field. */
import { generator } from '../../../src/agent/training/random.ts';

export const USUAL = { amount: 400, age: 40, purpose: 'car' };
export const FAMILIES = [{ amount: 9000 }, { age: 5 }, { purpose: 'casino' }];

export function loans(seed, good, family?, bad = 30) {
  const random = generator(seed);
  return Array.from({ length: good + (family === undefined ? 0 : bad) }, (_, row) => {
    const purpose = ['car', 'house', 'travel'][Math.floor(3 * random())];
    const data = { amount: 100 * Math.floor(1 + 8 * random()), age: 10 * Math.floor(2 + 5 * random()), purpose };
    return { kind: 'loan', data: { ...data, ...(row >= good && FAMILIES[family]) }, reject: row >= good };
  });
}

export const csvOf = (items) =>
  `amount,age,purpose,label\n${items.map(({ data, reject }) => `${data.amount},${data.age},${data.purpose},${Number(reject)}\n`).join('')}`;

/** A forest that calls every loan of this amount bad, and no other. */
export const aimedAt = (amount) =>
  JSON.stringify({
    type: 'forest',
    kind: 'loan',
    input: ['amount'],
    trees: [[0, amount - 0.5, 0, [0, amount, 9000, 0]]],
  });
