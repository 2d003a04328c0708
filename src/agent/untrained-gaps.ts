/** Finds the gaps with which a model's score can reject, but not approve. */
import { fieldValue } from '../records/fields.ts';
import type { ProposalData } from '../records/proposals.ts';
import type { RecordData } from '../records/reader.ts';
import type { Model } from './model.ts';

const NONE: readonly string[] = [];

/**
 * Returns the gaps that the model reports itself. If there are none, it returns a window that has no value because the sender has left a
 * field out. A model would take such a record for a first one, whatever its training was.
 */
export function untrainedGapsOf(
  model: Pick<Model, 'reader' | 'absentIn'>,
  item: ProposalData & RecordData,
): readonly string[] {
  const own = model.absentIn?.(item) ?? NONE;
  if (own.length > 0 || item.absenceOf === undefined || model.reader === undefined) return own;
  const { fields } = model.reader;
  for (let i = 0; i < fields.length; i++) {
    const { path, isOptional } = fields[i]!;
    if (isOptional && item.absenceOf(path) === 'feigned' && fieldValue(item, path) === undefined) return [path];
  }
  return NONE;
}
