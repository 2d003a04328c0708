import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { wordsOf } from '../../../src/member/windows/group-map.ts';
import { KeyList } from '../../../src/member/windows/pages/key-list.ts';
import { HASH_BYTES } from '../../../src/records/windows/counter.ts';

test('names and longer keys are sorted as their texts are, also if they begin alike', async () => {
  const unit = fc.constantFrom('\x00', 'a', '\xff');
  const key = fc.string({ unit, minLength: HASH_BYTES, maxLength: HASH_BYTES + 2 });
  let list: KeyList;
  const textAt = (at: number): string => {
    const found = list.keyAt(at);
    return typeof found === 'string' ? found : Buffer.from(found.buffer).toString('latin1');
  };
  await fc.assert(
    fc.property(fc.array(key, { maxLength: 600, size: 'max' }), (keys) => {
      list = new KeyList();
      for (const each of keys) list.add(each.length === HASH_BYTES ? wordsOf(each) : each);
      expect(Array.from(list.sorted(), textAt)).toEqual(keys.toSorted());
    }),
    { numRuns: 20 },
  );
});
