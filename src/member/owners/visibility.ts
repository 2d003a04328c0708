/** Decides which records a client with a scope may see. Every answer to such a client rests on {@link Visibility.sees}. */

import type { Outcome } from '../../client/outcome.ts';
import type { Review } from '../../client/review.ts';
import { fromHex } from '../../common/bytes.ts';
import { hasKind, type Submitter } from '../../node/access/scope.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import type { ArchiveReader } from '../../node/archive/reader.ts';
import { type Cursor, compareCursors } from '../../node/archive/segment.ts';
import type { Reviews } from '../review/reviews.ts';
import type { Windows } from '../windows/windows.ts';
import type { Owners } from './owners.ts';

export interface VisibilityParts {
  readonly archive: ArchiveReader;
  readonly owners: Owners;
  readonly reviews: Pick<Reviews, 'standings' | 'readCommit'>;
  readonly windows: Pick<Windows, 'sets'>;
}

/**
 * The records that one client may see. A client without limits has none of these: where a `Visibility` is undefined, everything is visible.
 * The methods may throw the codes of the archive.
 */
export class Visibility {
  readonly caller: Submitter;
  readonly #parts: VisibilityParts;

  constructor(parts: VisibilityParts, caller: Submitter) {
    this.#parts = parts;
    this.caller = caller;
  }

  /** True if the client may see a decision. A ruling is as visible as its record, and the claim of a key has the owners of its case. */
  sees(decision: ArchivedDecision): boolean {
    const { reviews } = this.#parts;
    const shown = reviews.standings.isRuling(decision) ? reviews.standings.ruledBy(decision) : decision;
    if (shown === undefined || !this.hasKind(shown.kind)) return false;
    if (this.mayOwn(shown.cursor, shown.decided.id)) return true;
    if (!shown.isCarriedOut || shown.entry.keyHash === undefined) return false;
    // A claim gets its owners only when the reviews read its commit.
    return reviews.readCommit() >= shown.cursor.commit && this.mayOwn(shown.cursor, shown.decided.id);
  }

  /** The part of {@link sees} that reads no decision: false if the owners at a cursor hide it. */
  mayOwn(cursor: Cursor, id: Uint8Array): boolean {
    return this.caller.scope === 'all' || this.#isAmong(this.#parts.owners.at(cursor, id));
  }

  /** As {@link sees}, for a proposal that no commit has decided. Its kind is not at hand, so a client with `kinds` sees only its own. */
  seesUndecided(id: Uint8Array): boolean {
    const { kinds, owner } = this.caller;
    const owners = this.#parts.owners.ofUndecided(id);
    return kinds === undefined ? this.#isAmong(owners) : owners.includes(owner!);
  }

  /** As {@link sees}, for a proposal in any state. */
  seesId(id: Uint8Array): boolean {
    const decision = this.#parts.archive.byId(id);
    return decision === undefined ? this.seesUndecided(id) : this.sees(decision);
  }

  hasKind(kind: string): boolean {
    return hasKind(this.caller, kind);
  }

  /** Sentences for an answer without a result. They are the same for a hidden record and an unknown one. */
  get lostText(): string {
    return this.caller.scope === 'all' ? '' : this.#parts.owners.lostText;
  }

  /** True if the scores of a kind may depend on hidden records, through its windows. Without a kind, any kind of the client counts. */
  hidesScores(kind?: string): boolean {
    if (this.caller.scope === 'all') return false;
    return this.#parts.windows.sets.some((set) => (kind === undefined ? this.hasKind(set.kind) : set.kind === kind));
  }

  /** True if {@link between} finds the client's decisions. With the scope `all`, only their kinds tell. */
  get hasIndex(): boolean {
    return this.caller.scope !== 'all';
  }

  /** The last final commit for which {@link between} is complete. Throws `NODE_STARTING` while the archive lacks decisions. */
  indexedCommit(): number {
    const { archive, owners, reviews } = this.#parts;
    archive.requireSettled();
    owners.catchUp();
    return Math.min(archive.finalCommit, reviews.readCommit());
  }

  /** The decisions of the client's scope between two cursors. It reads no other decisions. They may still have another kind. */
  *between(low: Cursor, high: Cursor, isBackwards: boolean): Generator<ArchivedDecision> {
    const { archive, owners } = this.#parts;
    const { scope, owner } = this.caller;
    const first = Math.max(low.commit, archive.oldest.commit + 1);
    for (const cursor of owners.places(scope === 'own' ? owner! : undefined, first, high.commit, isBackwards)) {
      if (compareCursors(cursor, low) <= 0 || compareCursors(cursor, high) >= 0) continue;
      const decision = archive.at(cursor);
      if (decision === undefined) archive.requireCommit(cursor.commit);
      else yield decision;
    }
  }

  /** A visible outcome, without the things that it says about hidden records. The id of a winner and the decision's confidence stay, because proofs have them. */
  shown<Shown extends Outcome>(outcome: Shown): Shown {
    const { client, copyOf, review, evidence, recordConfidence, ...rest } = outcome;
    const isNamed = client !== undefined && (this.caller.scope !== 'own' || client === this.caller.client);
    const isCopy = copyOf !== undefined && this.seesId(fromHex(copyOf));
    const { winnerSalt, ...proofs } = evidence ?? {};
    const votes = rest.votes && this.hidesScores(rest.kind) && rest.votes.map((vote) => ({ ...vote, confidence: 0 }));
    return {
      ...(rest as Shown),
      ...(votes && { votes }),
      ...(recordConfidence !== undefined && !this.hidesScores(rest.kind) && { recordConfidence }),
      ...(isNamed && { client }),
      ...(isCopy && { copyOf }),
      ...(review && { review: this.shownReview(review, outcome.id) }),
      ...(evidence && { evidence: isCopy ? evidence : proofs }),
    };
  }

  /** The review of the visible proposal `id`. If the same record of another client has opened the case, `id` stands for that one. */
  shownReview<Shown extends Review>(review: Shown, id: string): Shown {
    const { ruling, earlier, ...rest } = review;
    const isShared = review.case !== undefined && review.case !== id && !this.seesId(fromHex(review.case));
    return {
      ...(rest as Shown),
      ...(isShared && { case: id }),
      ...(ruling !== undefined && (!isShared || review.evidence !== undefined) && { ruling }),
      ...(earlier !== undefined && this.seesId(fromHex(earlier)) && { earlier }),
    };
  }

  #isAmong(owners: readonly string[]): boolean {
    return this.caller.scope === 'own' ? owners.includes(this.caller.owner!) : owners.length > 0;
  }
}

/** The decision on a proposal; undefined if there is none, or if it is hidden. */
export function visibleById(
  archive: Pick<ArchiveReader, 'byId'>,
  id: Uint8Array,
  visibility: Visibility | undefined,
): ArchivedDecision | undefined {
  const decision = archive.byId(id);
  return decision && visibility?.sees(decision) !== false ? decision : undefined;
}
