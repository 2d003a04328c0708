import { expect, test } from 'vitest';
import { requireCatchUp } from '../../../src/node/disaster/catch-up.ts';

/** The letter is the member's name, and the whole word its key. */
const members = (keys) => keys.split(' ').map((key) => ({ name: key[0], stake: 1, publicKey: Buffer.from(key) }));

/** Epoch 0 ends with commit 50, and c and d are lost at commit 81. */
function refused({ epoch1 = 'a b c d', next, b, firstCommitIndex = 1 }) {
  const committees = [
    { validators: members('a b c d'), origin: { index: 0 } },
    { validators: members(epoch1), origin: { index: 50 } },
  ];
  const validators = members(next);
  const reports = [
    { name: 'a', commit: 81 },
    { name: 'b', commit: b },
  ];
  const validity = Math.floor((validators.length - 1) / 3) + 1;
  try {
    requireCatchUp({ committees, next: { validators, validity }, reports, firstCommitIndex, lastCommitIndex: 81 });
    return [];
  } catch ({ data }) {
    return data.names;
  }
}

test.each([
  ['b replays from a', { next: 'a b c2 d2', b: 28 }, []],
  ['b lacks deleted commits', { next: 'a b c2 d2', b: 28, firstCommitIndex: 40 }, ['b', 'c', 'd']],
  ['b does not know the new key of a', { epoch1: 'a2 b c d', next: 'a2 b c2 d2', b: 28 }, ['b', 'c', 'd']],
  ['b has reached the epoch of that key', { epoch1: 'a2 b c d', next: 'a2 b c2 d2', b: 60 }, []],
  ['one offer is enough among three', { epoch1: 'a2 b c d', next: 'a2 b c2', b: 28 }, []],
  ['the only survivor with the last commit leaves', { next: 'b c2 d2', b: 28 }, ['b', 'c', 'd']],
])('the members that could not catch up, if %s', (_, positions, names) => {
  expect(refused(positions)).toEqual(names);
});
