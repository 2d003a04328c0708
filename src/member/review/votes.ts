/** This node's votes on rulings, and on records that people or rulings have answered. They read only what the node has stored. */

import { isRulingKey, type JsonRecord, RULING_KIND, readRecord, saltIn } from '../../app/record-format.ts';
import { type Ruling, readBegin, readRuling } from '../../app/ruling-format.ts';
import { equalBytes, fromHex, toHex } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { isRecordKind, POOLED_RECORD_KIND } from '../../protocol/constants.ts';
import { MAX_ATTEMPT } from './limits.ts';
import type { Reviews } from './reviews.ts';
import type { RulingsParts } from './rulings.ts';

/** Votes by rule, as P(should be rejected). */
export const [FOR, ABSTAIN, AGAINST] = [0, 0.5, 1];

export interface ReviewVoter {
  /** The problem with a client's proposal: only validators make rulings. Null if there is none. */
  problemOf(payload: Payload, position: number): PqError | null;
  /** P(should be rejected) of a proposal that this node's models must not judge. Undefined for all others. */
  ruleOn(payload: Payload, position: number): number | undefined;
}

export class ReviewVotes implements ReviewVoter {
  readonly #parts: RulingsParts;
  readonly #reviews: Reviews;

  constructor(parts: RulingsParts, reviews: Reviews) {
    this.#parts = parts;
    this.#reviews = reviews;
  }

  problemOf(payload: Payload, position: number): PqError | null {
    if (
      this.#reserved(payload, position) === undefined ||
      this.#reviews.attempts.isOwn(toHex(payload.at(position).bytes))
    )
      return null;
    const message = `Only validators propose records of the kind ${RULING_KIND}. Answer a case with pq review, or choose another kind.`;
    return new PqError('KIND_RESERVED', message, { kind: RULING_KIND });
  }

  ruleOn(payload: Payload, position: number): number | undefined {
    const record = this.#reserved(payload, position);
    if (record === undefined) return this.#onRecord(payload, position);
    if (record === null) return AGAINST;
    const kind = readBegin(record);
    if (kind !== undefined) return this.#reviews.beginning.isReady(kind) ? FOR : ABSTAIN;
    const ruling = readRuling(record);
    if (ruling === undefined) return AGAINST;
    try {
      return this.#onRuling(ruling, saltIn(payload.at(position).proposal));
    } catch (error) {
      // A damaged archive must not cost the other proposals of the block their votes.
      if (isPqError(error, 'ARCHIVE_DAMAGED') || isPqError(error, 'NODE_STARTING')) return ABSTAIN;
      throw error;
    }
  }

  /** The vote does not depend on who proposed the ruling or the record, because any member can copy a proposal. */
  #onRuling({ of, answer, attempt }: Ruling, salt: Uint8Array): number {
    const reviews = this.#reviews;
    const ruled = this.#parts.archive.byId(fromHex(of));
    const first = ruled && reviews.caseOf(ruled);
    const open = first && reviews.book.get(toHex(first.decided.id));
    if (open === undefined || open.isClaiming || !reviews.hasReadAll) return ABSTAIN;
    const own = open.unruled === undefined ? reviews.approvals.voteOn(open, answer) : 'reject';
    if (own === undefined) return ABSTAIN;
    if (own !== answer) return AGAINST;
    // Only with these values can a ruling be read from its id, once its body is deleted.
    const isUsual = attempt >= 0 && attempt <= MAX_ATTEMPT && equalBytes(salt, reviews.rulings.saltOf(ruled!));
    return isUsual ? FOR : ABSTAIN;
  }

  /** A record that a ruling has approved claims its key. One that a person has rejected here gets no approval from this node's models. */
  #onRecord(payload: Payload, position: number): number | undefined {
    const { book, findings, tracker } = this.#reviews;
    const kind = payload.kinds[position]!;
    if (!book.hasKeys && !findings.hasRejectedKeys) return undefined;
    if (!isRecordKind(kind) || payload.senderBytes(position) === 0) return undefined;
    const sender = payload.senderOf(position);
    if (book.underKey(sender).size === 0 && !findings.mayHaveRejected(sender)) return undefined;
    const textHash = tracker.textHashOf(payload.at(position).proposal);
    if (book.withText(textHash)?.isClaiming === true) return FOR;
    if (findings.lastOn(textHash)?.answer !== 'reject') return undefined;
    // An abstention brings the record before people again. By pooled score, it could help to approve.
    return kind === POOLED_RECORD_KIND ? AGAINST : ABSTAIN;
  }

  /**
   * The record of a proposal that no model may judge; null if it cannot be read. Undefined for all other proposals. A node without reviews
   * leaves the kind to its clients, except for the keys of rulings.
   */
  #reserved(payload: Payload, position: number): JsonRecord | null | undefined {
    if (payload.statedKindOf(position) !== RULING_KIND) return undefined;
    const record = readRecord(this.#parts.kernels, payload.at(position).proposal);
    return this.#reviews.isOn || (record !== null && isRulingKey(record.kind, record.key)) ? record : undefined;
  }
}
