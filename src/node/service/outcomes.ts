/** Makes the outcomes that clients get from the decisions of a node. */

import type { Details, FinalOutcome, Outcome } from '../../api/outcome.ts';
import { RECEIPT, receiptName } from '../../app/application.ts';
import { readRecord } from '../../app/record-format.ts';
import { toHex } from '../../bytes.ts';
import type { DecidedProposal } from '../../client/messages.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import { cursorText } from '../../protocol/cursor.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import { proofAt } from '../history/proofs.ts';
import { saltIn } from './record-maker.ts';
import type { ServiceParts } from './service.ts';

/** A decision, and its entry in the archive. A proposal that expired outside any commit has commit 0 and no entry. */
interface Known {
  readonly decided: DecidedProposal;
  readonly commit: number;
  readonly isFinal: boolean;
  readonly archived: ArchivedDecision | undefined;
}

export interface OutcomeDetails extends Details {
  /** Prefers the archive proof. */
  readonly sealed?: boolean | undefined;
}

export function decidedOutcome(parts: ServiceParts, known: Known, details: OutcomeDetails = {}): Outcome {
  const { decided, commit, isFinal, archived } = known;
  const { decision, reason, confidence, receipt } = decided;
  const { votes = false, sealed = false, proof = sealed } = details;
  const winner = archived && winnerOver(parts, archived);
  const review = archived && parts.reviews.of(archived, proof);
  const proved = proof && isFinal && archived ? proofAt(parts, archived.cursor, sealed) : undefined;
  return {
    id: toHex(decided.id),
    state: isFinal ? 'FINAL' : 'DECIDED',
    accepted: isFinal && decision === 'APPROVED' && receipt === RECEIPT.OK,
    decision,
    reason,
    confidence: confidence / CONFIDENCE_MAX,
    commit,
    ...(decision === 'APPROVED' && { execution: receiptName(receipt) }),
    ...(winner && { winner: toHex(winner) }),
    ...(review && { review }),
    ...(archived && archivedFields(parts, archived, votes)),
    ...(proved && proved.length > 0 && { proof: proved }),
  };
}

/** The outcome of an archived decision that is final. */
export function finalOutcome(parts: ServiceParts, archived: ArchivedDecision, details: Details): FinalOutcome {
  const known = { decided: archived.decided, commit: archived.cursor.commit, isFinal: true, archived };
  return decidedOutcome(parts, known, details) as FinalOutcome;
}

function archivedFields({ kernels }: ServiceParts, archived: ArchivedDecision, withVotes: boolean): Partial<Outcome> {
  const { kind, proposer, client, entry } = archived;
  const proposal = withVotes || entry.keyHash !== undefined ? archived.proposal()?.proposal : undefined;
  const record = proposal && readRecord(kernels, proposal);
  return {
    ...(kind !== '' && { kind }),
    ...(record?.key !== undefined && { key: record.key }),
    decidedMs: entry.timeMs,
    cursor: cursorText(archived.cursor),
    ...(proposer !== '' && { proposer }),
    ...(client !== '' && { client }),
    ...(withVotes && { votes: archived.votes }),
    ...(withVotes && record && { record, salt: saltIn(proposal), expiryMs: proposal.expiryMs }),
  };
}

/** The proposal that has the key of a record that was not carried out. Validators reject a record whose key only their archives remember. */
function winnerOver({ archivist: { keys } }: ServiceParts, { entry }: ArchivedDecision): Uint8Array | undefined {
  const { decision, receipt } = entry.decided;
  const isLoser =
    decision === 'CONFLICT' || receipt === RECEIPT.KEY_EXISTS || (decision === 'REJECTED' && keys.areGuarded);
  return isLoser && entry.keyHash !== undefined ? keys.winner(entry.keyHash) : undefined;
}
