/** Warnings for tables whose figures would mislead. */
import type { AlarmBudget } from '../../agent/training/alarm-budget.ts';
import { percent, plural } from '../../common/format.ts';
import { areaUnderCurve } from '../statistics.ts';
import { type Judged, scoresOf } from './answers.ts';
import type { Member } from './rehearsal.ts';

/** A model with a lower AUC is so much worse than guessing that something is reversed. */
const REVERSED_AUC = 0.4;

/** With fewer bad records, shares of them are too uncertain to print without a warning. */
const FEW_BAD_RECORDS = 30;

/** `budget`: null if no thresholds are chosen. `earlier`: the records that they are chosen on. */
export function doubtsAbout(
  judged: Judged,
  members: readonly Member[],
  budget: AlarmBudget | null,
  earlier: Judged,
): string[] {
  const { lines, isBad } = judged;
  const doubts = members.flatMap(({ name, agent }) => {
    const p = scoresOf(judged, agent);
    const scored = isBad.map((positive, i) => ({ positive, score: p[i]! })).filter(({ score }) => !Number.isNaN(score));
    const auc = areaUnderCurve(scored) ?? Number.NaN;
    const unscored = `${name} gives no score for ${plural(lines.length - scored.length, 'record')}, first in line ${lines[p.findIndex(Number.isNaN)]}. It abstains on these beyond its budget: pq model score shows why.`;
    const reversed = `${name} gives good records higher scores than bad ones (AUC ${auc.toFixed(2)}). The labels may be reversed (--reject), or the model's rejectClasses.`;
    // The report counts the causes of the first member. A quorum can hide that another member abstains.
    const isHidden = scored.length < lines.length && agent !== members[0]!.agent;
    return [...(isHidden ? [unscored] : []), ...(auc < REVERSED_AUC ? [reversed] : [])];
  });
  const bad = isBad.filter(Boolean).length;
  if (bad < FEW_BAD_RECORDS) doubts.unshift(`With only ${plural(bad, 'bad record')}, these shares are uncertain.`);
  const good = earlier.isBad.filter((each) => !each).length;
  // A new good record has a higher score than all of these with a probability of 1 / (good + 1).
  const least = 1 / (good + 1);
  if (budget === null || 100 * least <= budget.falseAlarms) return doubts;
  const few = `With only ${plural(good, 'good record')}, a member may reject about ${percent(least)} of new ones, whatever the budget. Use more records.`;
  return [...doubts, few];
}
