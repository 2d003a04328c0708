/** A veto is the member's own `NO`, so `propose` answers with it. */
import type { JsonRecord } from '../app/record-format.ts';
import type { Cause } from '../common/cause.ts';
import { isPqError } from '../common/errors.ts';
import { isJsonObject } from '../common/json.ts';
import type { Outcome } from './outcome.ts';

/** The outcome for the error of a veto. Throws any other error. */
export function vetoedOutcome(error: unknown, { kind, key }: JsonRecord): Outcome {
  if (!isPqError(error, 'RECORD_VETOED')) throw error;
  const { rule, limit } = error.data;
  const cause: Cause = {
    code: 'VETO',
    ...(typeof rule === 'string' && { rule }),
    message: error.message,
    ...(isJsonObject(limit) && { limit }),
  };
  return { id: '', state: 'FINAL', act: 'NO', accepted: false, decision: 'REFUSED', cause, kind, ...(key && { key }) };
}
