/** Percentiles, and measures of how well scores and verdicts fit labels. */

export interface Percentiles {
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
}

/** The smallest value such that at least this share (0 … 1) of all values is not above it (nearest rank). NaN without values. */
export function quantile(ascending: readonly number[], share: number): number {
  const rank = Math.max(1, Math.ceil(share * ascending.length));
  return ascending[rank - 1] ?? Number.NaN;
}

export function percentiles(values: readonly number[]): Percentiles {
  const ascending = [...values].sort((a, b) => a - b);
  return { p50: quantile(ascending, 0.5), p95: quantile(ascending, 0.95), p99: quantile(ascending, 0.99) };
}

/** One labelled record with its score and verdict. Positive means that it should be rejected. */
export interface Judgement {
  readonly positive: boolean;
  /** 0 … 1; higher means that rejection is more likely right. */
  readonly score: number;
  /** `undecided` counts as wrong, whatever the label. */
  readonly verdict: 'reject' | 'approve' | 'undecided';
}

/** A measure is null if it is undefined, e.g. the precision without any rejection. */
export interface Quality {
  readonly records: number;
  readonly accuracy: number | null;
  readonly precision: number | null;
  readonly recall: number | null;
  readonly auc: number | null;
  readonly undecided: number;
}

export function qualityOf(judgements: readonly Judgement[]): Quality {
  const count = (test: (judgement: Judgement) => boolean): number => judgements.filter(test).length;
  const positives = count((one) => one.positive);
  const rejected = count((one) => one.verdict === 'reject');
  const caught = count((one) => one.positive && one.verdict === 'reject');
  const passed = count((one) => !one.positive && one.verdict === 'approve');
  return {
    records: judgements.length,
    accuracy: share(caught + passed, judgements.length),
    precision: share(caught, rejected),
    recall: share(caught, positives),
    auc: areaUnderCurve(judgements),
    undecided: count((one) => one.verdict === 'undecided'),
  };
}

function share(part: number, whole: number): number | null {
  return whole === 0 ? null : part / whole;
}

/**
 * The chance that a random positive scores above a random negative, ties counting half: the Mann–Whitney U statistic over
 * the number of pairs. Null without both kinds.
 */
export function areaUnderCurve(judgements: readonly Pick<Judgement, 'positive' | 'score'>[]): number | null {
  const [positives, negatives] = [true, false].map((wanted) =>
    new Float64Array(judgements.filter(({ positive }) => positive === wanted).map(({ score }) => score)).sort(),
  ) as [Float64Array, Float64Array];
  if (positives.length === 0 || negatives.length === 0) return null;
  let below = 0;
  let notAbove = 0;
  let wins = 0;
  for (const score of positives) {
    while (below < negatives.length && negatives[below]! < score) below += 1;
    while (notAbove < negatives.length && negatives[notAbove]! <= score) notAbove += 1;
    wins += (below + notAbove) / 2;
  }
  return wins / (positives.length * negatives.length);
}

/** The share of negatives that were rejected; null without negatives. */
export function falseAlarmRate(judgements: readonly Judgement[]): number | null {
  const negatives = judgements.filter(({ positive }) => !positive);
  return share(negatives.filter(({ verdict }) => verdict === 'reject').length, negatives.length);
}

/** Tolerance, because a share times a count can be slightly below a whole number. */
const ROUNDING = 1e-9;

/**
 * The share of positives above a threshold on the scores, if the threshold lets this share of the negatives be above it too.
 * Between two thresholds the curve is a straight line. Null without both kinds.
 */
export function recallAt(
  judgements: readonly Pick<Judgement, 'positive' | 'score'>[],
  falseAlarms: number,
): number | null {
  const positives = judgements.filter(({ positive }) => positive).length;
  const allowed = falseAlarms * (judgements.length - positives) + ROUNDING;
  if (positives === 0 || positives === judgements.length) return null;
  const byScore = Map.groupBy(judgements, ({ score }) => score);
  let [found, alarms] = [0, 0];
  for (const [, tied] of [...byScore].sort(([a], [b]) => b - a)) {
    const good = tied.filter(({ positive }) => positive).length;
    const bad = tied.length - good;
    if (alarms + bad > allowed) return (found + (good * (allowed - alarms)) / bad) / positives;
    found += good;
    alarms += bad;
  }
  return 1;
}
