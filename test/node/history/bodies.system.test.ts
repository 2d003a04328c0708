import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { type JsonRecord, recordProposal } from '../../../src/app/record-format.ts';
import { exportStore } from '../../../src/cli/commands/store-export.ts';
import { concatBytes, equalBytes, toHex } from '../../../src/common/bytes.ts';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { initHome } from '../../../src/home/home.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { checkStore } from '../../../src/node/check/check-store.ts';
import { Bodies, type BodiesParts } from '../../../src/node/history/bodies.ts';
import { encodeRef } from '../../../src/protocol/blocks/block.ts';
import { encodeCommit } from '../../../src/protocol/blocks/commit.ts';
import { encodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { stripBlock } from '../../../src/protocol/blocks/stripped-block.ts';
import type { Genesis } from '../../../src/protocol/committee/genesis.ts';
import { Verifier } from '../../../src/protocol/proofs/verifier.ts';
import type { Round } from '../../../src/protocol/types.ts';
import { openStore } from '../../../src/store/store.ts';
import { makeBlock, makeCommit, makeCommittee, makeRecords, makeRef } from '../../support/chain.ts';
import { seeded } from '../../support/random.ts';
import { ManualClock } from '../manual-clock.ts';
import { certified, submit } from '../network.ts';
import { temporaryDirectory, temporaryStore } from '../temporary.ts';
import { seedOf, startTestValidator, testGenesis } from '../test-validator.ts';

const kernels = loadKernels();
const committee = makeCommittee(kernels);
const DAY_MS = 24 * 60 * 60_000;

/**
 * One commit a second, ten rounds after the one before it; two days pass between the 100th and the 101st, which orders a late block of round
 * 998. Returns up to which round bodies are deleted when the newest stored certificate is that of `certified`.
 */
async function lastRound(certified: number, keepBodiesMs: number | undefined = DAY_MS): Promise<number | undefined> {
  const kept = await temporaryStore();
  for (let index = 1; index <= 110; index++) {
    const timestampMs = committee.genesisTimeMs + 1000 * index + (index > 100 ? 2 * DAY_MS : 0);
    const commit = encodeCommit({ ...makeCommit(committee, index), timestampMs });
    const leaderRound = 10 * index;
    const refs = [index === 101 ? 998 : leaderRound - 5, leaderRound].map((round) => {
      return encodeRef({ ...makeRef(seeded(round)), round: round as Round });
    });
    kept.addCommit({ index, leaderRound, commit, refs: concatBytes(...refs), leaves: Buffer.of() });
  }
  let found: number | undefined;
  const store: BodiesParts['store'] = {
    firstCommitIndex: 1,
    commit: (index) => kept.commit(index),
    commits: (from) => kept.commits(from),
    rewriteBlocks: ({ round }) => {
      found = round;
      return false;
    },
  };
  const clock = new ManualClock();
  const onFailed = (error: unknown): never => {
    throw error;
  };
  const rest = { kernels, clock, log: () => undefined, onFailed };
  const bodies = new Bodies({
    ...rest,
    passedMs: () => Number.POSITIVE_INFINITY,
    store,
    storedCertificate: () => certified,
    bodiesUpToMs: (nowMs) => nowMs - (keepBodiesMs ?? Number.POSITIVE_INFINITY),
  });
  bodies.wake();
  clock.advance(60_000);
  expect(clock.pending).toBe(0);
  return found;
}

test('bodies are deleted up to the last round that old commits ordered whole', async () => {
  expect(await lastRound(110)).toBe(997);
});

test('bodies stay that the DAG needs after a crash, and all while no commit is old enough', async () => {
  expect(await lastRound(103)).toBe(1030 - 60);
  expect(await lastRound(100)).toBeUndefined();
  expect(await lastRound(110, 3 * DAY_MS)).toBeUndefined();
});

test('each block is looked at once, over restarts too', async () => {
  const directory = temporaryDirectory();
  const payload = makeRecords(kernels, 2);
  const blocks = [1, 2, 3].map((round) => makeBlock(kernels, committee, round, 0, { payload }));
  const seen: number[] = [];
  const look = async (round: number, isFirst = false): Promise<boolean> => {
    const store = await openStore(directory);
    if (isFirst) for (const { ref, bytes } of blocks) store.addBlock({ ...ref, bytes });
    const rewrite = (bytes: Uint8Array) => {
      seen.push(blocks.findIndex((block) => equalBytes(block.bytes, bytes)));
      return stripBlock(kernels, bytes);
    };
    const hasMore = store.rewriteBlocks({ epoch: 0, round }, rewrite, 1);
    const isShorter = blocks.map(({ ref, bytes }) => store.block(ref.digest)!.length < bytes.length);
    expect(isShorter).toEqual([true, seen.length > 1, seen.length > 2]);
    await store.close();
    return hasMore;
  };
  expect([await look(2, true), await look(2), await look(2), await look(3)]).toEqual([true, true, false, true]);
  expect(seen).toEqual([0, 1, 2]);
});

test('without bodies a store is whole, its node starts, proofs hold, and nobody can read the records', async () => {
  const home = temporaryDirectory();
  const genesis: Genesis = {
    ...testGenesis(1),
    application: { name: 'modules', state: { records: { keepBodiesMs: DAY_MS } } },
  };
  await initHome(home, { genesis, seed: seedOf(0) });
  const start = () => {
    const agent = new Agent();
    const score = async (items: readonly unknown[]) => new Float64Array(items.length);
    agent.addModel({ name: 'approves', kind: 'loan', sha256: '00'.repeat(32), score });
    return startTestValidator({ index: 0, genesis, home, peers: [], application: null, agent, log: () => undefined });
  };
  const propose = (secret: string) => {
    const record: JsonRecord = { kind: 'loan', key: 'loan-17', data: { secret } };
    return encodeProposal(recordProposal(kernels, record, new Uint8Array(16).fill(7), Date.now() + 25_000));
  };
  const first = await start();
  const [id] = await submit(first, [propose('the salary is 5000')]);
  await certified(first, [id!]);
  await first.stop();

  const store = await openStore(homePaths(home).data);
  store.rewriteBlocks({ epoch: 0, round: store.highestBlockRound }, (bytes) => stripBlock(kernels, bytes), 1e9);
  await store.close();
  expect(await checkStore({ home, genesis })).toMatchObject({ ok: true, findings: [], blocks: { stripped: 1 } });
  const out = join(home, 'export.ndjson');
  await exportStore({ home, genesis, only: ['block'], out });
  const text = readFileSync(out, 'utf8');
  expect(text).toContain(`"id":"${toHex(id!)}"`);
  expect(text).toContain('"body":null');
  expect(text).not.toContain(toHex(Buffer.from('salary')));

  const again = await start();
  const verifier = new Verifier(kernels, genesis);
  expect(await verifier.verifyProof(again.service.proposals.proof(id!), toHex(id!))).toMatchObject({
    decision: { decision: 'APPROVED' },
  });
  // The key is still taken: it follows from the head.
  const [other] = await submit(again, [propose('another')]);
  const [decided] = await certified(again, [other!]);
  expect(decided).toMatchObject({ decision: 'CONFLICT' });
  await again.stop();
});
