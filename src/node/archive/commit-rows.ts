import { equalBytes } from '../../bytes.ts';
import type { CommitVotes } from '../../consensus/focus/vote-notes.ts';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import { statedKind } from '../../protocol/blocks/stated-kind.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import { entryBytes, writeEntry } from '../../protocol/proofs/archive-entry.ts';
import type { Commit, IdentifiedProposal } from '../../protocol/types.ts';
import type { Indexes } from './indexes.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** An executed commit, with everything that the archive keeps of it. */
export interface DecidedRows {
  readonly commit: Commit;
  readonly digest: Uint8Array;
  readonly decisions: DecisionList;
  readonly proposals: readonly Pick<IdentifiedProposal, 'proposal'>[];
  readonly votes: CommitVotes;
}

/** True if a segment ends with this commit. */
export function endsSegment({ index, committeeHash, nextCommitteeHash }: Commit, segmentCommits: number): boolean {
  return index % segmentCommits === 0 || !equalBytes(committeeHash, nextCommitteeHash);
}

/** Writes and indexes the decisions of a commit. `clientOf` gives the name of the client of decision `i`, or an empty one. */
export function writeRows(
  writer: SegmentWriter,
  indexes: Indexes,
  { commit, decisions, proposals, votes }: DecidedRows,
  clientOf: (i: number) => string,
): void {
  if (decisions.length === 0) return;
  const { validators, proposers, ballots, rounds, models, logits } = votes;
  const { index, timestampMs } = commit;
  const entries = { index, timestampMs, validators, proposers, ballots, leaves: decisions.leaves };
  const entry = new Uint8Array(entryBytes(validators));
  const view = new DataView(entry.buffer);
  const note = { round: 0, kind: '', client: '', models, logits };
  for (let i = 0; i < decisions.length; i++) {
    const { proposal } = proposals[i]!;
    // Other proposals stay in the block log alone. Gradients, for example, would fill the disk.
    const body = isRecordKind(proposal.kind) && proposal.body.length > 0 ? proposal.body : undefined;
    writeEntry(entry, view, entries, i, proposal);
    note.round = rounds[i]!;
    note.kind = (body && statedKind(body)) ?? '';
    note.client = clientOf(i);
    writer.add(entry, note, body, i * validators);
    indexes.add(entry);
  }
}
