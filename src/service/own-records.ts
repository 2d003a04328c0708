/** Finds this member's record under a key. Members share the keys of a kind, so two of them may each have a payment 1001. */

import type { Owners } from '../member/owners/owners.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { Standings } from '../member/review/standing.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import type { ArchiveReader } from '../node/archive/reader.ts';
import { MAX_SEARCHED_UNDER_KEY } from './lookup.ts';

export interface OwnRecordParts {
  readonly archive: ArchiveReader;
  readonly standings: Pick<Standings, 'of'>;
  readonly owners: Pick<Owners, 'at'>;
  /** This member's name, which new keys do not change. Undefined outside the committee. */
  readonly name: () => string | undefined;
}

/** The decision on the proposal that a client has sent. After a ruling, any validator may propose the record again under a new id. */
export function firstProposalOf({ standings }: OwnRecordParts, decision: ArchivedDecision): ArchivedDecision {
  const { isClaim, first } = standings.of(decision);
  return isClaim ? first! : decision;
}

/** A record is this member's if the member has proposed it, or if a client has sent it to this node. */
export function isOwnRecord(parts: OwnRecordParts, decision: ArchivedDecision): boolean {
  return (
    parts.owners.at(decision.cursor, decision.decided.id).length > 0 ||
    firstProposalOf(parts, decision).proposer === parts.name()
  );
}

/**
 * `found` if it is about a record of this member, or else the newest such decision under its key. Throws the codes of the archive.
 */
export function ownUnderKey(
  parts: OwnRecordParts,
  found: ArchivedDecision,
  visibility: Visibility | undefined,
): ArchivedDecision | undefined {
  if (isOwnRecord(parts, found)) return found;
  const own = parts.archive
    .byKey(found.entry.keyHash!)
    .take(MAX_SEARCHED_UNDER_KEY)
    .find((each) => visibility?.sees(each) !== false && isOwnRecord(parts, each));
  return own?.hasRecordOf(found) === true ? found : own;
}
