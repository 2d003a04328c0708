/** Holds one row of a list or a stream against the caller's filter. It runs in a browser too. */

import { isRulingKey, RULING_KIND } from '../../app/record-format.ts';
import { PqError } from '../../common/errors.ts';
import { parseCursor } from '../../protocol/cursor.ts';
import type { DecisionQuery, FinalOutcome, Outcome } from '../outcome.ts';
import type { JsonProposal } from './json-outcome.ts';
import type { OutcomeChecker } from './outcome-checker.ts';

/**
 * The row for the caller. `outcome`: that of `answer`, by `checker` if there is one. Throws `PROOF_MISMATCH` for an answer that is no final
 * decision, or whose match with the filter is not proved.
 */
export function listedOutcome(
  url: string,
  answer: JsonProposal,
  outcome: Outcome,
  query: DecisionQuery,
  checker: OutcomeChecker | null,
): FinalOutcome {
  const refuse = (): never => {
    throw new PqError('PROOF_MISMATCH', `${url} has sent a decision that was not asked for: use another node.`);
  };
  if (outcome.state !== 'FINAL' || outcome.cursor === undefined || !outcome.commit) refuse();
  const row = outcome as FinalOutcome;
  const { kind, key, decision, proposer, startMs = -Infinity, endMs = Infinity, attempts, rulings } = query;
  const isRuling = parseCursor(row.cursor).commit !== row.commit;
  if (isRuling && row.verified === false) refuse();
  if (!attempts && kind !== RULING_KIND && isRulingKey(row.kind ?? '', row.key)) refuse();
  const ruled = isRuling && rulings && (row.act === 'YES' ? 'APPROVED' : 'REJECTED');
  const differs = (asked: string | undefined, given: string | undefined): boolean =>
    asked !== undefined && (given ?? (checker === null ? asked : undefined)) !== asked;
  if ((differs(decision, row.decision) && decision !== ruled) || differs(key, row.key)) refuse();
  // The ruling on a copy may be a little later than the one that its review names.
  const timeMs = isRuling ? row.review?.ruledMs : row.decidedMs;
  if (timeMs !== undefined && (timeMs >= endMs || (timeMs < startMs && !isRuling))) refuse();
  if (proposer !== undefined && (row.proposer ?? proposer) !== proposer) refuse();
  // Until a record is deleted, a node can prove its kind.
  const isHidden = row.kind === undefined && answer.kind && checker?.mayBeDeleted(row.decidedMs) === false;
  if (differs(kind, row.kind) || isHidden) {
    // Nobody can prove the kind of a deleted record without knowing its key.
    if (kind !== undefined && (row.kind !== undefined || answer.kind !== kind || isHidden)) refuse();
    return once({ ...row, verified: false, unchecked: [...(row.unchecked ?? []), 'kind'] }, isRuling || attempts);
  }
  return once(row, isRuling || attempts);
}

/** The yes of a ruling counts only in the row of that ruling. Otherwise a reader could get it twice. */
function once(row: FinalOutcome, isItsPlace: boolean | undefined): FinalOutcome {
  if (row.act !== 'YES' || row.accepted || isItsPlace) return row;
  const unproved = row.verified !== undefined && { verified: false, unchecked: ['act', ...(row.unchecked ?? [])] };
  return { ...row, act: 'NOT_YET', ...unproved };
}
