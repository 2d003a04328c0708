import { expect, test, vi } from 'vitest';
import { sharedSpecsOf } from '../../src/agent/untrained-model.ts';
import { learnOffline } from '../../src/backtest/learning/offline.ts';
import { encodeRecord } from '../../src/client.ts';
import { Agent, createGenesis, NeuralModel, OnnxModel, SimpleModel, validatorEntry } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { SharedScorer } from '../../src/member/learning/shared-scorer.ts';
import { seeded } from '../support/random.ts';

const random = seeded(1);
const share = () => random.below(1_000_000) / 1_000_000;
const untrained = (options) => SimpleModel.untrained({ kind: 'block', ...options });

/** `valueAt` maps 0 … 1 to a value. Values above the middle are bad, and those in the outer thirds are clear. */
test.for([
  ['even amounts', { input: ['log1p(x)', 'count'] }, (at) => Math.round(10_000 * at)],
  ['amounts of all sizes', { input: ['x', 'count'] }, (at) => 10 ** (6 * at)],
  ['scores below 1', { input: ['x'] }, (at) => at],
  ['balances below 0', { input: ['x'] }, (at) => 1000 - 2000 * at],
  ['years with a range', { input: ['x'], ranges: { x: [1990, 2030] } }, (at) => Math.round(1990 + 40 * at)],
  [
    'texts',
    { input: 'text-ngrams/1', parameters: { field: 'x' } },
    (at) => `${at > 0.5 ? 'prize' : 'shop'} ${at.toFixed(2)}`,
  ],
])('four members with 200 records each learn %s in 30 rounds', async ([, options, valueAt]) => {
  const { spec } = untrained(options);
  const itemAt = (at) => ({
    kind: 'block',
    data: { x: valueAt(at), count: random.below(20) },
    text: '',
    reject: at > 0.5,
  });
  const members = [0, 1, 2, 3].map(() => Array.from({ length: 200 }, () => itemAt(share())));
  const kernels = loadKernels();
  const { head } = await learnOffline(
    kernels,
    { spec, members, liars: 0, rounds: 30 },
    { rule: 'robust', random: share },
  );
  const clear = Array.from({ length: 200 }, (_, i) => itemAt((share() + 2 * (i % 2)) / 3));
  const p = await new SharedScorer(kernels, spec).score(head.state.weights, clear);
  expect(clear.filter(({ reject }, i) => (reject ? p[i] > 0.7 : p[i] < 0.3)).length).toBeGreaterThanOrEqual(190);
});

const isOneOfTwo = ({ a, b }) => a > 50 !== b > 50;
const RANGES = { a: [0, 100], b: [0, 100] };

test.for([
  ['with ranges', { input: ['a', 'b'], ranges: RANGES, layers: [16, 16] }],
  ['without ranges', { input: ['a', 'b'] }],
  ['from a number and a comparison', { input: ['a', "equal(side, 'high')"] }],
  ['with privacy', { input: ['a', 'b'], ranges: RANGES }, { epsilon: 8 }],
])('hidden layers learn "exactly one of two" %s', async ([, options, privacy]) => {
  const { spec } = NeuralModel.untrained({ kind: 'pair', ...options });
  const item = () => {
    const a = 42 * share() + 58 * random.below(2);
    const b = 42 * share() + 58 * random.below(2);
    return { kind: 'pair', data: { a, b, side: b > 50 ? 'high' : 'low' }, text: '', reject: isOneOfTwo({ a, b }) };
  };
  const members = [0, 1, 2, 3].map(() => Array.from({ length: privacy ? 1000 : 200 }, item));
  const task = { spec, members, liars: 0, rounds: 100, privacy };
  const { inForce } = await learnOffline(loadKernels(), task, { rule: 'robust', random: share });
  const clear = Array.from({ length: 100 }, item);
  const p = await new SharedScorer(loadKernels(), spec).score(inForce.state.weights, clear);
  expect(clear.filter(({ reject }, i) => (reject ? p[i] > 0.7 : p[i] < 0.3)).length).toBeGreaterThanOrEqual(95);
});

test('defaults shrink until the weights fit, and the warning for given layers says what would fit', () => {
  const specWith = (options) => sharedSpecsOf([NeuralModel.untrained({ kind: 'block', ...options })])[0];
  const input = [...'abcdefgh'];
  expect(specWith({ input }).hidden).toEqual([15]);
  expect(specWith({ input: 'text-ngrams/1', parameters: { field: 'x' } }).features.size).toBe(254);
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  expect(specWith({ input, layers: [16] }).hidden).toBeUndefined();
  expect(warn.mock.lastCall[0]).toMatch(/31 numeric inputs with ranges, or 7 without.*layers: \[15\]/);
  expect(specWith({ input: input.slice(1), layers: [16] }).hidden).toEqual([16]);
});

test('createGenesis puts shared models beside the other modules', () => {
  const details = { chainName: 'blocks', validators: [validatorEntry(random.bytes(32), { name: 'a' })] };
  const sharedModels = [untrained({ input: ['total'] })];
  const { application } = createGenesis({ ...details, sharedModels });
  expect(application.state).toMatchObject({ records: {}, learning: { models: [{ name: 'block', kind: 'block' }] } });
  expect(() => createGenesis({ ...details, application, sharedModels })).toThrow('leave out one');
  expect(() => createGenesis({ ...details, sharedModels: sharedModels[0] })).toThrow('is a list');
});

test.for([
  [() => new SimpleModel('name'), 'MODEL_INVALID', 'SimpleModel.untrained('],
  [() => new NeuralModel('name', [4, 8, 1]), 'MODEL_INVALID', 'NeuralModel.untrained('],
  [() => new OnnxModel('model.onnx'), 'MODEL_INVALID', 'OnnxModel.open('],
  [() => new Agent('alice', untrained({ input: ['total'] })), 'AGENT_ARGUMENTS', 'agent.addModel('],
  [() => new Agent({ model: {} }), 'AGENT_ARGUMENTS', 'agent.addModel('],
  [() => encodeRecord({ total: 1 }), 'RECORD_KIND', '"data": {'],
  [() => encodeRecord({ kind: 'block', total: 1 }), 'RECORD_VALUE', '"data": {'],
  [() => new Agent().addTrainingData({ input: { total: 1 }, feedback: 1 }), 'RECORD_KIND', 'input: { kind'],
  [() => SimpleModel.untrained('name'), 'MODEL_CARD', 'SimpleModel.untrained('],
  [() => untrained({ kind: 'sensorReading', input: ['a'] }), 'MODEL_CARD', 'a-z 0-9'],
  [() => untrained({ input: ['a'], range: {} }), 'MODEL_CARD', 'no option "range"'],
  [() => untrained({ input: ['ratio(a, b)'] }), 'MODEL_FEATURE', 'into the record'],
  [() => untrained({ input: ['default(a, 0)'] }), 'MODEL_FEATURE', 'into the record'],
  [() => untrained({ input: ['a'], ranges: { b: [0, 1] } }), 'MODEL_FEATURE', 'ranges gives'],
  [() => NeuralModel.untrained({ kind: 'block', input: ['a'], layers: [] }), 'MODEL_LAYERS', '[16]'],
])('the slip %s gets the code %s, and shows the right call', ([slip, code, advice]) => {
  expect(slip).toThrow(expect.objectContaining({ code, message: expect.stringContaining(advice) }));
});
