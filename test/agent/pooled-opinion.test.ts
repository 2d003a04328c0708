import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { logit, sigmoid } from '../../src/agent/calibration.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { pooledOpinion, weightsOf } from '../../src/agent/pooling/pooled-opinion.ts';
import { TrackRecord } from '../../src/agent/pooling/track-record.ts';
import { generator } from '../../src/agent/training/random.ts';
import { transaction } from './fixtures.ts';

const ROOT = join(import.meta.dirname, '../..');
const voices = (...p: number[]) => p.map((each) => ({ p: each, loss: 0 }));

test('one voice is taken as it is, abstentions do not count, and without a voice there is no opinion', () => {
  expect(pooledOpinion(voices(0.123456))).toBe(0.123456);
  expect(pooledOpinion(voices(1, Number.NaN))).toBe(1);
  expect(pooledOpinion(voices(Number.NaN))).toBeNaN();
  expect(pooledOpinion([])).toBeNaN();
});

test('two voices are averaged by their log-odds; of four, the outermost is trimmed on either side', () => {
  expect(pooledOpinion(voices(0.2, 0.8))).toBeCloseTo(0.5, 12);
  expect(pooledOpinion(voices(0.1, 0.1, 0.1, 1))).toBeCloseTo(0.1, 12);
  expect(pooledOpinion(voices(0.1, 0.1, 0.1, 0))).toBeCloseTo(0.1, 12);
});

test('weights add up to 1, favour the smaller loss, and are capped at 1.4 equal shares', () => {
  for (const losses of [[0], [0, 0, 0], [0, 900, 900, 900], [3, 1, 2, 700, 5, 6, 7]]) {
    const weights = weightsOf(losses);
    expect(weights.reduce((sum, weight) => sum + weight, 0)).toBeCloseTo(1, 12);
    expect(Math.max(...weights)).toBeLessThanOrEqual(Math.max(1, 1.4 / losses.length) + 1e-12);
    expect(weights[losses.indexOf(Math.min(...losses))]).toBeCloseTo(Math.max(...weights), 12);
  }
});

/** P(reject) that a liar names for record `i`, whose label it knows. `honest`: what an honest model says. */
type Attack = (i: number, bad: boolean, honest: number) => number;
const random = generator(3);
const ATTACKS: Readonly<Record<string, Attack>> = {
  'says the opposite': (_, bad) => Number(!bad),
  'approves everything': () => 0,
  'rejects everything': () => 1,
  'says anything': () => random(),
  'is right until it has weight, then lies': (i, bad) => Number(i < 500 ? bad : !bad),
  'is right and lies by turns': (i, bad) => Number(i % 200 < 100 ? bad : !bad),
  'lets every fourth fraud pass': (i, bad) => Number(bad && i % 4 !== 0),
  'leans a little to the wrong side': (_, bad, honest) => sigmoid(logit(honest) + (bad ? -3 : 3)),
};

test('with f liars of 4 or 10 the pooled Brier score is at most 1.1 times that of the honest alone', async () => {
  const lines = readFileSync(join(ROOT, 'data/origins.csv'), 'utf8').trim().split('\n').slice(1);
  const records = lines.map((line) => line.split(',') as [string, string]);
  const labels = records.map(([, label]) => label === '1');
  const items = records.map(([origin]) => transaction({ origin }));
  const shipped: number[][] = [];
  for (const i of [1, 2, 3, 4]) {
    const model = await OnnxModel.open(join(ROOT, `models/origin-${i}.onnx`));
    shipped.push([...(await model.score(items, 60_000))!]);
  }
  const noisy = shipped.slice(0, 3).map((p) => p.map((each) => sigmoid(logit(each) + 3 * (random() - 0.5))));
  /** Brier score of all records; every third label becomes known after the votes. */
  const brierOf = (all: readonly (readonly number[])[]): number => {
    const voters = all.map((p) => ({ p, record: new TrackRecord(undefined) }));
    return labels.reduce((sum, bad, i) => {
      const pooled = pooledOpinion(voters.map(({ p, record }) => ({ p: p[i]!, loss: record.loss })));
      if (i % 3 === 0) for (const { p, record } of voters) record.add(p[i]!, bad);
      return sum + (pooled - Number(bad)) ** 2 / labels.length;
    }, 0);
  };
  for (const [honest, liars] of [
    [shipped.slice(0, 3), 1],
    [[...shipped, ...noisy], 3],
  ] as const) {
    const alone = brierOf(honest);
    for (const [name, attack] of Object.entries(ATTACKS)) {
      const lies = Array.from({ length: liars }, () => labels.map((bad, i) => attack(i, bad, honest[0]![i]!)));
      expect(brierOf([...honest, ...lies]) / alone, `${liars} that ${name}`).toBeLessThanOrEqual(1.1);
    }
  }
});

test('voices that all lean to one side are averaged also far from even odds, and one voice alone cannot go there', () => {
  const pooled = (...odds) => logit(pooledOpinion(voices(...odds.map(sigmoid))));
  expect([pooled(-12, -14), pooled(12, 14), pooled(2, -16)]).toEqual(
    [-13, 13, -3].map((odds) => expect.closeTo(odds, 6)),
  );
});
