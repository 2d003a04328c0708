import { expect, test } from 'vitest';
import { GRADIENT_KIND } from '../../../src/app/learning/learning-format.ts';
import { recordProposal } from '../../../src/app/record-format.ts';
import { MAX_LANES, OWN_PAYLOAD_BYTES } from '../../../src/consensus/limits.ts';
import { LANE, laneOf } from '../../../src/consensus/photon/lanes.ts';
import { Mempool } from '../../../src/consensus/photon/mempool.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { encodePayload, Payload } from '../../../src/protocol/blocks/payload.ts';
import { encodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { UPGRADE_KIND } from '../../../src/protocol/committee/upgrade.ts';
import type { AuthorIndex } from '../../../src/protocol/types.ts';

const kernels = loadKernels();
const COMMITTEE = { stakes: [1, 1, 1, 1], total: 4, quorum: 3, requiredVotes: 3 };

function setUp() {
  const mempool = new Mempool(new Uint8Array(16));
  let [made, round] = [0, 0];
  const add = (kind: string, count: number, changes = {}) => {
    const proposals = Array.from({ length: count }, () => {
      const proposal = recordProposal(kernels, { kind, data: { made: made++ } }, new Uint8Array(16), 1e9);
      return encodeProposal({ ...proposal, ...changes });
    });
    const payload = Payload.read(kernels, encodePayload(proposals));
    for (let i = 0; i < count; i++) mempool.add(payload, i);
  };
  const at = (nowMs: number) => {
    mempool.lanes.conditions = { nowMs, openMs: 2000, validators: 4 };
  };
  /** The lanes of the proposals in the next block. */
  const next = () => {
    const { payloads, positions } = mempool.take(OWN_PAYLOAD_BYTES, ++round);
    return positions.map((i, k) => laneOf(payloads[k]!, i));
  };
  let theirRound = 0;
  /** Blocks of these validators, which link the newest own block. */
  const hear = (authors: number[], votes: object[] = []) => {
    theirRound += 1;
    for (const author of authors) {
      const block = { ref: { author, round: theirRound }, header: { votes, parents: [{ author: 0, round }] } };
      mempool.lanes.accepted(block as never, 0 as AuthorIndex, COMMITTEE as never);
    }
  };
  const vote = (voters = [0, 1, 2], target = round) => hear(voters, [{ target: { author: 0, round: target } }]);
  /** These validators go on without a vote. */
  const delay = (authors: number[]) => {
    hear(authors);
    hear(authors);
  };
  return { mempool, add, at, next, vote, delay };
}

test('the first record of a kind goes alone, and more follow only after the votes of a quorum of different validators', () => {
  const { mempool, add, next, vote } = setUp();
  add('loan', 100);
  expect(next()).toEqual(['loan']);
  vote([0, 1, 1, 1]);
  expect(mempool.hasNext).toBe(false);
  vote([3]);
  expect(next()).toHaveLength(16);
});

test('kinds with prompt votes share blocks, and a kind with delayed votes gets every second block for itself', () => {
  const { add, at, next, vote, delay } = setUp();
  add('slow', 1);
  next();
  delay([1, 2]);
  at(100);
  vote([0, 1, 2], 1);
  for (const kind of ['a', 'b']) {
    add(kind, 1);
    next();
    vote();
  }
  for (const kind of ['slow', 'a', 'b']) add(kind, 2);
  expect([next(), next()]).toEqual([
    ['a', 'b', 'a', 'b'],
    ['slow', 'slow'],
  ]);
});

test('a kind pauses while its votes are overdue, but upgrades and learning go on', () => {
  const { add, at, next, vote, delay } = setUp();
  add('loan', 2);
  next();
  vote();
  next();
  delay([1, 2]);
  at(501);
  add('loan', 5);
  add('loan', 1, { kind: UPGRADE_KIND });
  add('loan', 1, { kind: GRADIENT_KIND });
  expect([next(), next()]).toEqual([[LANE.upgrades, LANE.learning], []]);
  vote([0, 1, 2], 2);
  expect(next()).toEqual(['loan']);
});

test('one validator that never votes neither pauses a kind nor shrinks its window, although another one is far away', () => {
  const { add, at, next, vote, delay } = setUp();
  add('loan', 2);
  next();
  vote();
  next();
  vote([0, 1]);
  delay([3]);
  at(900);
  add('loan', 10);
  expect(next()).toHaveLength(10);
  vote([2], 2);
  add('loan', 10);
  expect(next()).toHaveLength(6);
});

test('records of very many kinds all reach a block', () => {
  const { mempool, add, next, vote } = setUp();
  for (let kind = 0; kind < 3 * MAX_LANES; kind++) add(`kind-${kind}`, 1);
  for (let block = 0; block < MAX_LANES + 4; block++) {
    next();
    vote();
  }
  expect(mempool.size).toBe(0);
});

test.for([
  ['is no delay of the models, if they may wait for its commit', true],
  ['is a delay of the models otherwise', false],
])('the time until a block is committed %s', ([, mayWait]) => {
  const { mempool, add, at, next, vote, delay } = setUp();
  add('card', 100);
  next();
  if (mayWait) mempool.lanes.mayWait(1);
  delay([1, 2, 3]);
  at(900);
  mempool.lanes.committed(1, { highestRound: 2, hasWaited: true });
  vote();
  expect(next().length > 1).toBe(mayWait);
});
