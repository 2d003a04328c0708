import { type Thresholds, verdictBy } from '../../agent/thresholds.ts';
import { type AlarmBudget, chooseThresholds, type Outcomes, outcomesOf } from '../../agent/training/alarm-budget.ts';
import type { Scored } from './evaluation.ts';

export interface Tried extends AlarmBudget, Outcomes {
  readonly thresholds: Thresholds;
}

/** Chooses thresholds for the budget on the `chosenOn` records, and counts what they do to the `countedOn` records. */
export function tryBudget(
  { falseAlarms, reviews }: AlarmBudget,
  chosenOn: readonly Scored[],
  countedOn = chosenOn,
): Tried {
  const labelsOf = (scored: readonly Scored[]): boolean[] => scored.map(({ positive }) => positive);
  const thresholds = chooseThresholds(
    chosenOn.map(({ score }) => score),
    labelsOf(chosenOn),
    { falseAlarms, reviews },
  );
  const verdicts = countedOn.map(({ score }) => verdictBy(score, thresholds));
  return { falseAlarms, reviews, thresholds, ...outcomesOf(verdicts, labelsOf(countedOn)) };
}
