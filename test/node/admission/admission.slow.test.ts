import { expect, test, vi } from 'vitest';
import { GRADIENT_KIND } from '../../../src/app/learning/learning-format.ts';
import { recordProposal } from '../../../src/app/record-format.ts';
import type { SubmitResult } from '../../../src/client/messages.ts';
import { PqError } from '../../../src/common/errors.ts';
import { OPINION } from '../../../src/kernels/kernels.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Admission, type AdmissionParts } from '../../../src/node/admission/admission.ts';
import { BURST_WAIT_MS } from '../../../src/node/admission/backlog.ts';
import type { Judgement } from '../../../src/node/drive/judge.ts';
import { countProposals, encodePayload, Payload } from '../../../src/protocol/blocks/payload.ts';
import { encodeProposal, identifyProposal, identifyProposals } from '../../../src/protocol/blocks/proposal.ts';
import { UPGRADE_KIND } from '../../../src/protocol/committee/upgrade.ts';
import { MAX_PROPOSAL_BYTES } from '../../../src/protocol/constants.ts';
import { type ClientName, LOCAL_CLIENT } from '../../../src/qzmq/shares.ts';
import { submitList } from '../../../src/service/submit-queue.ts';
import { ManualClock } from '../manual-clock.ts';
import { temporaryStore } from '../temporary.ts';
import { ADMISSION_WITHOUT_GUARDS } from '../without-guards.ts';

const kernels = loadKernels();
const MAX_EXPIRY_MS = 60_000;

function judgementOf(count: number): Judgement {
  return {
    confidence: 9000,
    logits: new Uint8Array(count),
    verdicts: new Uint8Array(count).fill(OPINION.APPROVE),
    p: new Float64Array(count).fill(0.1),
  };
}

type Posted = Parameters<AdmissionParts['post']>[0];

/** Acknowledges at once, for tests with hundreds of submits. */
const NO_DISK = { addProposals: () => 0, removeProposals: () => undefined, sync: () => Promise.resolve() };

async function setUp({ check = async () => null, ...parts } = {}) {
  const store = await temporaryStore();
  const clock = new ManualClock();
  const posted: Posted[] = [];
  const { promise: firstPosted, resolve } = Promise.withResolvers<void>();
  const admission = new Admission({
    ...ADMISSION_WITHOUT_GUARDS,
    kernels,
    clock,
    store,
    judge: { judge: async ({ count }) => judgementOf(count) },
    check: (proposals) => Array.from(proposals, (each) => check(each)),
    areOpaque: () => false,
    isDecided: () => false,
    wasDecided: () => false,
    post: (input) => {
      posted.push(input);
      resolve();
    },
    onFailed: (error) => {
      throw error;
    },
    maxExpiryMs: () => MAX_EXPIRY_MS,
    maxProposalsPerSec: 1000,
    stateOf: () => ({ validators: 4, recordMs: 50, emitted: 0, window: 1 }),
    hasQuorum: () => true,
    isServing: () => true,
    ...parts,
  });
  const make = (tag: number, expiresInMs = 10_000): Uint8Array =>
    encodeProposal({
      version: 1,
      kind: 1,
      expiryMs: clock.now() + expiresInMs,
      sender: new Uint8Array(0),
      body: Uint8Array.of(tag),
      signature: new Uint8Array(0),
    });
  let made = 0;
  const makeMany = (count: number): Uint8Array[] =>
    Array.from({ length: count }, () => {
      made += 1;
      const body = Uint8Array.of(made & 255, (made >> 8) & 255, made >> 16);
      const fields = { version: 1, kind: 1, sender: new Uint8Array(0), signature: new Uint8Array(0) };
      return encodeProposal({ ...fields, expiryMs: clock.now() + 10_000, body });
    });
  const submit = (list: readonly Uint8Array[], client?: ClientName) =>
    submitList(list, (payload) => admission.submit(payload, client));
  return { store, clock, posted, firstPosted, admission, submit, make, makeMany };
}

/** The ids of the proposals that the consensus got, in order. */
function idsIn(posted: readonly Posted[]): Uint8Array[] {
  const submissions = posted.flatMap((input) => (input.type === 'submit' ? input.submissions : []));
  return submissions.flatMap(({ payload }) => payload.all().map(({ id }) => id));
}

type Taken = Extract<SubmitResult, { readonly taken: true }>;

const codesOf = (results: readonly { taken: boolean; code?: string }[]) =>
  results.map((result) => (result.taken ? 'taken' : result.code));

test('a proposal enters the consensus at once, and is acknowledged when it is in the log', async () => {
  const { store, posted, firstPosted, submit, make } = await setUp();
  const bytes = make(1);
  const { syncs } = store.stats().log;
  const submitted = submit([bytes]);
  await firstPosted;
  expect(store.stats().log.syncs).toBe(syncs);
  const [result] = await submitted;
  const { id } = identifyProposal(kernels, bytes);
  expect(result).toEqual({ taken: true, id });
  expect(store.acknowledgedProposals()).toMatchObject([{ batch: 0, payload: Buffer.from(encodePayload([bytes])) }]);
  expect(store.stats().log.syncs).toBe(syncs + 1);
  expect(posted.map(({ type }) => type)).toEqual(['submit', 'judged']);
  expect(idsIn(posted)).toEqual([id]);
  expect(posted[1]).toMatchObject({ payload: { ids: id }, confidences: Float64Array.of(9000) });
});

test('a log that fails is reported, and nothing is acknowledged', async () => {
  const failed: unknown[] = [];
  const error = new PqError('STORE_IO_FAILED', 'The disk is gone.');
  const store = { addProposals: () => 0, removeProposals: () => undefined, sync: () => Promise.reject(error) };
  const { submit, make } = await setUp({ store, onFailed: (cause) => failed.push(cause) });
  await expect(submit([make(1)])).rejects.toBe(error);
  expect(failed).toEqual([error]);
});

test('each proposal of a list is answered for itself', async () => {
  const problem = new PqError('PAYMENT_SIGNATURE', 'The signature does not verify.');
  const { store, admission, submit, make } = await setUp({
    check: async ({ proposal }) => (proposal.body[0] === 3 ? problem : null),
  });
  const big = new Uint8Array(MAX_PROPOSAL_BYTES + 1);
  const list = [make(1), make(2, 0), make(3), make(4, MAX_EXPIRY_MS / 2 + 1), big, Uint8Array.of(1), make(5)];
  const results = await submit(list);
  expect(codesOf(results)).toEqual([
    'taken',
    'PROPOSAL_EXPIRED',
    'PAYMENT_SIGNATURE',
    'PROPOSAL_EXPIRY_FAR',
    'PROPOSAL_BIG',
    expect.stringMatching(/^SSZ_/),
    'taken',
  ]);
  expect(admission.pending).toBe(2);
  // After a restart, the log must not bring back what was refused.
  const [batch] = store.acknowledgedProposals();
  expect(batch!.payload).toEqual(Buffer.from(encodePayload([list[0]!, list[6]!])));
});

test('a proposal that two batches hold is owed once after a restart, and both batches go', async () => {
  const { store, admission, submit, makeMany } = await setUp();
  const [x, y, z] = makeMany(3) as [Uint8Array, Uint8Array, Uint8Array];
  const ids = identifyProposals(kernels, [x, y, z]);
  await submit([x, y]);
  admission.settle([ids[0]!]);
  await submit([x, z]);
  const { admission: restarted } = await setUp({ store });
  for (const { batch, payload } of store.acknowledgedProposals()) {
    restarted.resume(batch, Payload.read(kernels, payload));
  }
  restarted.settle(ids);
  expect([restarted.pending, store.acknowledgedProposals()]).toEqual([0, []]);
});

test('a submit that the log refuses leaves nothing behind, and may come again', async () => {
  const behind = new PqError('STORE_BEHIND', 'The disk does not keep up.');
  const { store, make } = await setUp();
  const addProposals = vi.fn(store.addProposals.bind(store)).mockImplementationOnce(() => {
    throw behind;
  });
  const parts = { addProposals, removeProposals: store.removeProposals.bind(store), sync: store.sync.bind(store) };
  const { admission, submit, posted } = await setUp({ store: parts });
  await expect(submit([make(1)])).rejects.toBe(behind);
  expect([admission.pending, posted]).toEqual([0, []]);
  expect(codesOf(await submit([make(1)]))).toEqual(['taken']);
  expect(store.acknowledgedProposals()).toHaveLength(1);
});

test('the log keeps a payload until the last of its proposals is settled', async () => {
  const { store, admission, submit, makeMany } = await setUp();
  const results = (await submit(makeMany(150))) as readonly Taken[];
  const held = () => store.acknowledgedProposals().map(({ payload }) => countProposals(payload));
  admission.settle(results.slice(1));
  expect(held()).toEqual([128]);
  admission.settle(results);
  expect(held()).toEqual([]);
});

test('the same proposal again is acknowledged and enters the consensus once', async () => {
  const { store, posted, firstPosted, admission, submit, make } = await setUp();
  const bytes = make(1);
  const [first, second] = await Promise.all([submit([bytes, bytes]), submit([bytes])]);
  expect(codesOf([...first, ...second])).toEqual(['taken', 'taken', 'taken']);
  await firstPosted;
  expect(idsIn(posted)).toHaveLength(1);
  expect(store.acknowledgedProposals()).toHaveLength(1);
  admission.settle([{ id: (first[0] as Taken).id }]);
  expect([admission.pending, store.acknowledgedProposals()]).toEqual([0, []]);
});

test('what was taken is not refused when it comes again after its expiry, owed or decided', async () => {
  const decided = new Set<string>();
  const { clock, admission, submit, make } = await setUp({ wasDecided: (id) => decided.has(String(id)) });
  const [bytes, other] = [make(1), make(2)];
  expect(codesOf(await submit([bytes]))).toEqual(['taken']);
  clock.advance(10_001);
  const { id } = identifyProposal(kernels, bytes);
  expect(await submit([other, bytes])).toMatchObject([{ code: 'PROPOSAL_EXPIRED' }, { taken: true, id }]);
  admission.settle([{ id }]);
  expect(codesOf(await submit([bytes]))).toEqual(['PROPOSAL_EXPIRED']);
  decided.add(String(id));
  expect(codesOf(await submit([bytes]))).toEqual(['taken']);
  expect(admission.pending).toBe(0);
});

test('looks up only so many expired proposals for a client', async () => {
  let searches = 0;
  const { clock, submit, make } = await setUp({ wasDecided: () => ++searches === 0 });
  const expired = Array.from({ length: 500 }, (_, i) => make(i));
  clock.advance(10_001);
  const codes = codesOf(await submit(expired));
  expect(new Set(codes)).toEqual(new Set(['PROPOSAL_EXPIRED', 'RATE_LIMITED']));
  expect(searches).toBeLessThanOrEqual(200);
  clock.advance(1000);
  expect(codesOf(await submit(expired.slice(-50)))).toEqual(new Array(50).fill('PROPOSAL_EXPIRED'));
});

test('what runs out while it is checked is refused, or known', async () => {
  const checks: (() => void)[] = [];
  const { clock, admission, submit, make } = await setUp({
    check: () => new Promise((resolve) => checks.push(() => resolve(null))),
  });
  const submitted = submit([make(1)]);
  clock.advance(10_001);
  for (const check of checks) check();
  expect(codesOf(await submitted)).toEqual(['PROPOSAL_EXPIRED']);
  expect(admission.pending).toBe(0);
});

test('a rate above the configured one is refused, and taken later', async () => {
  const { clock, submit, make } = await setUp({ maxProposalsPerSec: 2 });
  const results = await submit([1, 2, 3, 4, 5].map((tag) => make(tag)));
  expect(codesOf(results)).toEqual(['taken', 'taken', 'taken', 'taken', 'RATE_LIMITED']);
  clock.advance(500);
  expect(codesOf(await submit([make(5)]))).toEqual(['taken']);
});

test('a node that owes too many decisions takes no more until some are made', async () => {
  const { clock, admission, submit, make } = await setUp({ maxProposalsPerSec: 1_000_000 });
  const pending = Array.from({ length: 20_000 }, (_, i) =>
    encodeProposal({
      version: 1,
      kind: 1,
      expiryMs: clock.now() + 1000,
      sender: new Uint8Array(0),
      body: Uint8Array.of(i & 255, i >> 8),
      signature: new Uint8Array(0),
    }),
  );
  const payloads = [0, 4000, 8000, 12_000, 16_000].map((from) => {
    return Payload.read(kernels, encodePayload(pending.slice(from, from + 4000)));
  });
  for (const [batch, payload] of payloads.entries()) admission.resume(batch, payload);
  const bytes = make(1);
  expect(codesOf(await submit([bytes, make(2), bytes]))).toEqual(['MEMPOOL_FULL', 'MEMPOOL_FULL', 'MEMPOOL_FULL']);
  admission.settle([payloads[0]!.at(7)]);
  expect(codesOf(await submit([bytes]))).toEqual(['taken']);
});

test('what would expire before its turn comes is refused, by the pace of the last seconds', async () => {
  const { admission, submit, clock, make } = await setUp({ maxProposalsPerSec: 100_000 });
  const many = (from: number, count: number) =>
    Array.from({ length: count }, (_, i) =>
      encodeProposal({
        version: 1,
        kind: 1,
        expiryMs: clock.now() + 29_000,
        sender: new Uint8Array(0),
        body: Uint8Array.of((from + i) & 255, (from + i) >> 8),
        signature: new Uint8Array(0),
      }),
    );
  const waiting = (await submit(many(1000, 1100))).flatMap((result) => (result.taken ? [result] : []));
  expect(waiting).toHaveLength(1100);
  // The first ones take a while: that is not the pace.
  clock.advance(1500);
  admission.settle(waiting.splice(0, 1));
  expect(codesOf(await submit([make(4, 9000)]))).toEqual(['taken']);
  // 100 in two seconds: the 1000 that are left take 20.
  clock.advance(500);
  admission.settle(waiting.splice(0, 99));
  const [soon, late] = [make(1, 18_000), make(2, 22_000)];
  expect(codesOf(await submit([soon, late]))).toEqual(['NODE_BUSY', 'taken']);
  // Who has few waiting takes whatever comes.
  admission.settle(waiting.splice(0, 900));
  expect(codesOf(await submit([make(3, 1)]))).toEqual(['taken']);
});

const GREEDY = { session: 1, host: '192.0.2.1' };
const MODEST = { session: 2, host: '192.0.2.1' };

test('a client that submits as much as it can leaves another one its share of the rate at once', async () => {
  const { clock, submit, makeMany } = await setUp({ store: NO_DISK, maxProposalsPerSec: 100 });
  const heard: (string | undefined)[] = [];
  for (let tick = 0; tick < 100; tick++) {
    clock.advance(20);
    await submit(makeMany(100), GREEDY);
    heard.push(...codesOf(await submit(makeMany(1), MODEST)));
  }
  expect(new Set(heard)).toEqual(new Set(['taken']));
});

test('many sessions of one address leave another address its share of the rate', async () => {
  const { clock, submit, makeMany } = await setUp({ store: NO_DISK, maxProposalsPerSec: 100 });
  const heard: (string | undefined)[] = [];
  for (let tick = 0; tick < 200; tick++) {
    clock.advance(25);
    // Each session is new: the one before it was closed when it had its share.
    await submit(makeMany(100), { session: 10 + tick, host: GREEDY.host });
    heard.push(...codesOf(await submit(makeMany(1), { session: 2, host: '198.51.100.1' })));
  }
  expect(new Set(heard)).toEqual(new Set(['taken']));
});

test('a client alone has the whole rate', async () => {
  const { clock, submit, makeMany } = await setUp({ maxProposalsPerSec: 100 });
  await submit(makeMany(1000), GREEDY);
  clock.advance(1000);
  const results = await submit(makeMany(200), GREEDY);
  expect(results.filter(({ taken }) => taken)).toHaveLength(100);
});

test('proposals whose signatures do not verify use up the rate of their client only', async () => {
  const { submit, makeMany } = await setUp({
    maxProposalsPerSec: 10,
    check: async () => new PqError('PAYMENT_SIGNATURE', 'The signature does not verify.'),
  });
  const results = codesOf(await submit(makeMany(30), GREEDY));
  expect(results.filter((code) => code === 'PAYMENT_SIGNATURE')).toHaveLength(20);
  expect(codesOf(await submit(makeMany(1), MODEST))).toEqual(['PAYMENT_SIGNATURE']);
});

test('a client whose proposals wait for decisions leaves places for another one', async () => {
  const { submit, makeMany } = await setUp({ maxProposalsPerSec: 1_000_000 });
  const greedy = await submit(makeMany(20_000), GREEDY);
  expect(greedy.filter(({ taken }) => taken)).toHaveLength(10_000);
  expect(codesOf(greedy).at(-1)).toBe('MEMPOOL_FULL');
  const modest = await submit(makeMany(6000), MODEST);
  expect(modest.filter(({ taken }) => taken)).toHaveLength(5000);
});

test('a client with few proposals is not refused because another one has many that wait', async () => {
  const { clock, admission, submit, makeMany } = await setUp({ maxProposalsPerSec: 1_000_000 });
  const waiting = (await submit(makeMany(2000), GREEDY)).flatMap((result) => (result.taken ? [result] : []));
  clock.advance(2000);
  admission.settle(waiting.splice(0, 200));
  // 100 a second: the 1800 that are left take 18 seconds.
  expect(codesOf(await submit(makeMany(1), GREEDY))).toEqual(['NODE_BUSY']);
  expect(codesOf(await submit(makeMany(1), MODEST))).toEqual(['taken']);
});

function records(kind: string, count: number, expiryMs: number, changes = {}): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => {
    return encodeProposal({
      ...recordProposal(kernels, { kind, data: { i } }, new Uint8Array(16), expiryMs),
      ...changes,
    });
  });
}

test('a burst of records waits until the first decisions show that it can be decided in time', async () => {
  const { clock, admission, submit } = await setUp({ store: NO_DISK, check: () => null });
  const burst = records('loan', 500, clock.now() + 25_000);
  const results = submit(burst);
  expect(admission.pending).toBe(16);
  clock.advance(50);
  for (const bytes of burst.slice(0, 16)) admission.decided(identifyProposal(kernels, bytes).id);
  expect(new Set(codesOf(await results))).toEqual(new Set(['taken']));
});

test.each([
  ['a patient client', true, 25_000, 'taken'],
  ['another client', undefined, 25_000, 'NODE_BUSY'],
  ['a patient client, if they expire soon', true, 20_000, 'NODE_BUSY'],
])(
  'after a start, records wait for more than three seconds only for patience: %s',
  async (_, isPatient, lifetimeMs, code) => {
    const { clock, admission, submit } = await setUp({ store: NO_DISK, check: () => null });
    const burst = records('loan', 1150, clock.now() + lifetimeMs);
    const results = submit(burst, { ...LOCAL_CLIENT, isPatient });
    for (let decided = 0; admission.pending > 0; await new Promise(setImmediate)) {
      clock.advance(100);
      for (const bytes of burst.slice(decided, decided + 12)) admission.decided(identifyProposal(kernels, bytes).id);
      decided += 12;
    }
    expect(codesOf(await results).find((each) => each !== 'taken') ?? 'taken').toBe(code);
  },
);

test('an overloaded kind is refused, but not a repeated record, another kind, an upgrade or learning', async () => {
  const { admission, clock, submit } = await setUp({ store: NO_DISK, check: () => null });
  const expiryMs = clock.now() + 25_000;
  const slow = records('slow', 20, expiryMs);
  const first = submit(slow);
  clock.advance(BURST_WAIT_MS);
  expect(codesOf(await first).slice(15)).toEqual(['taken', ...new Array(4).fill('NODE_BUSY')]);
  const control = [UPGRADE_KIND, GRADIENT_KIND].flatMap((kind) => records('slow', 50, expiryMs, { kind }));
  const [refused, ...others] = codesOf(
    await submit([slow[19]!, slow[0]!, ...records('fast', 1, expiryMs), ...control]),
  );
  expect([refused, new Set(others)]).toEqual(['NODE_BUSY', new Set(['taken'])]);
  const check = admission.overloadCheck(LOCAL_CLIENT, 25_000);
  const early = [check('slow', () => true), check('slow', () => false), check('fast', () => true)];
  expect(early.map((refusal) => refusal?.code)).toEqual(['NODE_BUSY', undefined, undefined]);
});

test('a node without a quorum takes records, because their pace says nothing about load', async () => {
  const { clock, submit } = await setUp({ store: NO_DISK, hasQuorum: () => false });
  expect(new Set(codesOf(await submit(records('loan', 50, clock.now() + 25_000))))).toEqual(new Set(['taken']));
});

test('an opaque payload is taken without a check of each proposal', async () => {
  const check = vi.fn(() => null);
  const { submit, makeMany } = await setUp({ check, areOpaque: ({ count }) => count > 1 });
  expect(codesOf(await submit(makeMany(2)))).toEqual(['taken', 'taken']);
  expect(check).toHaveBeenCalledTimes(0);
  await submit(makeMany(1));
  expect(check).toHaveBeenCalledTimes(1);
});

const recordOf = (length: number, expiryMs: number, kind = 'block') =>
  recordProposal(kernels, { kind, data: { a: 'x'.repeat(length) } }, new Uint8Array(16), expiryMs);

test('a proposal that would make a block invalid is refused', async () => {
  const { submit, clock } = await setUp({ maxRecordBytes: () => 20_000 });
  const fitting = recordOf(20_000 - '{"data":{"a":""},"kind":"block"}'.length, clock.now() + 10_000);
  const proposals = [
    fitting,
    { ...fitting, body: new Uint8Array(20_017) },
    { ...fitting, kind: 1, body: new Uint8Array(8193) },
  ];
  const results = await submit(proposals.map((each) => encodeProposal(each)));
  expect(results.map(({ code }) => code)).toEqual([undefined, 'RECORD_BIG', 'PROPOSAL_BIG']);
});

test('large records leave a part of their client’s share to small ones', async () => {
  const { submit, clock } = await setUp({ store: NO_DISK, maxRecordBytes: () => 1_000_000, hasQuorum: () => false });
  const send = (count, length) =>
    submit(Array.from({ length: count }, (_, i) => encodeProposal(recordOf(length + i, clock.now() + 10_000))));
  expect((await send(36, 990_000)).at(-1).code).toBe('MEMPOOL_FULL');
  expect((await send(200, 7000)).filter(({ taken }) => !taken)).toEqual([]);
});
