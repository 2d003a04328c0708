/** The figures of a client's run as JSON. */
import { receiptName } from '../app/application.ts';
import { type Percentiles, percentiles } from '../backtest/statistics.ts';
import type { DecidedProposal } from '../client/messages.ts';
import type { Outcome } from '../devnet/replay.ts';
import type { DecisionName } from '../protocol/types.ts';

export interface ClientReport {
  readonly records: number;
  readonly decisions: Readonly<Record<DecisionName, number>>;
  /** Approved proposals that failed in execution, by the name of the failure. They are in `decisions`, too. */
  readonly failed: Readonly<Record<string, number>>;
  /** Records that the node refused. */
  readonly refused: number;
  /** Records that the node may have accepted, but whose decision this client did not see. */
  readonly unknown: number;
  /** Records that were not submitted, because the run was interrupted. */
  readonly unsubmitted: number;
  readonly finalityMs: Percentiles | null;
  readonly outcomes: readonly object[];
}

/** `records`: number of records that should have been submitted. */
export function jsonReport(outcomes: readonly Outcome[], records: number): ClientReport {
  return {
    records,
    decisions: countDecisions(outcomes),
    failed: countFailures(outcomes),
    refused: outcomes.filter(({ error }) => error?.isRefusal === true).length,
    unknown: outcomes.filter(({ error }) => error?.isRefusal === false).length,
    unsubmitted: records - outcomes.length,
    finalityMs: finalityOf(outcomes),
    outcomes: outcomes.map(outcomeJson),
  };
}

export function countDecisions(outcomes: readonly Outcome[]): Record<DecisionName, number> {
  const counts: Record<DecisionName, number> = { APPROVED: 0, REJECTED: 0, CONFLICT: 0, EXPIRED: 0 };
  for (const { certified } of outcomes) if (certified !== null) counts[certified.decision.decision] += 1;
  return counts;
}

/** Approved proposals that failed in execution, by the name of the failure. */
export function countFailures(outcomes: readonly Outcome[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { certified } of outcomes) {
    if (certified === null || !hasFailed(certified.decision)) continue;
    const name = receiptName(certified.decision.receipt);
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

/** True for an approved proposal that failed in execution: it changed nothing. */
export function hasFailed({ decision, receipt }: Pick<DecidedProposal, 'decision' | 'receipt'>): boolean {
  return decision === 'APPROVED' && receipt !== 0;
}

/** Milliseconds from the first submission to the certified decision, for the records that have one. */
export function latenciesOf(outcomes: readonly Outcome[]): number[] {
  return outcomes.flatMap(({ certified, submittedMs }) =>
    certified === null ? [] : [certified.certifiedMs - submittedMs],
  );
}

/** A decision in JSON output. `execution` is null for a proposal that was not approved. */
export function decisionJson(decided: DecidedProposal, commit: number): object {
  const { decision, reason, confidence, receipt } = decided;
  const isApproved = decision === 'APPROVED';
  return {
    accepted: isApproved && receipt === 0,
    decision,
    reason,
    confidence,
    execution: isApproved ? receiptName(receipt) : null,
    commit,
  };
}

function outcomeJson({ record, id, certified, error, submittedMs, recordConfidence }: Outcome): object {
  const place = { line: record.line, origin: record.origin, id };
  if (certified === null) {
    const { isRefusal, ...reason } = error!;
    return { ...place, state: isRefusal ? 'REFUSED' : 'UNKNOWN', error: reason };
  }
  return {
    ...place,
    state: 'FINAL',
    ...decisionJson(certified.decision, certified.index),
    recordConfidence,
    decidedMs: certified.decidedMs - submittedMs,
    certifiedMs: certified.certifiedMs - submittedMs,
  };
}

export function finalityOf(outcomes: readonly Outcome[]): Percentiles | null {
  const latencies = latenciesOf(outcomes);
  return latencies.length === 0 ? null : percentiles(latencies);
}
