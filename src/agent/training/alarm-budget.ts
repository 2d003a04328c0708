/** Chooses thresholds from a budget of false alarms and reviews, and measures what they do to labelled records. */
import { VERDICT, type Verdict } from '../opinion.ts';
import type { Thresholds } from '../thresholds.ts';

/** The cost that a team accepts. */
export interface AlarmBudget {
  /** Per cent of the good records that may be rejected. */
  readonly falseAlarms: number;
  /** Per cent of all records that may stay undecided. */
  readonly reviews: number;
}

export const DEFAULT_ALARM_BUDGET: AlarmBudget = { falseAlarms: 1, reviews: 5 };

/** Budgets to show beside the chosen one, from the cheapest. */
const LADDER: readonly (readonly [falseAlarms: number, reviews: number])[] = [
  [2, 10],
  [5, 20],
  [10, 30],
  [20, 40],
  [30, 50],
];

/** Shares of 0 … 1. NaN where there is no record to count. */
export interface Outcomes {
  readonly badRejected: number;
  readonly badApproved: number;
  readonly goodRejected: number;
  /** Share of all records. */
  readonly undecided: number;
}

/** Budgets that are larger than `budget`, from the cheapest. */
export function largerBudgets(budget: AlarmBudget): AlarmBudget[] {
  const steps = LADDER.filter(([falseAlarms, reviews]) => falseAlarms > budget.falseAlarms || reviews > budget.reviews);
  return steps.map(([falseAlarms, reviews]) => ({
    falseAlarms: Math.max(falseAlarms, budget.falseAlarms),
    reviews: Math.max(reviews, budget.reviews),
  }));
}

/**
 * The thresholds that reject as many records as the budget of false alarms allows, and leave the next highest ones to reviews. Equal
 * scores get the same verdict, so a budget may not be used up. `p`: scores of records that the model was not trained on; NaN is left out.
 * `isBad`: their labels.
 */
export function chooseThresholds(
  p: ArrayLike<number>,
  isBad: ArrayLike<boolean | number>,
  budget: AlarmBudget,
): Thresholds {
  return thresholdChooser(p, isBad)(budget);
}

/** As {@link chooseThresholds} for several budgets. It sorts the scores only once. */
export function thresholdChooser(
  p: ArrayLike<number>,
  isBad: ArrayLike<boolean | number>,
): (budget: AlarmBudget) => Thresholds {
  const given = Float64Array.from(p);
  const all = given.filter((score) => !Number.isNaN(score)).sort();
  const good = given.filter((score, i) => !isBad[i] && !Number.isNaN(score)).sort();
  return ({ falseAlarms, reviews }) => {
    const rejectAbove = cutAbove(all, good.at(-1 - share(falseAlarms, good.length)));
    const kept = all.subarray(0, all.findLastIndex((score) => score <= rejectAbove) + 1);
    return { approveBelow: cutAbove(all, kept.at(-1 - share(reviews, all.length))), rejectAbove };
  };
}

/** The small addend keeps 7 % of 100 from becoming 6. */
const share = (percent: number, count: number): number => Math.floor((percent * count) / 100 + 1e-9);

/**
 * A short decimal number between `score` and the next higher of the sorted scores. It lies near the middle, because the same model can give
 * slightly different scores on another processor. Without a score, the result is 0.
 */
function cutAbove(sorted: Float64Array, score: number | undefined): number {
  if (score === undefined) return 0;
  const gap = (sorted.find((other) => other > score) ?? 1) - score;
  const middle = score + gap / 2;
  for (let digits = 1; digits < 17; digits++) {
    const short = Number(middle.toPrecision(digits));
    if (Math.abs(short - middle) <= gap / 4) return short;
  }
  return middle;
}

/** Counts verdicts or decisions against the labels. An undecided record has the verdict `ABSTAIN`. */
export function outcomesOf(verdicts: ArrayLike<number>, isBad: ArrayLike<boolean | number>): Outcomes {
  const [good, bad] = [new Float64Array(VERDICT.ABSTAIN + 1), new Float64Array(VERDICT.ABSTAIN + 1)];
  for (let i = 0; i < verdicts.length; i++) (isBad[i] ? bad : good)[verdicts[i]!]! += 1;
  const part = (counts: Float64Array, verdict: Verdict): number => counts[verdict]! / counts.reduce((a, b) => a + b);
  return {
    badRejected: part(bad, VERDICT.REJECT),
    badApproved: part(bad, VERDICT.APPROVE),
    goodRejected: part(good, VERDICT.REJECT),
    undecided: (good[VERDICT.ABSTAIN]! + bad[VERDICT.ABSTAIN]!) / verdicts.length,
  };
}

/** True if more than half of the bad records are approved. */
export const letsMostThrough = ({ badApproved }: Outcomes): boolean => badApproved > 0.5;
