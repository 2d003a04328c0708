/** Holds the outcomes of masked records against the plain keys of a caller. It runs in a browser too. */

import { isMaskedKind, PSEUDONYM } from '../../app/masked-format.ts';
import type { Outcome } from '../outcome.ts';
import type { OutcomeChecker } from './outcome-checker.ts';

/** True if an outcome of the caller's own node can be that of a masked record with this plain key. */
export function fitsPlainKey(key: string | undefined, outcome: Outcome, checker: OutcomeChecker | null): boolean {
  if (key === undefined || !isMaskedKind(outcome.kind)) return false;
  if (outcome.plainKey !== undefined) return outcome.plainKey === key;
  if (PSEUDONYM.test(key) || !PSEUDONYM.test(outcome.key ?? '')) return false;
  // A node can open its own records until it deletes them. Under a shared key, the record may be another member's.
  return checker === null || checker.mayBeDeleted(outcome.decidedMs!) || outcome.key!.startsWith('all-');
}

/** Without the plain record, only the node says that a pseudonym belongs to the key that was asked for. */
export function foundByPlainKey<Found extends Outcome>(outcome: Found): Found {
  if (outcome.plainKey !== undefined || outcome.verified === undefined) return outcome;
  return { ...outcome, verified: false, unchecked: [...(outcome.unchecked ?? []), 'plainKey'] };
}

/** Two members may use one plain key for different records, so another member's must not pass for the caller's own. */
export function withoutPlain(outcome: Outcome): Outcome {
  if (outcome.plain === undefined && outcome.plainKey === undefined) return outcome;
  const { plain: _record, plainKey: _key, ...masked } = outcome;
  return masked;
}
