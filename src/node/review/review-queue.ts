/** Answers the calls of clients about reviews. */
import type { Outcome } from '../../api/outcome.ts';
import type { ListReviewsOptions, Review, ReviewAnswer, ReviewCase, ReviewPage } from '../../api/review.ts';
import { SALT_BYTES } from '../../app/record-format.ts';
import { type Answer, readRuling } from '../../app/ruling-format.ts';
import { fromHex, toHex } from '../../bytes.ts';
import { PqError } from '../../errors.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import type { ArchiveReader } from '../archive/reader.ts';
import type { Cursor } from '../archive/segment.ts';
import type { Freshness } from '../service/freshness.ts';
import { type Case, compareCursors } from './case-book.ts';
import { isUndecided } from './case-tracker.ts';
import { DEFAULT_PAGE_CASES, MAX_PAGE_CASES } from './limits.ts';
import type { Reviews } from './reviews.ts';

const ANSWERS = { approve: 'APPROVE', reject: 'REJECT' } as const satisfies Record<Answer, ReviewAnswer>;
const ENDED_BY = {
  VETO: 'Members with enough stake have refused to approve this record',
  DEADLINE: 'The deadline of this case has passed',
  OVERFLOW: 'The queue had no room for this case',
} as const;

export interface ReviewQueueParts {
  readonly reviews: Reviews;
  readonly archive: ArchiveReader;
  readonly freshness: Pick<Freshness, 'require'>;
  readonly proofAt: (cursor: Cursor) => Uint8Array | undefined;
  /** The outcome of a decision with its votes, its record and its review. */
  readonly outcomeOf: (decision: ArchivedDecision, withProofs: boolean) => Outcome;
  /** Keeps a person's finding as a label to learn from. */
  readonly label: (id: string, reject: boolean) => Promise<void>;
}

export class ReviewQueue {
  readonly #parts: ReviewQueueParts;

  constructor(parts: ReviewQueueParts) {
    this.#parts = parts;
  }

  /** The review of a decision; undefined if it has none. Throws the codes of the archive. */
  of(decision: ArchivedDecision, withEvidence = false): Review | undefined {
    if (!isUndecided(decision)) return undefined;
    const { reviews, archive, proofAt } = this.#parts;
    const { tracker, book } = reviews;
    const { kind, cursor, entry } = decision;
    const id = toHex(entry.decided.id);
    const isReviewed = tracker.isReviewed(decision);
    const deadline = isReviewed && { deadlineMs: reviews.deadlineOf({ kind, openedMs: entry.timeMs }) };
    const rulingId = tracker.rulingOn(id);
    const ruling = rulingId && archive.byId(rulingId);
    const begin = ruling && kind !== '' ? tracker.beginOf(kind) : undefined;
    const isAfterBegin = begin !== undefined && compareCursors(cursor, begin) > 0;
    if (ruling && isAfterBegin && ruling.cursor.commit > cursor.commit && ruling.cursor.commit <= archive.finalCommit)
      return {
        state: 'RULED',
        ...deadline,
        ...rulingFields(ruling, withEvidence ? proofAt(ruling.cursor) : undefined),
      };
    if (!isReviewed) return undefined;
    const isUnread = compareCursors(cursor, book.head.cursor!) > 0;
    return { state: isUnread || book.get(id) !== undefined ? 'OPEN' : 'CLOSED', ...deadline };
  }

  /** True if a repeated record gets this decision again: its case is open, or has a ruling. */
  stands(decision: ArchivedDecision): boolean {
    return (this.of(decision)?.state ?? 'CLOSED') !== 'CLOSED';
  }

  /** Throws `REVIEW_QUERY`. */
  list({ unanswered = false, limit = DEFAULT_PAGE_CASES, after }: ListReviewsOptions = {}): ReviewPage {
    const { reviews, archive } = this.#parts;
    if (!Number.isInteger(limit) || limit < 1 || limit > MAX_PAGE_CASES)
      throw new PqError('REVIEW_QUERY', `The limit is a whole number from 1 to ${MAX_PAGE_CASES}.`, { limit });
    const place = after === undefined ? ['', '0', '0'] : /^(\d{1,15})\.(\d{1,8})$/.exec(after);
    if (place === null) throw new PqError('REVIEW_QUERY', 'Continue after the `next` of the previous page.');
    const start = { commit: Number(place[1]), position: Number(place[2]) };
    const isListed = (open: Case): boolean =>
      reviews.isOpen(open) && compareCursors(open.cursor, start) > 0 && !(unanswered && reviews.findingOn(open));
    const listed = [...reviews.book.all().filter(isListed)].sort((a, b) => compareCursors(a.cursor, b.cursor));
    const last = listed.length > limit ? listed[limit - 1]!.cursor : undefined;
    const decisions = listed.slice(0, limit).flatMap(({ cursor }) => archive.at(cursor) ?? []);
    const figures = reviews.figures();
    return {
      cases: decisions.map((decision) => this.#caseOf(decision)),
      ...(last && { next: `${last.commit}.${last.position}` }),
      ...{ open: figures.open, unanswered: figures.unanswered },
      ...{ kinds: reviews.kinds, waitingKinds: reviews.waitingKinds },
    };
  }

  /** The case of a record, also after its end. Throws `PROPOSAL_ID`, `REVIEW_UNKNOWN` and the codes of the archive. */
  show(id: string, withProofs = false): ReviewCase {
    const { archive } = this.#parts;
    if (!/^[0-9a-f]{64}$/.test(id)) throw new PqError('PROPOSAL_ID', 'An id has 64 hex digits, in lower case.', { id });
    const decision = archive.byId(fromHex(id));
    this.#parts.freshness.require(decision === undefined ? 'no decision has this id' : 'this decision was made');
    if (decision !== undefined && this.of(decision) !== undefined) return this.#caseOf(decision, withProofs);
    const message =
      'This node has no case with this id. Only undecided records of a reviewed kind get one: pq review list shows them.';
    throw new PqError('REVIEW_UNKNOWN', message, { id });
  }

  /**
   * Gives a person's finding, in place of any earlier one. `by`: the name of the client. Resolves when the finding is on disk. Throws
   * `REVIEW_ANSWER`, `REVIEW_ENDED`, `NODE_BUSY` and the codes of {@link show}.
   */
  async answer(id: string, answer: ReviewAnswer, by = ''): Promise<ReviewCase> {
    const { reviews, label } = this.#parts;
    if (answer !== 'APPROVE' && answer !== 'REJECT')
      throw new PqError('REVIEW_ANSWER', 'The answer to a case is "APPROVE" or "REJECT".');
    const { review, record, finding } = this.show(id);
    if (review.state !== 'OPEN') {
      const end = review.answer === undefined ? '' : ` with the ruling ${review.answer}`;
      throw new PqError('REVIEW_ENDED', `This case has ended${end}, and no finding changes that.`, { id });
    }
    const open = reviews.book.get(id);
    if (open === undefined) throw new PqError('NODE_BUSY', 'This node is opening the case: answer again in a moment.');
    if (finding !== undefined && finding.source in ENDED_BY) {
      const message = `${ENDED_BY[finding.source as keyof typeof ENDED_BY]}, so it will be rejected.`;
      throw new PqError('REVIEW_ENDED', message, { id });
    }
    await reviews.answer(open, answer === 'APPROVE' ? 'approve' : 'reject', by);
    const isRepeated = finding?.source === 'PERSON' && finding.answer === answer;
    if (record !== undefined && !isRepeated) await label(id, answer === 'REJECT');
    return this.show(id);
  }

  #caseOf(decision: ArchivedDecision, withProofs = false): ReviewCase {
    const { reviews, outcomeOf } = this.#parts;
    const outcome = outcomeOf(decision, withProofs) as ReviewCase;
    const open = outcome.review.state === 'OPEN' ? reviews.book.get(outcome.id) : undefined;
    const finding = open && reviews.findingOn(open);
    return {
      ...outcome,
      ...(finding && { finding: { answer: ANSWERS[finding.answer], source: finding.source, by: finding.by ?? '' } }),
    };
  }
}

/** The fields of a review that come from its ruling. With the ruling's proof, they include the evidence. */
export function rulingFields(
  decision: ArchivedDecision,
  proof?: Uint8Array,
): Pick<Review, 'ruling' | 'answer' | 'evidence'> {
  const record = decision.record();
  const ruling = record && readRuling(record);
  const id = toHex(decision.decided.id);
  if (ruling === undefined) return { ruling: id };
  const { body, expiryMs } = decision.proposal()!.proposal;
  const evidence = proof && { proof, attempt: ruling.attempt, salt: body.slice(0, SALT_BYTES), expiryMs };
  return { ruling: id, answer: ANSWERS[ruling.answer], ...(evidence && { evidence }) };
}
