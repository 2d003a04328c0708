/** Tables of what thresholds do to good and bad records. */
import type { ThresholdsByKind } from '../../agent/thresholds.ts';
import { type AlarmBudget, letsMostThrough, type Outcomes } from '../../agent/training/alarm-budget.ts';
import { percent } from '../../common/format.ts';
import type { Terminal } from './terminal.ts';

export interface NamedOutcomes extends Outcomes {
  readonly name: string;
}

export interface BudgetOutcomes extends AlarmBudget, Outcomes {}

export function showOutcomes(terminal: Terminal, heading: string, rows: readonly NamedOutcomes[]): void {
  const header = [heading, 'bad rejected', 'bad approved', 'good rejected', 'undecided'];
  const cells = rows.map(({ name, badRejected, badApproved, goodRejected, undecided }) => [
    name,
    ...[badRejected, badApproved, goodRejected, undecided].map(percent),
  ]);
  terminal.table(header, cells);
}

/** Shows the chosen budget, which comes first, and larger ones. Warns if the chosen one lets most bad records through. */
export function showBudgets(terminal: Terminal, budgets: readonly BudgetOutcomes[]): void {
  const rows = budgets.map((row) => ({ ...row, name: `${row.falseAlarms} %, ${row.reviews} %` }));
  showOutcomes(terminal, 'false alarms, reviews', rows);
  const [chosen] = budgets;
  if (chosen === undefined || !letsMostThrough(chosen)) return;
  const enough = budgets.find((row) => !letsMostThrough(row));
  const advice =
    enough === undefined
      ? 'None of these budgets stops half of them: you need better models.'
      : `With --false-alarms ${enough.falseAlarms} --reviews ${enough.reviews}, it is ${percent(enough.badApproved)}.`;
  warnOfBadApproved(terminal, 'This budget lets', chosen, advice);
}

/** `subject`: the beginning of the sentence, with its verb. */
export function warnOfBadApproved(terminal: Terminal, subject: string, outcomes: Outcomes, advice: string): void {
  const warning = `${subject} most bad records through: ${percent(outcomes.badApproved)} are approved.`;
  terminal.line(terminal.paint('yellow', `${warning} ${advice}`));
}

/** Prints the line for `config.yaml`. */
export function printThresholds(terminal: Terminal, byKind: ThresholdsByKind): void {
  const kinds = Object.entries(byKind).map(
    ([kind, { approveBelow, rejectAbove }]) =>
      `"${kind}": {approveBelow: ${approveBelow}, rejectAbove: ${rejectAbove}}`,
  );
  terminal.unwrapped(`  thresholds: {${kinds.join(', ')}}`);
}
