/** The results of records as lines. */

import { receiptName } from '../../app/application.ts';
import { percentiles } from '../../backtest/statistics.ts';
import type { NodeStatus } from '../../client/messages.ts';
import { type DecidedProposal, NO_COMMIT } from '../../client/messages.ts';
import type { Outcome as Answer } from '../../client/outcome.ts';
import { confidence, duration, harmless, plural } from '../../common/format.ts';
import type { Outcome } from '../../devnet/replay.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import { countDecisions, countFailures, hasFailed, latenciesOf } from '../client-report.ts';
import { DECISION_STYLES } from './phases.ts';
import { EXPIRY_REASONS } from './record-phases.ts';
import type { Terminal } from './terminal.ts';

/** Width of the word that a line begins with, and a blank. */
const WORD_WIDTH = 9;

export function printOutcome(terminal: Terminal, outcome: Outcome): void {
  const { record, id, certified, error, submittedMs, recordConfidence } = outcome;
  const origin = harmless(record.origin);
  if (certified !== null) {
    const { decision, index, certifiedMs } = certified;
    const took = duration(certifiedMs - submittedMs).padStart(8);
    const execution = hasFailed(decision) ? receiptName(decision.receipt) : 'OK';
    const notes = notesOf(terminal, decision.reason, index, execution);
    return terminal.line(`${verdictText(terminal, decision.decision, recordConfidence)}  ${took}  ${origin}  ${notes}`);
  }
  const { code, message, isRefusal } = error!;
  const reason = code === 'CLIENT_CLOSED' ? 'interrupted before its decision came' : harmless(`${code}: ${message}`);
  if (isRefusal) terminal.line(`${terminal.paint('red', 'REFUSED'.padEnd(WORD_WIDTH))}  ${origin}  ${reason}`);
  else terminal.line(`${terminal.paint('yellow', 'UNKNOWN'.padEnd(WORD_WIDTH))}  ${origin}  id ${id}  ${reason}`);
}

/** The decision and a confidence of 0 … 1, in columns. */
function verdictText(terminal: Terminal, decision: DecidedProposal['decision'], share: number | undefined): string {
  const word = terminal.paint(DECISION_STYLES[decision], harmless(decision).padEnd(WORD_WIDTH));
  const sure = decision === 'EXPIRED' || share === undefined ? '–' : confidence(Math.round(share * CONFIDENCE_MAX));
  return `${word} ${sure.padStart(7)}`;
}

/** {@link verdictText} and {@link notesOf} of a final answer. */
export function decisionText(terminal: Terminal, answer: Answer): string {
  const { decision = 'EXPIRED', reason = 'QUORUM', commit = NO_COMMIT, execution = 'OK' } = answer;
  const verdict = verdictText(
    terminal,
    decision === 'REFUSED' ? 'REJECTED' : decision,
    answer.recordConfidence ?? answer.confidence,
  );
  return `${verdict}  ${notesOf(terminal, harmless(reason), commit, harmless(execution))}`;
}

/** The other facts about a decision: its reason if it is not a quorum, its execution if that failed, and its commit. */
function notesOf(terminal: Terminal, reason: string, index: number, execution: string): string {
  const notes = [
    ...(reason === 'QUORUM' ? [] : [reason.toLowerCase()]),
    index === NO_COMMIT ? 'in no commit' : `commit ${index}`,
  ];
  const failure = execution === 'OK' ? '' : `${terminal.paint('red', `not carried out: ${execution}`)}, `;
  return `${failure}${terminal.paint('grey', notes.join(', '))}`;
}

/** The figures of a run. `records`: number of records that should have been submitted; `endpoint`: a node that can be asked again. */
export function printRun(
  terminal: Terminal,
  outcomes: readonly Outcome[],
  { records, endpoint }: { readonly records: number; readonly endpoint: string },
): void {
  const { APPROVED, REJECTED, CONFLICT, EXPIRED } = countDecisions(outcomes);
  const latencies = latenciesOf(outcomes);
  terminal.line(
    `\n${plural(outcomes.length, 'proposal')}: ${APPROVED} approved, ${REJECTED} rejected, ${CONFLICT} in conflict, ${EXPIRED} expired`,
  );
  const failures = Object.entries(countFailures(outcomes));
  if (failures.length > 0) {
    const count = failures.reduce((sum, [, each]) => sum + each, 0);
    const names = failures.map(([name, each]) => `${each} × ${name}`).join(', ');
    terminal.line(terminal.paint('red', `${count} of the approved not carried out: ${names}`));
  }
  if (latencies.length > 0) {
    const { p50, p95, p99 } = percentiles(latencies);
    terminal.line(`from submission to certificate: p50 ${duration(p50)}, p95 ${duration(p95)}, p99 ${duration(p99)}`);
  }
  const refused = outcomes.filter(({ error }) => error?.isRefusal === true).length;
  if (refused > 0) terminal.line(terminal.paint('red', `${refused} refused: the node did not take them`));
  if (outcomes.length < records) terminal.line(`${plural(records - outcomes.length, 'record')} not submitted`);
  printUnknown(terminal, outcomes, endpoint);
}

/** Says why proposals have expired. `status`: that of the node before the run. */
export function printExpiries(
  terminal: Terminal,
  outcomes: readonly Outcome[],
  { validators, peers }: NodeStatus,
): void {
  const reasons = outcomes.flatMap(({ certified }) =>
    certified?.decision.decision === 'EXPIRED' ? certified.decision.reason : [],
  );
  for (const [reason, same] of Map.groupBy(reasons, (each) => each))
    terminal.line(`${same.length} expired because ${EXPIRY_REASONS[reason] ?? `of the reason ${harmless(reason)}`}.`);
  if (reasons.includes('SPLIT')) terminal.line('A validator also abstains if none of its models reads payments.');
  if (reasons.length > 0 && peers.length + 1 < validators)
    terminal.line(
      `Only ${peers.length + 1} of the ${validators} validators run. The vote of another one could decide such a proposal.`,
    );
}

function printUnknown(terminal: Terminal, outcomes: readonly Outcome[], endpoint: string): void {
  const unknown = outcomes.filter(({ error }) => error?.isRefusal === false);
  const [first] = unknown;
  if (first === undefined) return;
  const text = `${unknown.length} unknown: submitted, and may still be approved. Ask for each decision by its id:`;
  terminal.line(terminal.paint('yellow', text));
  terminal.command(`pq decision ${first.id} --endpoint ${endpoint}`);
}
