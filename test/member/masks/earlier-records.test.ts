import { expect, test } from 'vitest';
import { compareMask } from '../../../src/member/masks/earlier-records.ts';
import { Mask } from '../../../src/records/mask.ts';
import { Archives, COMMIT_MS, committee } from '../../node/archive/archives.ts';

/** The second member has proposed the approved records, and the third the rejected ones. None of them is masked. */
test.each([
  ['plain records', 1, 'loan', undefined, 'equal'],
  ['approved records that are deleted', 1, 'loan', COMMIT_MS / 2, 'deleted'],
  ['rejected records that are deleted', 2, 'loan', COMMIT_MS / 2, 'equal'],
  ["only other members' deleted records", 3, 'loan', COMMIT_MS / 2, 'equal'],
  ['only deleted records of another kind', 1, 'masked.card', COMMIT_MS / 2, 'equal'],
])('a new mask is compared with %s in all segments', async (_, author, kind, keepBodiesMs, expected) => {
  const network = new Archives();
  network.members[0].options = { keepBodiesMs };
  await network.run([0], 35);
  const parts = { archive: network.members[0].reader, rulings: { isReviewed: () => false } };
  const compare = (cursor?) =>
    compareMask(parts, new Mask(kind, {}, Buffer.alloc(32)), committee.validators[author].name, cursor);
  let result = compare();
  while (typeof result !== 'string') result = compare(result);
  expect(result).toBe(expected);
});
