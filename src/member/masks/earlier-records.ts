/**
 * Compares a new mask with the records that this member has sent before. A home from a backup has no other trace of a lost secret.
 *
 * A new mask gets `MASK_CHANGED` if it cannot reproduce the member's newest approved record of the kind. Deleted decisions escape this
 * check.
 */
import { MASK_FIELD } from '../../app/masked-format.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import { isPqError } from '../../common/errors.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import type { ArchiveReader } from '../../node/archive/reader.ts';
import { type Cursor, compareCursors } from '../../node/archive/segment.ts';
import { namedValue } from '../../protocol/named-value.ts';
import { Column } from '../../records/column.ts';
import type { Mask } from '../../records/mask.ts';
import { isUndecided, type Rulings } from '../review/rulings.ts';

/** `different`: another mask has made the member's newest record. `deleted`: the content of that record is gone. */
export type Comparison = 'equal' | 'different' | 'deleted';

export interface EarlierRecordsParts {
  readonly archive: ArchiveReader;
  readonly rulings: Pick<Rulings, 'isReviewed' | 'on'>;
}

/** Returns the result, or the cursor at which the search goes on. Without a record, the mask counts as equal. Throws the codes of the archive. */
export function compareMask(
  { archive, rulings }: EarlierRecordsParts,
  mask: Mask,
  member: string,
  cursor: Cursor | undefined,
): Comparison | Cursor {
  const { decisions, next } = archive.proposedBefore(cursor, { member, kind: mask.kind });
  for (const decision of decisions) {
    const mayBeApproved = rulings.isReviewed(decision) && rulings.on(decision)?.content?.answer !== 'reject';
    if (!(decision.isCarriedOut || mayBeApproved) || followsForeignCase(archive, decision)) continue;
    const record = decision.record();
    if (record === undefined) return 'deleted';
    if (record.data[MASK_FIELD] !== undefined) return isMadeBy(mask, record) ? 'equal' : 'different';
  }
  return next ?? 'equal';
}

/** Any validator may propose a record again after a ruling. Such a record has the mask of the member that sent it first. */
function followsForeignCase(archive: ArchiveReader, { entry, cursor, proposer }: ArchivedDecision): boolean {
  if (entry.keyHash === undefined) return false;
  return archive
    .byKey(entry.keyHash)
    .some((other) => isUndecided(other) && other.proposer !== proposer && compareCursors(other.cursor, cursor) < 0);
}

/** The right secret is not enough, because another mode or shared secret gives other pseudonyms too. Fields may have been added or removed. */
function isMadeBy(mask: Mask, record: JsonRecord): boolean {
  const plain = mask.open(record);
  if (plain === undefined || (plain.key !== undefined && mask.keyOf(plain.key) !== record.key)) return false;
  try {
    const { data } = mask.outer(plain);
    return mask.modes.keys().every((path) => {
      const { steps } = new Column(path, 'value');
      const earlier = namedValue(record.data, steps);
      return earlier === undefined || JSON.stringify(earlier) === JSON.stringify(namedValue(data, steps));
    });
  } catch (error) {
    // A field that the mask has named only since may be unusable in this record.
    if (isPqError(error, 'RECORD_VALUE')) return true;
    throw error;
  }
}
