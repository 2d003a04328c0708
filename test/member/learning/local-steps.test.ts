import { expect, test } from 'vitest';
import { NeuralModel } from '../../../src/agent/neural-model.ts';
import { generator } from '../../../src/agent/training/random.ts';
import { GRADIENT_KIND } from '../../../src/app/learning/learning-format.ts';
import { firstWeights, parseSpecs } from '../../../src/app/learning/model-spec.ts';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { offlineMember } from '../../../src/backtest/learning/offline.ts';
import { LocalSteps } from '../../../src/member/learning/local-steps.ts';
import { kernels, SPEC, started } from './member.ts';

const DEEP = { ...SPEC, hidden: [4, 2], steps: 4, ratePerMille: 2000 };
const ITEMS = Array.from({ length: 200 }, (_, i) => ({
  kind: 'transaction',
  data: { origin: `${i % 2 ? 'shop' : 'bad'}-${i}` },
  reject: i % 2 === 0,
}));

function proposalOf(member, head) {
  while (member.needsStep(head)) member.step(head);
  return member.next(head.weights);
}

test('an entry has 1 to 16 steps, and only with hidden layers', () => {
  for (const steps of [1, 16]) expect(parseSpecs({ models: [{ ...DEEP, steps }] })[0].steps).toBe(steps);
  for (const spec of [...[0, 17, 1.5, '4', null].map((steps) => ({ ...DEEP, steps })), { ...SPEC, steps: 4 }])
    expect(() => parseSpecs({ models: [spec] })).toThrow('.steps must be');
});

test('an untrained neural model has no steps, because its rows have another scale', () => {
  expect(NeuralModel.untrained({ kind: 'pair', input: ['a'], layers: [16, 8] }).spec).not.toHaveProperty('steps');
});

test.for([
  [0, 1],
  [75, 0.25],
  [199, 0.01],
  [200, 1],
])('in round %i, a step has the size %d, and its penalty stops the weights of inputs at zero', ([round, size]) => {
  const spec = {
    ...DEEP,
    features: { type: 'bins', fields: [{ name: 'x', edges: [0, 1, 2, 3] }] },
    hidden: [1],
    steps: 1,
  };
  const head = { round, weights: Float32Array.of(1, -1, 0.0001, 1, -2, 0) };
  const steps = new LocalSteps(
    spec,
    head,
    Array.from({ length: 10 }, (_, i) => ({ reject: i < 2 })),
  );
  steps.take(Float32Array.of(0.5, 0, 0, 0, 0, -0.5));
  const shrink = (size * 2.2 * 0.4) / 10;
  const wanted = [1 - size / 2 - shrink, -1 + shrink, 0, 1 - shrink, -2 + 2 * shrink, size / 2];
  expect([...steps.weights]).toEqual(wanted.map((weight) => expect.closeTo(weight, 6)));
  expect(steps.weights[2]).toBe(0);
  expect([...steps.sum()]).toEqual(wanted.map((weight, i) => expect.closeTo((head.weights[i] - weight) / 2, 6)));
  expect(steps.isDone).toBe(true);
});

test('a member keeps no momentum from one round to the next', () => {
  const head = { round: 1, weights: firstWeights(DEEP) };
  let random = generator(1);
  const experienced = offlineMember(kernels, { spec: DEEP }, ITEMS, () => random());
  proposalOf(experienced, { ...head, round: 0 });
  random = generator(2);
  const fresh = offlineMember(kernels, { spec: DEEP }, ITEMS, generator(2));
  expect(proposalOf(experienced, head)).toEqual(proposalOf(fresh, head));
});

test('a member with privacy sends the same noisy gradient with and without steps', () => {
  const head = { round: 0, weights: firstWeights(DEEP) };
  const [withSteps, without] = [DEEP, { ...DEEP, steps: undefined }].map((spec) =>
    proposalOf(offlineMember(kernels, { spec, privacy: { epsilon: 8 } }, ITEMS, generator(1)), head),
  );
  expect(withSteps).toEqual(without);
});

test('steps from the largest weights give a gradient that the others take', () => {
  const spec = { ...DEEP, hidden: [32, 32], steps: 16, ratePerMille: 1 };
  const head = { round: 0, weights: firstWeights(spec).fill(1024) };
  const code = proposalOf(offlineMember(kernels, { spec }, ITEMS, generator(1)), head);
  expect(new SharedModel(kernels, spec).isGradient(code)).toBe(true);
});

test('a node takes one step in each turn of its event loop, none in a commit, and all before its gradient is due', async () => {
  let batches = 0;
  const createNetwork = (options) => {
    const network = kernels.createNetwork(options);
    const gradient = network.gradient.bind(network);
    network.gradient = (...given) => {
      batches++;
      return gradient(...given);
    };
    return network;
  };
  const counting = Object.assign(Object.create(kernels), { createNetwork });
  const { clock, model, learner, said, endRound } = started({}, 2000, undefined, 20, { spec: DEEP, kernels: counting });
  clock.fireEarly();
  expect(batches).toBe(1);
  // The round ends without this member, which then begins anew.
  endRound();
  for (let step = 1; step <= DEEP.steps; step++) {
    learner.wake();
    expect(batches).toBe(step);
    clock.fireEarly();
    expect(batches).toBe(1 + step);
  }
  clock.advance(199);
  expect(await said()).toEqual([]);
  clock.advance(1);
  const first = await said();
  expect(first).toMatchObject([{ kind: GRADIENT_KIND, state: model.head.hash }]);
  clock.advance(250);
  expect(await said()).toEqual(first);
  expect(batches).toBe(1 + DEEP.steps);
});
