/**
 * The leak test: how much a member's gradients reveal to another member, who has a list of candidate records such as decided proposals.
 * A sum of gradients is a weighted sum of rows, and least squares estimates each candidate's weight. A weight near 0 says that the member
 * has not learned from the record, and a negative one that it labelled the record as bad.
 */
import { generator, shuffle } from '../../src/agent/training/random.ts';
import { writeRow } from '../../src/app/learning/agreed-features.ts';
import { kernelsFor } from '../../src/app/learning/evidence.ts';
import { weightsOf } from '../../src/app/learning/model-spec.ts';
import { learnOffline, offlineMember } from '../../src/backtest/learning/offline.ts';
import { areaUnderCurve } from '../../src/backtest/statistics.ts';
import { originsTask } from '../../src/cli/learning/origins.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { PRIVATE_ROUNDS, type Privacy } from '../../src/member/learning/privacy/accountant.ts';
import { MOMENTUM } from '../../src/member/learning/private-gradients.ts';

/** Web addresses of the member that is watched. It holds out a fifth of them. */
const OWN_RECORDS = 1000;
/** Candidates that no member has. */
const OTHER_RECORDS = 700;
/** The first suits exact gradients, the second noisy ones. The better result counts. */
const RIDGES = [1e-3, 1];
const SOLVER_STEPS = 150;

/** The places of a row's numbers that are not 0, and these numbers. */
interface SparseRow {
  readonly places: readonly number[];
  readonly values: readonly number[];
}

/**
 * `recordsAuc`: how well the estimate tells the records that the member learned from apart from other candidates; 0.5 is guessing.
 * `labelsRight`: the share of these records' labels that it gets right.
 */
export async function leakOf(
  privacy: Privacy | undefined,
  seed: number,
): Promise<{ recordsAuc: number; labelsRight: number }> {
  const kernels = loadKernels();
  const { spec, members: shipped } = await originsTask(3, [], PRIVATE_ROUNDS);
  const random = generator(seed);
  const items = shipped.flat();
  shuffle(items, random);
  const [own, others] = [items.splice(0, OWN_RECORDS), items.splice(0, OTHER_RECORDS)];
  const task = { spec, members: [own, items], liars: 0, rounds: PRIVATE_ROUNDS, privacy };

  const { aggregator } = kernelsFor(kernels, spec, 1);
  const sum = new Float64Array(weightsOf(spec));
  let last: Float32Array = new Float32Array(sum.length);
  const onGradient = (member: number, code: Uint8Array): void => {
    if (member !== 0) return;
    const momentum = aggregator.decode(code);
    for (let i = 0; i < sum.length; i++) sum[i]! += momentum[i]! - MOMENTUM * last[i]!;
    last = momentum;
  };
  await learnOffline(kernels, task, { rule: 'average', random, onGradient });

  const { labels } = offlineMember(kernels, task, own);
  const candidates = [...labels.learn.map(({ source }) => source), ...others.map((item) => labels.read(item)!)];
  const rows = candidates.map((source): SparseRow => {
    const row = new Float32Array(sum.length).fill(1, -1);
    writeRow(spec.features, source, row, 0);
    const places = [...row.keys()].filter((i) => row[i] !== 0);
    return { places, values: places.map((i) => row[i]!) };
  });
  const estimates = RIDGES.map((ridge) => leastSquares(rows, sum, ridge));
  const { length } = labels.learn;
  const aucOf = (shares: number[]): number =>
    areaUnderCurve(shares.map((share, i) => ({ score: Math.abs(share), positive: i < length })))!;
  const rightOf = (shares: number[]): number =>
    labels.learn.filter(({ reject }, i) => shares[i]! < 0 === reject).length / length;
  return { recordsAuc: Math.max(...estimates.map(aucOf)), labelsRight: Math.max(...estimates.map(rightOf)) };
}

/** Solves (R Rᵀ + ridge · I) x = R · target by conjugate gradients. */
function leastSquares(rows: readonly SparseRow[], target: Float64Array, ridge: number): number[] {
  const dot = (a: readonly number[], b: readonly number[]): number =>
    a.reduce((sum, value, i) => sum + value * b[i]!, 0);
  const project = (vector: Float64Array): number[] =>
    rows.map(({ places, values }) => places.reduce((sum, place, i) => sum + values[i]! * vector[place]!, 0));
  let solution = rows.map(() => 0);
  let residual = project(target);
  let direction = residual;
  for (let step = 0; step < SOLVER_STEPS; step++) {
    const combined = new Float64Array(target.length);
    for (const [row, { places, values }] of rows.entries())
      for (let i = 0; i < places.length; i++) combined[places[i]!]! += direction[row]! * values[i]!;
    const image = project(combined).map((value, i) => value + ridge * direction[i]!);
    const square = dot(residual, residual);
    const length = square / dot(direction, image);
    if (!Number.isFinite(length)) break;
    solution = solution.map((value, i) => value + length * direction[i]!);
    residual = residual.map((value, i) => value - length * image[i]!);
    const kept = dot(residual, residual) / square;
    direction = residual.map((value, i) => value + kept * direction[i]!);
  }
  return solution;
}
