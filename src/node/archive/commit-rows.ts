import { equalBytes } from '../../common/bytes.ts';
import { type CommitVotes, UNKNOWN_LOGIT } from '../../consensus/focus/vote-notes.ts';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import type { ProposalList } from '../../protocol/blocks/proposal-list.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import { decodeEntry, entryBytes, writeEntry } from '../../protocol/proofs/archive-entry.ts';
import type { Commit } from '../../protocol/types.ts';
import { type DecisionSources, lacksBody, UNKNOWN_PROPOSER } from './archived-decision.ts';
import type { Indexes } from './indexes.ts';
import type { SegmentWriter } from './segment-writer.ts';
import type { Want } from './wanted.ts';

/** An executed commit, with everything that the archive keeps of it. */
export interface DecidedRows {
  readonly commit: Commit;
  readonly digest: Uint8Array;
  readonly decisions: DecisionList;
  readonly proposals: ProposalList;
  readonly votes: CommitVotes;
}

/** True if a segment ends with this commit. */
export function endsSegment({ index, committeeHash, nextCommitteeHash }: Commit, segmentCommits: number): boolean {
  return index % segmentCommits === 0 || !equalBytes(committeeHash, nextCommitteeHash);
}

/**
 * Writes and indexes the decisions of a commit. `clientOf` gives the name of the client of decision `i`, or an empty one. Returns what the
 * rows lack, because a snapshot has neither the bodies of open records nor the notes on their votes.
 */
export function writeRows(
  sources: Pick<DecisionSources, 'kernels' | 'bodiesUpToMs'>,
  writer: Pick<SegmentWriter, 'add'>,
  indexes: Pick<Indexes, 'add'>,
  { commit, decisions, proposals, votes }: DecidedRows,
  clientOf: (i: number) => string,
): Set<Want> {
  const lacking = new Set<Want>();
  if (decisions.length === 0) return lacking;
  const { validators, proposers, ballots, rounds, models, logits } = votes;
  const { index, timestampMs } = commit;
  const entries = { index, timestampMs, validators, proposers, ballots, leaves: decisions.leaves };
  const entry = new Uint8Array(entryBytes(validators));
  const view = new DataView(entry.buffer);
  const hasAllVotes = !logits.includes(UNKNOWN_LOGIT);
  const known = hasAllVotes ? logits : logits.map((logit) => Math.max(0, logit));
  const note = { round: 0, kind: '', client: '', models, logits: known };
  for (let i = 0; i < decisions.length; i++) {
    const payload = proposals.payloads[i]!;
    const position = proposals.positions[i]!;
    const isRecord = isRecordKind(proposals.kindOf(i));
    // Other proposals stay in the block log alone. Gradients, for example, would fill the disk.
    const body = isRecord ? payload.bodyOf(position) : undefined;
    writeEntry(entry, view, entries, i, payload, position);
    const bodiless = isRecord && body === undefined ? decodeEntry(entry, validators) : undefined;
    const lacksRecord = bodiless !== undefined && lacksBody(sources, bodiless, undefined);
    const lacksVotes = !hasAllVotes && logits.slice(i * validators, (i + 1) * validators).includes(UNKNOWN_LOGIT);
    note.round = lacksRecord || lacksVotes ? 0 : rounds[i]!;
    if (lacksRecord) lacking.add('records');
    if (note.round === 0 && proposers[i] !== UNKNOWN_PROPOSER) lacking.add('details');
    note.kind = payload.statedKindOf(position) ?? '';
    note.client = clientOf(i);
    writer.add(entry, note, body, i * validators);
    indexes.add(entry);
  }
  return lacking;
}
