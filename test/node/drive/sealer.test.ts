import { join } from 'node:path';
import { expect, test } from 'vitest';
import { identityFromSeed } from '../../../src/crypto/identity.ts';
import { verify } from '../../../src/crypto/verify.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Sealer } from '../../../src/node/drive/sealer.ts';
import { buildBlock, HEADER_CONTEXT } from '../../../src/protocol/blocks/block.ts';
import { Payload } from '../../../src/protocol/blocks/payload.ts';
import type {
  AuthorIndex,
  Block,
  CommitDigest,
  CommitIndex,
  Round,
  SignedRecord,
} from '../../../src/protocol/types.ts';
import { LastSigned } from '../../../src/store/last-signed.ts';
import { createSignedRecord, openSignedRecord } from '../../../src/store/signed-record.ts';
import { makeCommittee, ownFirst } from '../../support/chain.ts';
import { temporaryDirectory, temporaryStore } from '../temporary.ts';
import { NO_METRICS } from '../without-guards.ts';

const kernels = loadKernels();
const committee = makeCommittee(kernels);
const { signing } = identityFromSeed(new Uint8Array(32).fill(7));

function unsigned(round: number): { block: Block; record: SignedRecord } {
  const block = buildBlock(
    kernels,
    {
      version: 2,
      chainId: committee.chainId,
      epoch: 0,
      round: round as Round,
      author: 0 as AuthorIndex,
      timestampMs: 1,
      confidence: 0,
      modelId: new Uint8Array(32),
      parents: ownFirst(committee.genesisRefs, 0),
      votes: [],
      commitVotes: [],
    },
    Payload.of(kernels, []),
  );
  const votedDigest = committee.chainId as CommitDigest;
  const record = {
    epoch: 0,
    round: block.ref.round,
    digest: block.ref.digest,
    votedIndex: 0 as CommitIndex,
    votedDigest,
  };
  return { block, record };
}

/** Records the order of what happens, over the real store and the real key. `file`: what the file of the record does. */
async function setUp(file: 'there' | 'missing' = 'there') {
  const store = await temporaryStore();
  const order: string[] = [];
  const { promise: answer, resolve } = Promise.withResolvers<Uint8Array | unknown>();
  const signer = {
    sign: (block: Block) => {
      order.push('sign');
      return signing.sign(block.ref.digest, HEADER_CONTEXT);
    },
    stop: () => undefined,
  };
  const path = join(temporaryDirectory(), 'last-signed');
  if (file === 'there') await createSignedRecord(path, committee.chainId);
  const watched = {
    addOwnBlock: (...args: Parameters<typeof store.addOwnBlock>) => {
      order.push('add');
      store.addOwnBlock(...args);
    },
    sync: async () => {
      await store.sync();
      order.push('synced');
    },
    lastSigned: () => store.lastSigned(),
  };
  const lastSigned = new LastSigned(watched, await openSignedRecord(path));
  const sealer = new Sealer({
    metrics: NO_METRICS,
    lastSigned: lastSigned.read() && lastSigned,
    signer,
    onSealed: (_digest, signature) => resolve(signature),
    onFailed: resolve,
  });
  return { store, order, sealer, answer };
}

test('signs after the block and the record that names it are durable', async () => {
  const { store, order, sealer, answer } = await setUp();
  const { block, record } = unsigned(1);
  sealer.seal(block, record);
  const signature = (await answer) as Uint8Array;
  expect(order).toEqual(['add', 'synced', 'sign']);
  expect(await verify(signing.publicKey, block.ref.digest, HEADER_CONTEXT, signature)).toBe(true);
  expect(Buffer.from(store.block(block.ref.digest)!)).toEqual(Buffer.from(block.bytes));
  expect(store.lastSigned()).toMatchObject({ round: 1, digest: block.ref.digest });
});

test('does not sign a round again, nor anything after that was tried', async () => {
  const { order, sealer, answer } = await setUp();
  const first = unsigned(2);
  sealer.seal(first.block, first.record);
  await answer;
  for (const round of [1, 3]) {
    const next = unsigned(round);
    sealer.seal(next.block, next.record);
    await sealer.settled();
  }
  expect(order).toEqual(['add', 'synced', 'sign']);
  expect(sealer.maySign).toBe(false);
});

test('does not sign without a record', async () => {
  const { order, sealer, answer } = await setUp('missing');
  const { block, record } = unsigned(1);
  sealer.seal(block, record);
  expect(await answer).toMatchObject({ code: 'SEAL_NO_RECORD' });
  expect(order).toEqual([]);
});

test('refuses to seal two blocks at once', async () => {
  const { order, sealer, answer } = await setUp();
  const [first, second] = [unsigned(1), unsigned(2)];
  sealer.seal(first.block, first.record);
  sealer.seal(second.block, second.record);
  expect(await answer).toMatchObject({ code: 'SEAL_BUSY' });
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(order).not.toContain('sign');
});
