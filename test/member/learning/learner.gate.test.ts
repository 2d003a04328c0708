import { expect, test } from 'vitest';
import { kernelsFor } from '../../../src/app/learning/evidence.ts';
import { ADOPTION_KIND, GRADIENT_KIND, learningProposal } from '../../../src/app/learning/learning-format.ts';
import { ADOPTION_ROUNDS, SharedModel } from '../../../src/app/learning/shared-model.ts';
import { Accounts } from '../../../src/member/learning/privacy/accounts.ts';
import { decodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { SIGNATURE_BYTES } from '../../../src/protocol/constants.ts';
import { CrashingStore, gradientsIn, kernels, SPEC, started } from './member.ts';

const REJECT = 1;

test('a member with labels begins to learn in an idle network, and repeats its gradient while the round does not end', async () => {
  const { clock, model, learner, said, endRound } = started();
  endRound();
  clock.advance(199);
  expect(await said()).toEqual([]);
  clock.advance(1);
  const first = await said();
  expect(first).toMatchObject([{ kind: GRADIENT_KIND, author: 0, state: model.head.hash }]);
  learner.wake();
  clock.advance(249);
  expect(await said()).toEqual([]);
  clock.advance(1);
  expect(await said()).toEqual(first);
  clock.advance(499);
  expect(await said()).toEqual([]);
  clock.advance(1);
  expect(await said()).toEqual(first);
  learner.stop();
  clock.advance(100_000);
  expect(await said()).toEqual([]);
});

test('a member that is told to stop after a round sends no gradient at its model', async () => {
  const { clock, learner, said, endRound } = started({ lastRound: 1 });
  endRound();
  learner.wake();
  clock.advance(100_000);
  expect(await said()).toEqual([]);
});

test('a member that lies sends ten times the opposite', async () => {
  const { aggregator } = kernelsFor(kernels, SPEC, 1);
  const [told, lied] = await Promise.all(
    [false, true].map(async (lies) => {
      const { clock, said } = started({ lies });
      clock.advance(200);
      const [body] = await said();
      return aggregator.decode((body as { readonly code: Uint8Array }).code);
    }),
  );
  const product = told!.reduce((sum, value, i) => sum + value * lied![i]!, 0);
  const square = (vector: Float32Array): number => vector.reduce((sum, value) => sum + value * value, 0);
  expect(product / Math.sqrt(square(told!) * square(lied!))).toBeLessThan(-0.5);
  expect(square(lied!)).toBeGreaterThan(9 * square(told!));
});

test('a member votes against the adoption of a state that it does not know, as silence would bring it into force', async () => {
  const { clock, model, learner, said } = started();
  for (let round = 0; round < ADOPTION_ROUNDS; round++) {
    learner.wake();
    clock.advance(200);
    model.takeGradient(0, model.head.hash, (await said()).at(-1).code);
    model.endRound(clock.now(), 0);
  }
  const ruleOn = (state: Uint8Array) => {
    const proposal = learningProposal({ kind: ADOPTION_KIND, model: 0, state }, 1, clock.now());
    return learner.ruleOn({ proposal: { ...proposal, signature: new Uint8Array(SIGNATURE_BYTES) } });
  };
  expect(ruleOn(new Uint8Array(32))).toBe(REJECT);
  expect(ruleOn(model.candidate!.hash)).not.toBe(REJECT);
  // It proposes the adoption itself, once everybody knows the state.
  learner.wake();
  expect((await said()).map(({ kind }) => kind)).not.toContain(ADOPTION_KIND);
  clock.advance(1_000);
  const adoption = { kind: ADOPTION_KIND, author: 0, state: model.candidate!.hash };
  expect(await said()).toContainEqual(expect.objectContaining(adoption));
  learner.wake();
  expect((await said()).map(({ kind }) => kind)).not.toContain(ADOPTION_KIND);
  clock.advance(10_000);
  learner.wake();
  expect(await said()).toContainEqual(expect.objectContaining(adoption));
});

test('a member stops when it has learned its labels, and a new one wakes it although nothing else happens', async () => {
  const { clock, model, learner, said, endRound, report } = started();
  const spoke = async () => (await said()).some(({ kind }) => kind === GRADIENT_KIND);
  const learnedRounds = async (): Promise<number> => {
    for (let rounds = 0; rounds < 1000; rounds++) {
      clock.advance(200);
      if (!(await spoke())) return rounds;
      endRound();
      learner.wake();
    }
    return Number.POSITIVE_INFINITY;
  };
  expect(await learnedRounds()).toBe(3 * ADOPTION_ROUNDS);
  clock.advance(3_600_000);
  expect(await spoke()).toBe(false);
  report('new.example', true);
  clock.advance(1);
  expect(await spoke()).toBe(true);
  endRound();
  learner.wake();
  expect(await learnedRounds()).toBe(3 * ADOPTION_ROUNDS - 1);
  // Another opinion on the same proposal is new, the same opinion is not.
  report('new.example', true);
  clock.advance(200);
  expect(await spoke()).toBe(false);
  report('new.example', false);
  clock.advance(200);
  expect(await spoke()).toBe(true);
  expect(model.head.state.round).toBe(6 * ADOPTION_ROUNDS);
});

test('a member without new labels joins the round of another one, and does not repeat itself for ever', async () => {
  const { clock, model, learner, said, endRound } = started();
  for (let round = 0; round < 3 * ADOPTION_ROUNDS; round++) {
    clock.advance(200);
    endRound();
  }
  learner.wake();
  await said();
  clock.advance(200);
  expect(await said()).toEqual([]);
  const { aggregator } = kernelsFor(kernels, SPEC, 1);
  const code = aggregator.encode(new Float32Array(model.head.state.weights.length).fill(0.01));
  model.takeGradient(1, model.head.hash, code);
  learner.wake();
  clock.advance(1);
  const gradients = (await said()).filter(({ kind }) => kind === GRADIENT_KIND);
  expect(gradients).toMatchObject([{ author: 0, state: model.head.hash }]);
  model.takeGradient(0, model.head.hash, code);
  for (let second = 0; second < 120; second++) clock.advance(1_000);
  expect((await said()).filter(({ kind }) => kind === GRADIENT_KIND).length).toBeLessThan(10);
  for (let second = 0; second < 3_600; second++) clock.advance(1_000);
  expect((await said()).filter(({ kind }) => kind === GRADIENT_KIND)).toEqual([]);
});

test.each([
  [2000, 10_000],
  [20_000, 25_000],
  [40_000, 30_000],
])('with a voting window of %i ms, a learning proposal lasts %i ms', async (openMs, lastsMs) => {
  const { clock, learner, sent } = started({}, openMs);
  const nowMs = clock.now();
  clock.advance(200);
  learner.wake();
  await new Promise(setImmediate);
  expect(decodeProposal(sent[0]!).expiryMs).toBe(nowMs + lastsMs);
});

test('the adoption of a rejected state is proposed again, each time after a longer pause', async () => {
  const { clock, learner, said, endRound } = started();
  for (let round = 0; round < ADOPTION_ROUNDS; round++) {
    clock.advance(200);
    endRound();
  }
  learner.wake();
  await said();
  const adoptions: number[] = [];
  for (let second = 1; second <= 200; second++) {
    clock.advance(1_000);
    if ((await said()).some(({ kind }) => kind === ADOPTION_KIND)) adoptions.push(second);
  }
  expect(adoptions).toEqual([1, 11, 31, 71, 151]);
});

const origins = (count, name = 'shop') =>
  Array.from({ length: count }, (_, i) => ({
    kind: 'transaction',
    data: { origin: `${name}-${i}` },
    reject: i % 2 === 0,
  }));

test.each([
  [150, []],
  [30, ['PRIVACY_PAUSED']],
])('a few stored labels give no warning before a table of %i rows is read', async (rows, codes) => {
  let isReading = true;
  const member = started({ privacy: { epsilon: 8 } }, 2000, new CrashingStore(), 20, { awaitsTable: () => isReading });
  member.clock.advance(1000);
  expect(member.logged).toEqual([]);
  for (const item of origins(rows)) member.learner.teach(item);
  isReading = false;
  member.clock.advance(1000);
  expect(member.logged).toEqual(codes);
});

test('a privacy budget lasts 200 gradients, in spite of a crash, another order and other labels; new records have their own', async () => {
  const store = new CrashingStore();
  const restarted = (items) => {
    store.crash();
    const member = started({ privacy: { epsilon: 8 }, lastRound: 1000 }, 2000, store);
    for (const item of items) member.learner.teach(item);
    return member;
  };
  expect(await gradientsIn(120, restarted(origins(150)))).toBe(120);
  const member = restarted(
    origins(150)
      .reverse()
      .map((item) => ({ ...item, reject: !item.reject })),
  );
  expect(await gradientsIn(120, member)).toBe(80);
  expect(member.logged).toEqual(['PRIVACY_PAUSED']);
  expect(await gradientsIn(5, restarted(origins(150)))).toBe(0);
  expect(await gradientsIn(5, restarted([...origins(150), ...origins(30, 'new')]))).toBe(0);
  expect(await gradientsIn(5, restarted([...origins(150), ...origins(150, 'new')]))).toBe(5);
});

test('a member is told if its store is new or an old copy, and not after a restart or a pause', async () => {
  const store = new CrashingStore();
  const first = started({ privacy: { epsilon: 8 } }, 2000, store);
  const { model, clock } = first;
  const learn = async ({ learner, said, clock: own, models }, rounds) => {
    models[0] = model;
    for (const item of origins(150)) learner.teach(item);
    own.advance(clock.now() - own.now());
    for (let round = 0; round < rounds; round++) {
      learner.wake();
      for (const each of new Set([own, clock])) each.advance(200);
      model.takeGradient(0, model.head.hash, (await said()).at(-1).code);
      model.endRound(clock.now(), 0);
    }
    learner.stop();
  };
  const logOf = async (kept) => {
    const member = started({ privacy: { epsilon: 8 } }, 2000, kept);
    await learn(member, 2);
    return member.logged;
  };
  await learn(first, 12);
  const copy = store.copy();
  expect([first.logged, await logOf(store)]).toEqual([[], []]);
  expect(await logOf(copy)).toEqual(['PRIVACY_BUDGET_UNKNOWN']);
  clock.advance(200);
  first.endRound();
  expect(await logOf(store)).toEqual([]);
  clock.advance(200);
  first.endRound();
  expect(await logOf(new CrashingStore())).toEqual(['PRIVACY_BUDGET_UNKNOWN']);
});

test('a member judges a state again when it gets labels', async () => {
  const { clock, model, learner, said } = started();
  for (let round = 0; round < ADOPTION_ROUNDS; round++) {
    learner.wake();
    clock.advance(200);
    model.takeGradient(0, model.head.hash, (await said()).at(-1).code);
    model.endRound(clock.now(), 0);
  }
  expect(learner.judge(model, model.candidate)).toBe(true);
  for (let i = 0; i < 100; i++) learner.teach({ kind: 'transaction', data: { origin: 'bad.example' }, reject: false });
  expect(learner.judge(model, model.candidate)).toBe(false);
});

test('no gradient leaves, and none is repeated, before its budget is on the disk', async () => {
  const store = new CrashingStore();
  const { clock, learner, said } = started({ privacy: { epsilon: 8 } }, 2000, store);
  for (const item of origins(150)) learner.teach(item);
  store.isFull = true;
  for (let second = 0; second < 5; second++) clock.advance(1000);
  expect(await said()).toEqual([]);
  store.isFull = false;
  clock.advance(10_000);
  expect(await said()).not.toEqual([]);
  store.crash();
  expect(new Accounts(store, 'origins').head?.gradients).toBe(1);
});

test('the labels stay when a snapshot from peers replaces the models', async () => {
  const { learner, models, said } = started();
  models[0] = new SharedModel(kernels, { ...SPEC });
  learner.wake();
  expect(await said()).toHaveLength(1);
});
