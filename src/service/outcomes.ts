/** Makes the outcomes that clients get from the decisions of a node. */

import { RECEIPT, receiptName } from '../app/application.ts';
import { RULING_KIND, readRecord, saltIn } from '../app/record-format.ts';
import type { NodeProblem } from '../client/messages.ts';
import { commonCodeOf } from '../client/node-problems.ts';
import type { Details, Evidence, Outcome } from '../client/outcome.ts';
import type { Review, RulingEvidence } from '../client/review.ts';
import { toHex } from '../common/bytes.ts';
import type { Cause } from '../common/cause.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { NodeParts } from '../member/host.ts';
import type { Owners } from '../member/owners/owners.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { Policies } from '../member/policies/policies.ts';
import { idOf, isUndecided } from '../member/review/rulings.ts';
import type { Standing, Standings } from '../member/review/standing.ts';
import type { Screening } from '../node/admission/screening.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import type { Archivist } from '../node/archive/archivist.ts';
import type { Proofs } from '../node/history/proofs.ts';
import { CONFIDENCE_MAX } from '../protocol/constants.ts';
import { cursorText } from '../protocol/cursor.ts';
import { decisionCommitOf } from '../protocol/proofs/proof.ts';
import type { Found } from './lookup.ts';

export interface OutcomeParts extends Pick<NodeParts, 'agent'> {
  readonly kernels: Kernels;
  readonly policies: Pick<Policies, 'causeOf'> | undefined;
  readonly screening: Pick<Screening, 'limitOn'>;
  readonly proofs: Proofs;
  readonly archivist: Archivist;
  readonly standings: Pick<Standings, 'of' | 'whileOpen'>;
  readonly owners: Pick<Owners, 'clientAt'>;
  /** The reason why no decision can be made now. */
  readonly problem: () => NodeProblem | null;
}

export interface OutcomeDetails extends Details {
  /** Adds the cause of a record without `YES`. Lists leave it out, so that all members list the same. */
  readonly showsCause?: boolean;
  /** Prefers the archive proof. */
  readonly sealed?: boolean | undefined;
  /** The caller has named the record's key, so the proofs must show it even if the record is deleted. */
  readonly showsKey?: boolean;
  /** Shows the record as it was before its ruling. */
  readonly isBeforeRuling?: boolean | undefined;
  /** Leaves out what the outcome says about records that are hidden from the caller. */
  readonly visibility?: Visibility | undefined;
}

export class Outcomes {
  readonly #parts: OutcomeParts;

  constructor(parts: OutcomeParts) {
    this.#parts = parts;
  }

  /** `knownKey`: the record's key, if the caller has it. That saves reading its body. Throws the codes of the archive. */
  of(found: Found, details: OutcomeDetails = {}, knownKey?: string): Outcome {
    if (found.state !== 'decided') {
      const problem = this.#parts.problem();
      return {
        id: toHex(found.id),
        state: 'PENDING',
        act: 'NOT_YET',
        accepted: false,
        ...(problem && { problem: commonCodeOf(problem) }),
      };
    }
    const { standings, archivist } = this.#parts;
    const { decided, commit, isFinal, archived } = found;
    const { decision, reason, confidence, receipt } = decided;
    const accepted = isFinal && decision === 'APPROVED' && receipt === RECEIPT.OK;
    const outcome: Outcome = {
      id: toHex(decided.id),
      state: isFinal ? 'FINAL' : 'DECIDED',
      // Without its entry, this node cannot tell whether an undecided record has a case.
      act: accepted ? 'YES' : isFinal && reason !== 'SPLIT' ? 'NO' : 'NOT_YET',
      accepted,
      decision,
      reason,
      confidence: confidence / CONFIDENCE_MAX,
      commit,
      ...(decision === 'APPROVED' && { execution: receiptName(receipt) }),
    };
    const { votes = false, proof = details.sealed === true } = details;
    if (archived === undefined) {
      if (commit > 0 && votes) archivist.reader.requireSettled();
      if (commit > 0) archivist.reader.requireCommit(commit);
      return commit === 0 && details.showsCause ? { ...outcome, cause: { code: 'TIMEOUT' } } : outcome;
    }
    const standing = details.isBeforeRuling ? standings.whileOpen(archived) : standings.of(archived);
    const { act, winner, review } = standing;
    const cause = details.showsCause && act !== 'YES' ? this.#causeOf(archived, standing, details) : undefined;
    const whole = Object.assign(
      outcome,
      cause ? { act, cause } : { act },
      winner && { winner: toHex(winner.id), ...(winner.isCopy && { copyOf: toHex(winner.id) }) },
      review && { review },
      this.#archivedFields(archived, votes, standing.isClaim === true, knownKey),
      proof && isFinal && this.#proofsOf(archived, standing, details),
    );
    return details.visibility?.shown(whole) ?? whole;
  }

  #causeOf(
    archived: ArchivedDecision,
    { review, winner }: Standing,
    { visibility }: OutcomeDetails,
  ): Cause | undefined {
    const cause = archived.isCarriedOut ? undefined : this.#parts.policies?.causeOf(archived);
    if (cause && review?.answer === 'REJECT') return { code: 'REVIEW_REJECTS' };
    if (cause && winner) return { code: 'KEY_TAKEN' };
    const limit = cause?.code === 'VETO' && this.#parts.screening.limitOn(archived, cause.rule, !visibility);
    return limit ? { ...cause, limit } : cause;
  }

  /** An outcome with archive proofs, whose proofs now lead to the checkpoint of a range. */
  async covered(outcome: Outcome, range: string): Promise<Outcome> {
    const { checkpoints } = this.#parts.archivist;
    const cover = (proof: Uint8Array): Promise<Uint8Array> =>
      checkpoints.cover(proof, decisionCommitOf(proof).commit, range);
    const coverRuling = async (ruling: RulingEvidence): Promise<RulingEvidence> => ({
      ...ruling,
      proof: await cover(ruling.proof),
    });
    const { proof, review, evidence } = outcome;
    if (proof === undefined) return outcome;
    const { winnerProof, rejection } = evidence ?? {};
    const others = {
      ...(winnerProof && { winnerProof: await cover(winnerProof) }),
      ...(rejection && { rejection: await coverRuling(rejection) }),
    };
    return {
      ...{ ...outcome, proof: await cover(proof) },
      ...(review?.evidence && { review: { ...review, evidence: await coverRuling(review.evidence) } }),
      ...(evidence && { evidence: { ...evidence, ...others } }),
    };
  }

  /** `isClaim`: the validators voted by a ruling, so their votes name no model. */
  #archivedFields(
    archived: ArchivedDecision,
    withVotes: boolean,
    isClaim: boolean,
    knownKey?: string,
  ): Partial<Outcome> {
    const { kind, proposer, entry, recordConfidence } = archived;
    // A row that came from peers has no name. No client has handed in a claim or a ruling, although they have owners.
    const isOfClient = !isClaim && kind !== RULING_KIND;
    const client =
      archived.client || (isOfClient ? this.#parts.owners.clientAt(archived.cursor, entry.decided.id) : '');
    const mask = this.#parts.agent.readers.maskOf(kind);
    const lacksKey = entry.keyHash !== undefined && (knownKey === undefined || mask !== undefined);
    const proposal = withVotes || lacksKey ? archived.proposal()?.proposal : undefined;
    const record = proposal && readRecord(this.#parts.kernels, proposal);
    const plain = record && mask?.open(record);
    const key = record?.key ?? knownKey;
    return {
      ...(kind !== '' && { kind }),
      ...(key !== undefined && { key }),
      ...(plain?.key !== undefined && { plainKey: plain.key }),
      ...(recordConfidence !== undefined && { recordConfidence }),
      decidedMs: entry.timeMs,
      cursor: cursorText(archived.cursor),
      ...(proposer !== '' && { proposer }),
      ...(client !== '' && { client }),
      ...(withVotes && { votes: isClaim ? archived.votes.map((vote) => ({ ...vote, model: '' })) : archived.votes }),
      ...(withVotes && record && { record, salt: saltIn(proposal), expiryMs: proposal.expiryMs }),
      ...(withVotes && plain && { plain: mask!.disclosure(record, plain) }),
    };
  }

  /** The proof of a decision, and those of the ruling and the winner that its standing rests on. */
  #proofsOf(archived: ArchivedDecision, standing: Standing, details: OutcomeDetails): Partial<Outcome> {
    const { sealed = false, showsKey = false, votes } = details;
    const { review, own, winner } = standing;
    // Without a head, only an archive proof shows the hash of a key, or that there is none.
    const prove = (decision: ArchivedDecision, needsKey: boolean): { proof?: Uint8Array; head?: Uint8Array } => {
      const head = needsKey ? decision.stripped() : undefined;
      const proof = this.#parts.proofs.at(decision.cursor, sealed || (needsKey && head === undefined));
      if (proof === undefined) this.#parts.archivist.requireProof(decision.cursor.commit);
      return { ...(proof && proof.length > 0 && { proof }), ...(head && { head }) };
    };
    const won = review !== undefined || isUndecided(archived) || winner?.isCopy ? winner?.decision : undefined;
    const hasKey = archived.entry.keyHash !== undefined && (showsKey || archived.proposal() !== undefined);
    const { proof, head } = prove(archived, hasKey || own !== undefined || won !== undefined);
    if (proof === undefined) return {};
    const ofWinner = won && prove(won, true);
    const copied = votes && winner?.isCopy ? won?.proposal()?.proposal : undefined;
    const ofRuling = own?.content && prove(own.decision, false).proof;
    const ruling = ofRuling && {
      proof: ofRuling,
      attempt: own.content.attempt,
      salt: own.content.salt,
      expiryMs: own.decision.entry.expiryMs,
    };
    const isNamed = own !== undefined && idOf(own.decision) === review?.ruling;
    const evidence: Evidence = {
      ...(head && { head }),
      ...(ofWinner?.proof && { winnerProof: ofWinner.proof }),
      ...(ofWinner?.head && { winnerHead: ofWinner.head }),
      ...(copied && { winnerSalt: saltIn(copied) }),
      ...(ruling && !isNamed && own.content.answer === 'reject' && { rejection: ruling }),
    };
    return {
      proof,
      ...(Object.keys(evidence).length > 0 && { evidence }),
      ...(ruling && isNamed && { review: { ...(review as Review), evidence: ruling } }),
    };
  }
}
