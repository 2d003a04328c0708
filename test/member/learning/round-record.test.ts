import { expect, test } from 'vitest';
import { kernelsFor } from '../../../src/app/learning/evidence.ts';
import type { SharedModelSpec } from '../../../src/app/learning/model-spec.ts';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { toHex } from '../../../src/common/bytes.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { MAX_ROUNDS, RoundRecord } from '../../../src/member/learning/round-record.ts';

const kernels = loadKernels();
const SPEC: SharedModelSpec = {
  name: 'origins',
  kind: 'transaction',
  features: { type: 'ngrams', field: 'origin', size: 16, lengths: [2, 2] },
  intervalMs: 100,
  ratePerMille: 4000,
  rejectPercent: 50,
};

function started() {
  const disk = new Map<string, Uint8Array>();
  const store = {
    getMeta: (name: string) => disk.get(name),
    setMeta: (name: string, value: Uint8Array) => void disk.set(name, value),
  };
  const model = new SharedModel(kernels, SPEC);
  const { aggregator } = kernelsFor(kernels, SPEC, 1);
  const code = aggregator.encode(new Float32Array(17).fill(0.01));
  const endRound = (): void => {
    model.takeGradient(0, model.head.hash, code);
    model.endRound(model.head.state.timeMs + SPEC.intervalMs, 0);
  };
  /** A record as a start of the node makes it. */
  const record = (member: string, heldOut: number | null = null) =>
    new RoundRecord({ store, namesOf: (authors) => authors.map(() => member), heldOut: () => heldOut });
  return { disk, model, endRound, record };
}

test('the history of learning outlives a restart, with the names and figures of its time', () => {
  const { model, endRound, record } = started();
  const first = record('alice', 0.75);
  first.look([model]);
  for (let round = 1; round <= 3; round++) {
    endRound();
    first.look([model]);
  }
  const before = first.all([model]);
  expect(before.map(({ round, role }) => [round, role])).toEqual([
    [3, 'head'],
    [2, null],
    [1, null],
    [0, 'in force'],
  ]);
  const second = record('bob');
  // The last commits are executed again.
  second.look([model]);
  expect(second.all([model])).toEqual(before);
  endRound();
  expect(second.all([model])[0]).toMatchObject({ round: 4, contributors: ['bob'], parent: before[0]!.hash });
});

test('the history is bounded, and keeps the state in force', () => {
  const { disk, model, endRound, record } = started();
  const rounds = record('alice');
  for (let round = 0; round < MAX_ROUNDS + 50; round++) {
    rounds.look([model]);
    endRound();
  }
  rounds.look([model]);
  expect(disk.size).toBe(MAX_ROUNDS);
  const states = record('bob').all([model]);
  expect(states.length).toBe(101);
  expect(states[0]).toMatchObject({ round: MAX_ROUNDS + 50, role: 'head' });
  expect(states.at(-1)).toMatchObject({ round: 0, role: 'in force', hash: toHex(model.inForce.hash) });
});
