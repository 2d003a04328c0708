import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseCard } from '../../src/agent/onnx/card.ts';
import { loadOnnx } from '../../src/agent/onnx/load.ts';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { ModelChild } from '../../src/agent/processes/child.ts';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { outsideFile } from '../support/outside-files.ts';
import {
  autoencoder,
  boostedStump,
  CARD,
  encodedCountry,
  isolationForest,
  kerasSoftmax,
  namedColumns,
  nanForZero,
  sklearnLogistic,
  torchMlp,
  transaction,
  write,
} from './fixtures.ts';

const DEADLINE_MS = 30_000;
const sigmoid = (x: number): number => 1 / (1 + Math.exp(-x));
const code = (expected: string): unknown => expect.objectContaining({ code: expected });
/** Rows of the two features: (0, 1), (1, 1), (1, 0). */
const ITEMS = [transaction(), transaction({ to: 'aa' }), transaction({ to: 'aa', origin: '' })];

let pool: ModelPool;
beforeAll(async () => {
  pool = await ModelPool.start();
});
afterAll(() => pool.close());

async function score(bytes: Uint8Array, card?: unknown): Promise<number[]> {
  const model = await OnnxModel.open(write(bytes, card), { pool });
  return [...((await model.score(ITEMS, DEADLINE_MS)) ?? [])];
}

function expectClose(given: readonly number[], wanted: readonly number[]): void {
  expect(given).toHaveLength(wanted.length);
  for (const [i, value] of given.entries()) expect(value).toBeCloseTo(wanted[i]!, 5);
}

describe('forms that exporters write', () => {
  const logistic = [sigmoid(-2.5), sigmoid(-0.5), sigmoid(2.5)];

  test('scikit-learn, with and without ZipMap', async () => {
    expectClose(await score(sklearnLogistic({ zipMap: true }), CARD), logistic);
    expectClose(await score(sklearnLogistic({ zipMap: false }), CARD), logistic);
  });

  test('LightGBM and XGBoost trees', async () => {
    expectClose(await score(boostedStump(), CARD), [0.2, 0.9, 0.9]);
  });

  test('trees whose raw margins are read through the sigmoid, whatever the signs of the leaves', async () => {
    const margins = [sigmoid(-2), sigmoid(1.5), sigmoid(1.5)];
    const stump = (changes: Parameters<typeof boostedStump>[0]) => score(boostedStump(changes), CARD);
    expectClose(await stump({ leaves: [-2, 1.5] }), margins);
    expectClose(await stump({ leaves: [-2, 1.5], transform: 'LOGISTIC' }), margins);
    expectClose(await stump({ leaves: [0.2, 3] }), [sigmoid(0.2), sigmoid(3), sigmoid(3)]);
    expectClose(await stump({ leaves: [0.2, 3], transform: 'LOGISTIC' }), [sigmoid(0.2), sigmoid(3), sigmoid(3)]);
  });

  test('the names of the classes tell which one rejects', async () => {
    const stump = (labels: readonly [string, string], leaves: readonly [number, number]) =>
      score(boostedStump({ labels, leaves }), CARD);
    expectClose(await stump(['ok', 'fraud'], [0.2, 0.9]), [0.2, 0.9, 0.9]);
    expectClose(await stump(['fraud', 'ok'], [0.2, 0.9]), [0.8, 0.1, 0.1]);
    expectClose(await stump(['approve', 'other'], [0.2, 0.9]), [0.2, 0.9, 0.9]);
    expectClose(await stump(['fraud', 'ok'], [-2, 1]), [sigmoid(2), sigmoid(-1), sigmoid(-1)]);
    expectClose(await stump(['fraud', 'ok'], [0.2, 3]), [sigmoid(-0.2), sigmoid(-3), sigmoid(-3)]);
  });

  test('torch, ending in a probability or in a logit that the card calls a score', async () => {
    const p = [sigmoid(-1), sigmoid(1), sigmoid(2)];
    expectClose(await score(torchMlp('Sigmoid'), CARD), p);
    expectClose(await score(torchMlp('Identity'), { ...CARD, output: { scale: 'score' } }), p);
  });

  test('a batch fixed to one row is run row by row', async () => {
    expectClose(await score(torchMlp('Sigmoid', { batch: 1 }), CARD), [sigmoid(-1), sigmoid(1), sigmoid(2)]);
  });

  test('keras, two classes', async () => {
    expectClose(await score(kerasSoftmax(), { ...CARD, output: { rejectClasses: [1] } }), [
      sigmoid(-2),
      sigmoid(2),
      sigmoid(2),
    ]);
  });

  test('the class that rejects may be named by the card, by column or by label', async () => {
    const [, p1] = logistic;
    expectClose(
      (await score(sklearnLogistic({ zipMap: false }), { ...CARD, output: { rejectClasses: [0] } })).slice(1, 2),
      [1 - p1!],
    );
    expectClose(
      (await score(sklearnLogistic({ zipMap: false }), { ...CARD, output: { rejectClasses: ['0'] } })).slice(1, 2),
      [1 - p1!],
    );
  });

  test('an input for each column, by the order of the card, or without a card by their names', async () => {
    expectClose(await score(namedColumns(['a', 'b']), CARD), [sigmoid(-1), sigmoid(1), sigmoid(2)]);
    const model = await OnnxModel.open(write(namedColumns(['applicant.risk', 'secured'])), { pool });
    expect(model.kind).toBe('*');
    const loan = recordData({ kind: 'loan', data: { secured: true, applicant: { risk: 2 } } });
    expectClose([...((await model.score([loan], DEADLINE_MS)) ?? [])], [sigmoid(3)]);
  });

  test('an encoder of texts; a text that it was not trained on costs the opinion on no other record', async () => {
    const items = ['XX', 'FR', 'DE'].map((country) => recordData({ kind: 'order', data: { country } }));
    const scores = async (unknown: 'ignore' | 'error'): Promise<number[]> => {
      const model = await OnnxModel.open(write(encodedCountry(unknown)), { pool });
      return [...(await model.score(items, DEADLINE_MS))!];
    };
    expectClose(await scores('ignore'), [sigmoid(4), 0.5, sigmoid(-4)]);
    const [first, unknown, last] = await scores('error');
    expectClose([first!, last!], [sigmoid(4), sigmoid(-4)]);
    expect(unknown).toBeNaN();
  });

  test('an isolation forest, calibrated: a low score is odd', async () => {
    const card = { ...CARD, calibration: { method: 'platt', a: -4, b: 0 } };
    expectClose(await score(isolationForest(), card), [sigmoid(-2), sigmoid(2), sigmoid(2)]);
  });

  test('an autoencoder, calibrated: what it cannot rebuild is odd', async () => {
    const input = ['equal(from, to)', 'present(origin)', 'default(risk, 0)'];
    const card = { kind: 'transaction', input, calibration: { method: 'isotonic', x: [0, 0.25], y: [0, 1] } };
    expectClose(await score(autoencoder(), card), [1 / 3, 2 / 3, 1 / 3]);
  });
});

describe('what is refused on opening', () => {
  const open = (bytes: Uint8Array, card?: unknown): Promise<unknown> =>
    OnnxModel.open(write(bytes, card), { pool }).catch((error: unknown) => error);

  test('no card, and nothing tells what is judged', async () => {
    expect(await open(torchMlp('Sigmoid'))).toEqual(code('MODEL_NO_CARD'));
  });

  test('features that do not exist, or not as many as the model takes', async () => {
    expect(await open(torchMlp('Sigmoid'), { ...CARD, input: ['amount', 'phase_of_moon(time)'] })).toEqual(
      code('MODEL_FEATURE'),
    );
    expect(await open(torchMlp('Sigmoid'), { ...CARD, input: ['present(origin)'] })).toEqual(code('MODEL_INPUT'));
    expect(await open(torchMlp('Sigmoid'), { ...CARD, input: 'tea-leaves/1' })).toEqual(code('MODEL_INPUT'));
  });

  test('an output that could mean anything', async () => {
    expect(await open(torchMlp('Identity'), CARD)).toEqual(code('MODEL_OUTPUT'));
    expect(await open(torchMlp('Sigmoid'), { ...CARD, output: { tensor: 'elsewhere' } })).toEqual(code('MODEL_OUTPUT'));
    expect(await open(torchMlp('Sigmoid'), { ...CARD, output: { rejectClasses: [3] } })).toEqual(code('MODEL_OUTPUT'));
  });

  test('classes of which nobody knows what they mean', async () => {
    expect(await open(kerasSoftmax(), CARD)).toEqual(code('MODEL_OUTPUT'));
    expect(await open(boostedStump({ labels: ['DE', 'FR'] }), CARD)).toEqual(code('MODEL_OUTPUT'));
  });

  test('scores without a calibration', async () => {
    expect(await open(isolationForest(), CARD)).toEqual(code('MODEL_NEEDS_CALIBRATION'));
    expect(await open(autoencoder(), { ...CARD, input: [...CARD.input, 'default(risk, 0)'] })).toEqual(
      code('MODEL_NEEDS_CALIBRATION'),
    );
  });

  const graph = (
    nodes: Parameters<typeof writeModel>[0]['nodes'],
    constants: Parameters<typeof writeModel>[0]['constants'] = [],
  ): Uint8Array =>
    writeModel({
      inputs: [valueInfo('x', 'float32', ['N', 2])],
      outputs: [valueInfo('probability', 'float32', ['N', 1])],
      nodes,
      constants,
    });
  const ONE = tensor('one', BigInt64Array.of(1n), [1]);
  const ZERO = tensor('zero', BigInt64Array.of(0n), [1]);

  test('a graph that the runtime does not take', async () => {
    expect(await open(graph([node('Sigmoid', ['nowhere'], ['probability'])]), CARD)).toEqual(code('MODEL_LOAD'));
  });

  test('an output of another shape than declared', async () => {
    const oneForAll = graph(
      [
        node('ReduceMean', ['x', 'zero'], ['m']),
        node('ReduceMean', ['m', 'one'], ['s']),
        node('Sigmoid', ['s'], ['probability']),
      ],
      [ZERO, ONE],
    );
    expect(await open(oneForAll, CARD)).toEqual(code('MODEL_OUTPUT'));
  });

  test('rows that depend on their neighbours', async () => {
    const centred = graph(
      [
        node('ReduceMax', ['x', 'zero'], ['m']),
        node('Sub', ['x', 'm'], ['c']),
        node('ReduceSum', ['c', 'one'], ['s']),
        node('Sigmoid', ['s'], ['probability']),
      ],
      [ZERO, ONE],
    );
    expect(await open(centred, CARD)).toEqual(code('MODEL_PROBE'));
  });

  test('a model that gives no numbers', async () => {
    const log = graph(
      [
        node('Neg', ['x'], ['n']),
        node('Log', ['n'], ['l']),
        node('ReduceSum', ['l', 'one'], ['s']),
        node('Sigmoid', ['s'], ['probability']),
      ],
      [ONE],
    );
    expect(await open(log, CARD)).toEqual(code('MODEL_PROBE'));
  });
});

test('rows that it gives no number for, or lacks features for, are NaN; the others are judged', async () => {
  const p = await score(nanForZero(), CARD);
  expect(p[0]).toBeNaN();
  expect(p[1]).toBeCloseTo(Math.sqrt(0.6), 5);
  const model = await OnnxModel.open(
    write(torchMlp('Sigmoid'), { ...CARD, input: ['present(origin)', 'behaviour.sent_count'] }),
    { pool },
  );
  const behaved = await model.score([transaction(), transaction({ behaviour: { sent_count: 1 } })], DEADLINE_MS);
  expect(behaved?.[0]).toBeNaN();
  expect(behaved?.[1]).toBeCloseTo(sigmoid(1), 5);
});

const SHARED = outsideFile('models');
interface Reference {
  readonly file: string;
  readonly inputs: Readonly<Record<string, readonly (readonly number[])[]>>;
  readonly outputs: {
    readonly output_label: readonly number[];
    readonly output_probability: readonly (readonly number[])[];
  };
}

test.skipIf(SHARED === undefined)("another runtime's outputs are reproduced (needs outside files)", async () => {
  const all = JSON.parse(readFileSync(join(SHARED, 'reference-outputs.json'), 'utf8')) as Record<string, Reference>;
  for (const { file, inputs, outputs } of Object.values(all)) {
    const { bytes, sha256 } = await loadOnnx(join(SHARED, file));
    await pool.load(sha256, bytes);
    const rows = inputs.input!;
    const feeds = {
      input: { type: 'float32', dims: [rows.length, rows[0]!.length], data: Float32Array.from(rows.flat()) },
    };
    const results = await pool.run(sha256, [feeds], ['output_label', 'output_probability'], DEADLINE_MS);
    expect(Array.from(results![0]!.output_label!.data, Number)).toEqual(outputs.output_label);
    const wanted = outputs.output_probability.flat();
    for (const [i, value] of Array.from(results![0]!.output_probability!.data, Number).entries())
      expect(value).toBeCloseTo(wanted[i]!, 6);
  }
});

test.skipIf(SHARED === undefined)(
  "a bank's fraud classifier judges records whose fields its card names (needs outside files)",
  async () => {
    const all = JSON.parse(readFileSync(join(SHARED, 'reference-outputs.json'), 'utf8')) as Record<string, Reference>;
    const { file, inputs, outputs } = all.hazelcast_lightgbm_fraud!;
    const input = inputs.input![0]!.map((_, i) => `payment.f${i}`);
    const model = await OnnxModel.open(join(SHARED, file), { pool, card: parseCard({ kind: 'payment', input }) });
    const items = inputs.input!.map((row) => {
      const payment = Object.fromEntries(row.map((value, i) => [`f${i}`, value]));
      return recordData({ kind: 'payment', data: { payment } });
    });
    expectClose(
      [...(await model.score(items, DEADLINE_MS))!],
      outputs.output_probability.map(([, p]) => p!),
    );
  },
);

test.skipIf(SHARED === undefined)('a model of bytes judges the text of a field (needs outside files)', async () => {
  const rejectClasses = [0, 1, 2];
  const output = { tensor: 'target_label', scale: 'probability', rejectClasses };
  const card = parseCard({ kind: 'upload', input: 'bytes/1', parameters: { field: 'content' }, output });
  const model = await OnnxModel.open(join(SHARED, 'magika_standard_v3_3.onnx'), { pool, card });
  const content = '#!/bin/sh\nset -e\nfor f in *.txt; do echo "$f"; done\n'.repeat(20);
  const items = [recordData({ kind: 'upload', data: { content } }), recordData({ kind: 'upload', data: {} })];
  const [p, absent] = (await model.score(items, DEADLINE_MS))!;
  expect(p).toBeGreaterThanOrEqual(0);
  expect(p).toBeLessThanOrEqual(1);
  expect(absent).toBeNaN();
});

test('the owner of many runs does not keep another one waiting for all of them', async () => {
  const model = await OnnxModel.open(write(sklearnLogistic({ zipMap: false }), CARD), { pool });
  const ended: number[] = [];
  const score = async (owner: number) => {
    await model.score(ITEMS, DEADLINE_MS, owner);
    ended.push(owner);
  };
  await Promise.all([...Array.from({ length: 100 }, () => score(3)), score(1)]);
  expect(ended.indexOf(1)).toBeLessThan(5);
});

test('lists of one owner that wait are judged in one run, of 128 rows at most until their pace is known', async () => {
  const model = await OnnxModel.open(write(sklearnLogistic({ zipMap: false }), CARD), { pool });
  const alone = await model.score(ITEMS, DEADLINE_MS, 4);
  const asked = vi.spyOn(ModelChild.prototype, 'ask');
  onTestFinished(() => asked.mockRestore());
  const lists = Array.from({ length: 50 }, (_, i) => (i % 2 === 0 ? ITEMS : ITEMS.toReversed()));
  const scores = await Promise.all(
    [4, 5].flatMap((owner) => lists.map((items) => model.score(items, DEADLINE_MS, owner))),
  );
  for (const [i, p] of scores.entries()) expect(p).toEqual(i % 2 === 0 ? alone : alone?.toReversed());
  const rows = asked.mock.calls.map(([question]) => (question.op === 'score' ? question.rows.length : 0));
  // The first list finds the models idle.
  expect(rows.sort((a, b) => a - b)).toEqual([3, 21, 24, 126, 126]);
});
