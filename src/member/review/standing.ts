/** Says what a decision means for its record now: whether a client may act on it, after rulings and rivals. */

import { RULING_KIND } from '../../app/record-format.ts';
import { type Answer, CLIENT_OVERFLOW } from '../../app/ruling-format.ts';
import type { Act } from '../../client/outcome.ts';
import type { Review, ReviewAnswer } from '../../client/review.ts';
import { fromHex } from '../../common/bytes.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import { compareCursors } from '../../node/archive/segment.ts';
import type { Visibility } from '../owners/visibility.ts';
import type { Reviews } from './reviews.ts';
import { idOf, isUndecided, type Ruled, type RulingsParts } from './rulings.ts';

export const ANSWERS = { approve: 'APPROVE', reject: 'REJECT' } as const satisfies Record<Answer, ReviewAnswer>;

export interface Standing {
  readonly act: Act;
  readonly review?: Review;
  /** The decision whose id names the case. */
  readonly first?: ArchivedDecision;
  /** The ruling that names this very id. For a copy, it is not the one in `review`. */
  readonly own?: Ruled;
  /** The other proposal that has the key. `isCopy`: it has the same record; undefined if this node cannot tell. */
  readonly winner?: Winner;
  /** Validators proposed or approved it because of a ruling, so no model has judged it. */
  readonly isClaim?: boolean;
}

interface Winner {
  readonly id: Uint8Array;
  readonly decision: ArchivedDecision | undefined;
  readonly isCopy: boolean | undefined;
}

/** Every method may throw the codes of the archive. */
export class Standings {
  readonly #parts: RulingsParts;
  readonly #reviews: Reviews;

  constructor(parts: RulingsParts, reviews: Reviews) {
    this.#parts = parts;
    this.#reviews = reviews;
  }

  of(decision: ArchivedDecision): Standing {
    const isFinal = decision.cursor.commit <= this.#parts.archive.finalCommit;
    const first = this.#reviews.caseOf(decision);
    if (decision.isCarriedOut) {
      const act = isFinal ? 'YES' : 'NOT_YET';
      const ruled = first && this.#rulingOf(first);
      if (ruled?.content?.answer !== 'approve' || compareCursors(ruled.decision.cursor, decision.cursor) > 0)
        return { act };
      return { act, first: first!, isClaim: true, review: this.#ruledReview(first!, ruled) };
    }
    const winner = this.#winnerOver(decision, first);
    if (first === undefined) return { act: isFinal ? 'NO' : 'NOT_YET', ...(winner && { winner }) };
    const own = this.#reviews.rulings.on(decision);
    const ruled = this.#rulingOf(first) ?? own;
    const review = this.#reviewOf(first, ruled, winner);
    const isYes = review.answer === 'APPROVE' && decision.entry.keyHash === undefined;
    const isOver = winner !== undefined || review.answer === 'REJECT';
    return {
      act: isYes ? 'YES' : isOver && isFinal ? 'NO' : 'NOT_YET',
      ...{ review, first },
      ...(own && review.state === 'RULED' && own.content?.answer === ruled!.content?.answer && { own }),
      ...(winner && { winner }),
      ...(this.#isFailedClaim(decision, first, ruled) && { isClaim: true }),
    };
  }

  /** The standing of a record while its case was open. */
  whileOpen(decision: ArchivedDecision): Standing {
    const first = this.#reviews.caseOf(decision) ?? decision;
    const fields = this.#caseFields(first, this.#rulingOf(first)?.decision);
    return { act: 'NOT_YET', first, review: { state: 'OPEN', ...fields } };
  }

  /** True for the records that validators make to begin reviews, and to end cases. */
  isRuling({ kind, entry }: ArchivedDecision): boolean {
    return kind === RULING_KIND && entry.keyHash !== undefined && this.#reviews.isOn;
  }

  /**
   * The ruling that gives the last answer on an undecided id. An approving ruling on a record with a key does not: the approval that
   * follows it does.
   */
  answerOn(decision: ArchivedDecision): Ruled | undefined {
    if (!isUndecided(decision) || !this.#reviews.isOn) return undefined;
    const own = this.#reviews.rulings.on(decision);
    const isLast = own?.content?.answer === 'reject' || (own?.content && decision.entry.keyHash === undefined);
    return isLast && this.isRuling(own.decision) && this.ruledBy(own.decision) !== undefined && this.of(decision).own
      ? own
      : undefined;
  }

  /** The decision on the id that a ruling names, if the ruling was carried out. */
  ruledBy(ruling: ArchivedDecision): ArchivedDecision | undefined {
    const of = ruling.isCarriedOut ? (ruling.record()?.key ?? this.#reviews.book.noteOn(idOf(ruling)).of) : undefined;
    return of !== undefined && /^[0-9a-f]{64}$/.test(of) ? this.#parts.archive.byId(fromHex(of)) : undefined;
  }

  /** The decisions that validators have made for an undecided record so far: the ruling on its id, and the claim of its key. */
  followersOf(undecided: ArchivedDecision): ArchivedDecision[] {
    const { own, winner } = this.of(undecided);
    const { isClaim, first } = (winner?.decision && this.of(winner.decision)) ?? {};
    const claim = isClaim && idOf(first!) === idOf(undecided) ? winner!.decision : undefined;
    return [own?.decision, claim].filter((decision) => decision !== undefined);
  }

  /** True if an earlier decision answers a repetition of its record: it is a rejection, or names a case that is open or has a ruling. */
  stands(earlier: ArchivedDecision, visibility?: Pick<Visibility, 'sees'>): boolean {
    const { first, review } = this.of(earlier);
    if (first === undefined) return earlier.decided.decision === 'REJECTED';
    const isStuck = review!.retryMs !== undefined;
    // For a client that may not see the first id of a case, its copy names the case.
    const namesCase = idOf(first) === idOf(earlier) || visibility?.sees(first) === false;
    return namesCase && !isStuck && (review!.state === 'OPEN' || review!.state === 'RULED');
  }

  /** The first ruling of a case. */
  #rulingOf(first: ArchivedDecision): Ruled | undefined {
    const { book, rulings } = this.#reviews;
    const other = first.entry.keyHash && book.noteOn(idOf(first)).ruled;
    const ruled = other === undefined ? first : this.#parts.archive.byId(fromHex(other));
    return ruled && rulings.on(ruled);
  }

  #reviewOf(first: ArchivedDecision, ruled: Ruled | undefined, winner: Winner | undefined): Review {
    const reviews = this.#reviews;
    const { book } = reviews;
    // An approving ruling on a record with a key shows only when that record has the key, so that no two records of a key look approved.
    const needsKey = first.entry.keyHash !== undefined && ruled?.content?.answer === 'approve';
    if (ruled !== undefined && (!needsKey || (winner !== undefined && winner.isCopy !== false)))
      return this.#ruledReview(first, ruled);
    if (winner !== undefined)
      return { state: 'CLOSED', ...this.#caseFields(first, ruled?.decision ?? winner.decision ?? first) };
    const lost = ruled === undefined ? reviews.rulings.lostOn(first) : undefined;
    if (lost !== undefined) return { state: 'RULED', ...this.#caseFields(first, first), ruling: lost };
    const fields = this.#caseFields(first, ruled?.decision);
    const open = book.get(idOf(first));
    const atOnce = { ...fields, retryMs: (ruled?.decision ?? first).entry.timeMs };
    // Without the body, validators cannot claim the key of an approved record. Its client has to send it again.
    if (open?.isClaiming === true && first.proposal() === undefined) return { state: 'OPEN', ...atOnce };
    if (open !== undefined || !reviews.hasReadAll) return { state: 'OPEN', ...fields };
    if (!book.hasRead(first.kind, first.cursor)) return { state: 'OPEN', ...fields };
    const { unnoted } = book.head;
    // Nobody has claimed the key, or release 0.1.0-c has dropped the case. Neither is an answer.
    if (ruled !== undefined || (unnoted && compareCursors(first.cursor, unnoted) <= 0))
      return { state: 'CLOSED', ...atOnce, ...this.#caseFields(first, ruled?.decision ?? first) };
    return { state: 'QUEUE_FULL', retryMs: reviews.roomAtMs(first.kind) };
  }

  #ruledReview(first: ArchivedDecision, { decision, content }: Ruled): Review {
    const fields = this.#caseFields(first, decision);
    const ruledMs = decision.entry.timeMs;
    const isLate = content?.answer === 'reject' && ruledMs >= (fields.deadlineMs ?? Infinity);
    const cause = content?.attempt === CLIENT_OVERFLOW ? 'OVERFLOW' : isLate ? 'DEADLINE' : undefined;
    return {
      state: 'RULED',
      ...{ ...fields, ruledMs, ruling: idOf(decision) },
      ...(content && { answer: ANSWERS[content.answer] }),
      ...(cause && { cause }),
    };
  }

  /** `end`: the decision that has ended the case, or `first` if that is lost. Undefined while the case is open. */
  #caseFields(
    first: ArchivedDecision,
    end: ArchivedDecision | undefined,
  ): Pick<Review, 'case' | 'deadlineMs' | 'earlier'> {
    const [{ kind, entry }, id] = [first, idOf(first)];
    const { book, withinLog } = this.#reviews;
    const { earlier, openedMs = entry.timeMs } = book.noteOn(id);
    const withinMs = end === undefined ? book.termsOf(kind)?.withinMs : withinLog.at(kind, end.entry.timeMs);
    return {
      case: id,
      ...(withinMs !== undefined && { deadlineMs: openedMs + withinMs }),
      ...(earlier && { earlier }),
    };
  }

  #winnerOver(decision: ArchivedDecision, first: ArchivedDecision | undefined): Winner | undefined {
    const { keys, archive } = this.#parts;
    const id = decision.entry.keyHash && keys.winner(decision.entry.keyHash);
    if (id === undefined) return undefined;
    const won = archive.byId(id);
    if (won !== undefined && won.cursor.commit > Math.max(archive.finalCommit, decision.cursor.commit))
      return undefined;
    const isCopy = won && decision.hasRecordOf(won);
    if (isCopy !== undefined || first === undefined || won === undefined) return { id, decision: won, isCopy };
    const { book } = this.#reviews;
    if (book.noteOn(idOf(won)).case === idOf(first)) return { id, decision: won, isCopy: true };
    return { id, decision: won, isCopy: book.noteOn(idOf(first)).isLost === true ? false : undefined };
  }

  #isFailedClaim(decision: ArchivedDecision, first: ArchivedDecision, ruled: Ruled | undefined): boolean {
    if (ruled?.content?.answer !== 'approve' || compareCursors(decision.cursor, ruled.decision.cursor) < 0)
      return false;
    return this.#reviews.book.noteOn(idOf(decision)).isClaim ?? decision.hasSaltOf(first);
  }
}
