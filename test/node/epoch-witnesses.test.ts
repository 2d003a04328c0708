import { expect, test } from 'vitest';
import { EpochWitnesses } from '../../src/node/epoch-witnesses.ts';

/** Member 0 of `size` equal members is in epoch 1. `epochs`: those of its connected peers, from member 1. */
function witnessesOf(size, epochs) {
  const peers = epochs.map((_, i) => i + 1);
  const committee = {
    epoch: 1,
    stakes: Array(size).fill(1),
    total: size,
    quorum: Math.floor((2 * size) / 3) + 1,
    validity: Math.ceil(size / 3),
  };
  const channel = {
    offer() {},
    request: async (peer) => Uint8Array.of(epochs[peer - 1], 0, 0, 0),
  };
  return new EpochWitnesses({ channel, consensus: { committee, authorsOf: (each) => each }, peers: () => peers });
}

test.each([
  [1, [], true],
  [3, [], false],
  [3, [0, 0], false],
  [3, [0, 1], true],
  [4, [1, 0, 0], false],
  [4, [1, 2], true],
])('of %i members, peers in the epochs %j let a validator give up its old keys: %s', async (size, epochs, isEnough) => {
  expect(await witnessesOf(size, epochs).areEnough(1)).toBe(isEnough);
});

test.each([
  [2, [1], 39],
  [3, [], 39],
  [2, [0], -1],
  [1, [1], -1],
])('a stake of %i in 4 with peers in the epochs %j goes on later only in a quorum', async (stake, epochs, call) => {
  const witnesses = witnessesOf(4, epochs);
  const answers = [];
  for (let i = 0; i < 50; i++) answers.push(await witnesses.areEnough(stake));
  expect(answers.indexOf(true)).toBe(call);
});
