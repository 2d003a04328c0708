import { expect, test } from 'vitest';
import { assess, GAP } from '../../../src/agent/assessment.ts';
import { sigmoid } from '../../../src/agent/calibration.ts';
import type { SharedModelSpec } from '../../../src/app/learning/model-spec.ts';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { toHex } from '../../../src/common/bytes.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { SharedVoter } from '../../../src/member/learning/shared-voter.ts';
import { recordData } from '../../../src/node/drive/described.ts';

const SPEC: SharedModelSpec = {
  name: 'amounts',
  kind: 'order',
  features: { type: 'bins', fields: [{ name: 'amount', edges: [0, 100] }] },
  intervalMs: 200,
  ratePerMille: 250,
  rejectPercent: 50,
};
const order = (amount: number | string) => recordData({ kind: 'order', data: { amount } });

test('the state in force judges as it is now, and leaves out records that lack what it reads', async () => {
  const kernels = loadKernels();
  let { inForce } = new SharedModel(kernels, SPEC);
  const voter = new SharedVoter(kernels, () => ({ spec: SPEC, inForce }));
  const items = [order(0), order('much'), ...Array.from({ length: 200 }, () => order(100))];
  expect([voter.kind, voter.sha256]).toEqual(['order', toHex(inForce.hash)]);
  const first = await voter.score(items);
  expect([first[0], first[1], first[201]]).toEqual([0.5, Number.NaN, 0.5]);
  inForce = { state: { ...inForce.state, weights: Float32Array.of(3, -1) }, hash: Uint8Array.of(2) };
  expect(voter.sha256).toBe('02');
  const second = await voter.score(items);
  // The one feature is −1 for the lowest amount, and 1 for the highest.
  expect([second[0], second[201]]).toEqual([expect.closeTo(sigmoid(-4), 6), expect.closeTo(sigmoid(2), 6)]);
});

test('nobody may approve a text that the shared model has cut, but a long unknown category is not cut', async () => {
  const parts = [
    { type: 'ngrams', field: 'memo', size: 16, lengths: [2, 3] },
    { type: 'categories', field: 'shop', values: ['a'], centres: [0], flagsMissing: false },
  ];
  const model = new SharedModel(loadKernels(), { ...SPEC, features: { type: 'joined', parts } });
  const voter = new SharedVoter(loadKernels(), () => model);
  const items = [253, 254].map((length) =>
    recordData({ kind: 'order', data: { memo: 'x'.repeat(length), shop: 'x'.repeat(300) } }),
  );
  const budget = {
    limitMs: 60_000,
    untilMs: performance.now() + 60_000,
    owner: 0,
    signal: new AbortController().signal,
  };
  for (const each of [voter, voter.snapshot()])
    expect([...(await assess(each, items, budget)).gaps]).toEqual([GAP.NONE, GAP.UNREADABLE]);
});
