/** Makes the outcomes that clients get from the decisions of a node. */
import type { Details, Outcome } from '../../api/outcome.ts';
import type { Review } from '../../api/review.ts';
import { RECEIPT, receiptName } from '../../app/application.ts';
import { readRecord, saltIn } from '../../app/record-format.ts';
import { toHex } from '../../bytes.ts';
import type { NodeProblem } from '../../client/messages.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import { cursorText } from '../../protocol/cursor.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import type { Archivist } from '../archive/archivist.ts';
import { type ProofSources, proofAt } from '../history/proofs.ts';
import { type Found, parseId } from './lookup.ts';

export interface OutcomeParts extends ProofSources {
  readonly archivist: Archivist;
  readonly reviewOf: (decision: ArchivedDecision, withEvidence: boolean) => Review | undefined;
  /** The reason why no decision can be made now. */
  readonly problem: () => NodeProblem | null;
}

export interface OutcomeDetails extends Details {
  /** Prefers the archive proof. */
  readonly sealed?: boolean | undefined;
  /** The proof must show the record's key. Without the body, only an archive proof does. */
  readonly showsKey?: boolean;
}

export class Outcomes {
  readonly #parts: OutcomeParts;

  constructor(parts: OutcomeParts) {
    this.#parts = parts;
  }

  /** Throws the codes of the archive. */
  of(found: Found, details: OutcomeDetails = {}): Outcome {
    if (found.state !== 'decided') {
      const problem = this.#parts.problem();
      return { id: toHex(found.id), state: 'PENDING', accepted: false, ...(problem && { problem }) };
    }
    const { decided, commit, isFinal, archived } = found;
    const { decision, reason, confidence, receipt } = decided;
    const { votes = false, proof = details.sealed === true } = details;
    if (archived === undefined && commit > 0 && votes) this.#parts.archivist.reader.requireComplete();
    const sealed = details.sealed || (details.showsKey && proof && archived?.proposal() === undefined);
    const winner = archived && this.#winnerOver(archived);
    const review = archived && this.#parts.reviewOf(archived, proof);
    const proved = proof && isFinal && archived ? proofAt(this.#parts, archived.cursor, sealed) : undefined;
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
      ...(archived && this.#archivedFields(archived, votes)),
      ...(proved && proved.length > 0 && { proof: proved }),
    };
  }

  /** An outcome with archive proofs, whose proofs now lead to the checkpoint of a range. */
  async covered(outcome: Outcome, range: string): Promise<Outcome> {
    const { checkpoints, reader } = this.#parts.archivist;
    if (outcome.proof === undefined) return outcome;
    const proof = await checkpoints.cover(outcome.proof, outcome.commit!, range);
    const { review } = outcome;
    if (review?.evidence === undefined) return { ...outcome, proof };
    const { cursor } = reader.byId(parseId(review.ruling!))!;
    const ofRuling = await checkpoints.cover(proofAt(this.#parts, cursor, true)!, cursor.commit, range);
    return { ...outcome, proof, review: { ...review, evidence: { ...review.evidence, proof: ofRuling } } };
  }

  #archivedFields(archived: ArchivedDecision, withVotes: boolean): Partial<Outcome> {
    const { kind, proposer, client, entry } = archived;
    const proposal = withVotes || entry.keyHash !== undefined ? archived.proposal()?.proposal : undefined;
    const record = proposal && readRecord(this.#parts.kernels, proposal);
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

  /** The proposal that has the key of a record that was not carried out. */
  #winnerOver({ entry: { decided, keyHash } }: ArchivedDecision): Uint8Array | undefined {
    const isLoser = decided.decision !== 'APPROVED' || decided.receipt !== RECEIPT.OK;
    return isLoser && keyHash !== undefined ? this.#parts.archivist.keys.winner(keyHash) : undefined;
  }
}
