import { expect, test } from 'vitest';
import { equalBytes } from '../../../src/common/bytes.ts';
import { createConsensus } from '../../../src/consensus/consensus.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { type HistoryParts, recover, restoreNewest } from '../../../src/node/history/recovery.ts';
import { encodeCommit } from '../../../src/protocol/blocks/commit.ts';
import { encodePayload, Payload } from '../../../src/protocol/blocks/payload.ts';
import { encodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { stripBlock } from '../../../src/protocol/blocks/stripped-block.ts';
import { SimSnapshots } from '../../../src/sim/edges/snapshots.ts';
import type { Store } from '../../../src/store/store.ts';
import { makeBlock, makeCommit, makeCommittee, makeProposals, makeRecords } from '../../support/chain.ts';
import { noKeys } from '../../support/proposal-lists.ts';
import { EchoApplication } from '../echo-application.ts';
import { temporaryStore } from '../temporary.ts';

const kernels = loadKernels();
const committee = makeCommittee(kernels);
const NOW_MS = 1_700_000_000_000;

/** The same store with other answers. */
function withAnswers(store: Store, answers: Partial<Record<keyof Store, unknown>>): Store {
  return new Proxy(store, {
    get: (_, name: keyof Store) => {
      if (name in answers) return answers[name];
      const value = store[name];
      return typeof value === 'function' ? value.bind(store) : value;
    },
  });
}

/** Recovers a node without commits, and tells what happened in which order. */
async function recoverFrom(store: Store, happened: string[] = []) {
  const consensus = createConsensus({
    kernels,
    committee,
    key: committee.validators[0]!.publicKey,
    keysOf: noKeys,
    modelId: new Uint8Array(32),
  });
  const recovered = await recover({
    kernels,
    store,
    consensus,
    record: null,
    epochs: { closing: () => undefined, link: () => undefined, recoveriesFrom: () => [] },
    certifiedIndex: 0,
    snapshots: new SimSnapshots(),
    application: new EchoApplication(),
    log: () => undefined,
    admission: {
      resume: (_, undecided) => void happened.push(`owes ${undecided.count}`),
      isPending: () => true,
      settle: () => undefined,
    },
    post: (input) => {
      for (const output of consensus.step(NOW_MS, input)) {
        if (output.type === 'event' && output.event.type === 'lapsed') happened.push('lapsed');
      }
    },
  });
  return { happened, recovered };
}

test('what ran out while the node was down is owed before the consensus says so: else it would be owed for ever', async () => {
  const store = await temporaryStore();
  const proposal = {
    version: 1,
    kind: 1,
    expiryMs: NOW_MS - 1,
    sender: new Uint8Array(0),
    signature: new Uint8Array(0),
  };
  store.addProposals(encodePayload([encodeProposal({ ...proposal, body: Uint8Array.of(1) })]));
  const { happened, recovered } = await recoverFrom(store);
  expect(happened).toEqual(['owes 1', 'lapsed']);
  expect(recovered.pending).toBe(1);
});

test('a proposal with a stored decision is not owed again after a restart', async () => {
  const store = await temporaryStore();
  store.addProposals(Payload.of(kernels, makeProposals(kernels, 2)).bytes);
  const [decided] = makeProposals(kernels, 2);
  const decision = (id: Uint8Array) => (equalBytes(id, decided!.id) ? {} : undefined);
  const { happened, recovered } = await recoverFrom(withAnswers(store, { decision }));
  expect([happened[0], recovered.pending]).toEqual(['owes 1', 1]);
});

test('an expired proposal is not owed if the commit that may have decided on it was deleted', async () => {
  const store = await temporaryStore();
  store.addProposals(Payload.of(kernels, makeProposals(kernels, 2)).bytes);
  const commit = encodeCommit({ ...makeCommit(committee, 9), timestampMs: Number.MAX_SAFE_INTEGER });
  const happened: string[] = [];
  const pruned = withAnswers(store, { firstCommitIndex: 2, commit: () => ({ commit }) });
  // There is no snapshot to continue from.
  await expect(recoverFrom(pruned, happened)).rejects.toMatchObject({ code: 'STORE_INCOMPLETE' });
  expect(happened).toEqual(['owes 0']);
});

test('blocks without bodies that no stored commit has are left out: a crash cut off the commit sync that brought them', async () => {
  const store = await temporaryStore();
  const [first, second] = [0, 1].map((author) => {
    return makeBlock(kernels, committee, 1, author, { payload: makeRecords(kernels, 1) });
  });
  store.addBlock({ ...first!.ref, bytes: stripBlock(kernels, first!.bytes) });
  store.addBlock({ ...second!.ref, bytes: second!.bytes });
  expect((await recoverFrom(store)).recovered.blocks).toBe(1);
});

test('a start tries snapshots of certified commits first, the newest of them before the others', () => {
  const tried: number[] = [];
  const snapshots = { indexes: [50, 40, 30, 20], distrust: (index: number) => tried.push(index) };
  // None of them fits this store, which has no commits.
  const parts = { snapshots, certifiedIndex: 35, store: { commit: () => undefined }, log: () => undefined };
  expect(restoreNewest(parts as unknown as HistoryParts, new Set())).toBe(0);
  expect(tried).toEqual([30, 20, 40, 50]);
});
