import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, toHex } from '../../../src/common/bytes.ts';
import { type DecidedId, DecidedIds, NOBODY, readDecidedIds } from '../../../src/consensus/focus/decided-ids.ts';
import type { ProposalId } from '../../../src/protocol/types.ts';

const SEED = Uint8Array.from({ length: 16 }, (_, i) => 17 * i + 3);
const idOf = (i: number) => Buffer.from(`id ${i}`.padEnd(32, '.')) as Uint8Array as ProposalId;
const keyOf = (i: number) => new Uint8Array(32).fill(i);

/** How many proposals are decided at once, in which second they expire, by whom, and how many keys each claims. */
const batch = fc.record({ count: fc.nat(300), second: fc.nat(5), author: fc.nat(3), keys: fc.nat(16) });

test('remembered ids are the same as in a plain map, however many there are in a second', async () => {
  await fc.assert(
    fc.property(fc.array(batch, { maxLength: 12 }), fc.nat(6), (batches, endedSecond) => {
      const ids = new DecidedIds(SEED);
      const plain = new Map<string, DecidedId>();
      for (const { count, second, author, keys } of batches) {
        for (let i = 0; i < count; i++) {
          const id = idOf(plain.size);
          const decided = {
            ids: id,
            idAt: 0,
            expiryMs: 1000 * second + i,
            author,
            keys: concatBytes(...Array.from({ length: keys }, (_, k) => keyOf(k))),
            keysAt: 0,
            keyCount: keys,
          };
          expect(ids.has(id, 0, decided.expiryMs)).toBe(false);
          ids.add(decided);
          plain.set(toHex(id), decided);
        }
      }
      const before = ids.records();
      const copies = before.map((bytes) => bytes.slice());
      ids.forget(1000 * endedSecond);
      ids.reseat([2, -1, 0, 1]);
      expect(before).toEqual(copies);
      const kept = [...plain.values()].filter(({ expiryMs }) => expiryMs >= 1000 * endedSecond);
      for (const { ids: id, expiryMs } of plain.values())
        expect(ids.has(id, 0, expiryMs)).toBe(expiryMs >= 1000 * endedSecond);
      const wanted = kept.map((decided) => ({ ...decided, author: [2, NOBODY, 0, 1][decided.author]! }));
      wanted.sort((a, b) => Math.floor(a.expiryMs / 1000) - Math.floor(b.expiryMs / 1000));
      const records = ids.records().flatMap((bytes) => [...readDecidedIds(bytes)]);
      expect(records.map(({ ids, ...rest }) => ({ id: toHex(ids), ...rest }))).toEqual(
        wanted.map(({ ids, ...rest }) => ({ id: toHex(ids), ...rest })),
      );
      expect(ids.size).toBe(kept.length);
      for (const author of [0, 1, 2, NOBODY]) {
        expect(ids.countOf(author)).toBe(wanted.filter((decided) => decided.author === author).length);
      }
    }),
    { numRuns: 50 },
  );
});
