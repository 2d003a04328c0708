import { expect, test } from 'vitest';
import { DecidedProposals } from '../../../src/node/serve/decided-proposals.ts';
import { VoteSearch } from '../../../src/node/serve/votes.ts';
import { encodeRef } from '../../../src/protocol/blocks/block.ts';
import { decisionLeaf } from '../../../src/protocol/blocks/commit.ts';
import { stripBlock } from '../../../src/protocol/blocks/stripped-block.ts';
import type { SignedBlock } from '../../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeRecords } from '../../support/chain.ts';
import { hashing as kernels } from '../../support/hashing.ts';
import { ManualClock } from '../manual-clock.ts';

const committee = makeCommittee(kernels);
const records = makeRecords(kernels, 3);

/** One commit for each block; the last one decides everything. */
function storeOf(blocks: readonly SignedBlock[], stored: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes) {
  let reads = 0;
  return {
    reads: () => reads,
    decision: (id: Uint8Array) => ({
      commitIndex: blocks.length,
      leaf: decisionLeaf({ id: id as never, decision: 'APPROVED', reason: 'QUORUM', confidence: 1 }, 0),
    }),
    commit: (index: number) => ({ refs: encodeRef(blocks[index - 1]!.ref) }),
    block: (digest: Uint8Array) => {
      reads += 1;
      return stored(blocks.find(({ ref }) => ref.digest === digest || Buffer.compare(ref.digest, digest) === 0)!.bytes);
    },
  } as never;
}

function sourcesOf(store: never) {
  return { kernels, store, clock: new ManualClock(), isStopped: () => false, members: () => 4 };
}

test('a proposal whose body was deleted has no data, and its votes are still there', async () => {
  const block = makeBlock(kernels, committee, 1, 0, { payload: records });
  const [whole, stripped] = [storeOf([block]), storeOf([block], (bytes) => stripBlock(kernels, bytes))];
  const { id } = records[1]!;
  const find = (store: never) => new DecidedProposals(sourcesOf(store)).find(id, 0);
  expect((await find(whole))?.proposal.body).toEqual(records[1]!.proposal.body);
  expect(await find(stripped)).toBeUndefined();
  const sources = { kernels, store: stripped, committeeOf: () => committee, clock: new ManualClock() };
  expect(await new VoteSearch({ ...sources, isStopped: () => false }).find(id)).toMatchObject({ votes: [] });
});

test('a member whose labels name old proposals without end costs little, and keeps nobody else from asking', async () => {
  const many = makeRecords(kernels, 3000);
  const big = Array.from({ length: 40 }, (_, i) => makeBlock(kernels, committee, i + 1, 0, { payload: many }));
  const store = storeOf(big) as { reads(): number };
  const proposals = new DecidedProposals(sourcesOf(store as never));
  const unknown = new Uint8Array(32);
  expect(await proposals.find(unknown, 3)).toBeUndefined();
  const spent = store.reads();
  expect(spent * big[0]!.bytes.length).toBeLessThan(5 * 1024 * 1024);
  for (let i = 0; i < 400; i++) await proposals.find(unknown, 3);
  expect(store.reads()).toBe(spent);
  expect(await proposals.find(many[0]!.id, 3)).toBeUndefined();
  expect(await proposals.find(many[0]!.id, 2)).toBeDefined();
});

test('a commit with very many blocks does not take a member beyond its limit', async () => {
  const block = makeBlock(kernels, committee, 1, 0, { payload: makeRecords(kernels, 3000) });
  const store = storeOf([block]) as { reads(): number; commit: unknown };
  store.commit = () => ({ refs: Buffer.concat(Array.from({ length: 100 }, () => encodeRef(block.ref))) });
  await new DecidedProposals(sourcesOf(store as never)).find(new Uint8Array(32), 0);
  expect(store.reads() * block.bytes.length).toBeLessThan(5 * 1024 * 1024);
});

test('with a wide voting window, a label finds a proposal that was open during many commits', async () => {
  const first = makeBlock(kernels, committee, 1, 0, { payload: records });
  const later = makeBlock(kernels, committee, 2, 0, { payload: makeRecords(kernels, 3000).slice(100) });
  const count = Math.ceil((8 * 1024 * 1024) / later.bytes.length);
  const store = storeOf([first, ...new Array(count).fill(later)]);
  let openMs = 2000;
  const proposals = new DecidedProposals({ ...sourcesOf(store), openMs: () => openMs });
  expect(await proposals.find(records[0]!.id, 0)).toBeUndefined();
  openMs = 20_000;
  expect(await proposals.find(records[0]!.id, 0)).toBeDefined();
});
