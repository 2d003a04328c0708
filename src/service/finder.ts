/** Finds decisions for clients: in pages, and in batches for streams. */

import { recordText } from '../app/record-format.ts';
import { DEFAULT_PAGE_SIZE, MAX_PAGE_SIZE } from '../client/limits.ts';
import type { DecisionQuery, FinalOutcome } from '../client/outcome.ts';
import { isPqError, PqError } from '../common/errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import { type ArchiveReader, cursorBehind } from '../node/archive/reader.ts';
import type { Cursor } from '../node/archive/segment.ts';
import { BEGINNING, cursorOfToken, cursorText, pageTokenOf, parseCursor } from '../protocol/cursor.ts';
import type { OutcomeDetails } from './outcomes.ts';
import { type Found, type Row, type Search, type SearchParts, searchArchive } from './search.ts';

const DECISIONS = ['APPROVED', 'REJECTED', 'CONFLICT', 'EXPIRED'];
/** Decisions that a stream reads at once. They wait in memory for a slow reader. */
const STREAM_BATCH = 100;
const AHEAD = 'This node has not reached the cursor: it is behind, or the cursor belongs to another network.';
const DELETED = 'This node does not keep all earlier decisions, so the list may lack some: ask another node for those.';
const NO_MEMBER = 'No member has had the name of this proposer: check its spelling.';

export interface FinderParts extends Pick<SearchParts, 'standings' | 'keyOf'> {
  readonly kernels: Kernels;
  readonly archive: ArchiveReader;
  /** Throws `NODE_STARTING` while the archive may have forged decisions. */
  readonly requireCheckpoint?: () => void;
  readonly outcomeOf: (decision: ArchivedDecision, details: OutcomeDetails) => FinalOutcome;
}

export interface Page {
  readonly outcomes: FinalOutcome[];
  /** Empty on the last page. */
  readonly nextPageToken: string;
  /** The list is complete up to this cursor, or down to it. */
  readonly cursor: string;
  /** Present if decisions that match may be missing. It says why. */
  readonly warning?: string;
}

/** It finds nothing that `visibility` hides. */
export class DecisionFinder {
  readonly #parts: FinderParts;

  constructor(parts: FinderParts) {
    this.#parts = parts;
  }

  /** One page of `List`. `size` 0 is the default. Throws `LIST_PAGE`, and as {@link read}. */
  page(query: DecisionQuery, size: number, token: string, visibility?: Visibility): Page {
    const direction = query.after === undefined ? 'before' : 'after';
    const position = cursorOfToken(direction, token);
    if (size < 0 || (token !== '' && position === undefined)) {
      const message =
        'Give a pageSize from 1 on, and as pageToken the nextPageToken of the page before, with the same other fields.';
      throw new PqError('LIST_PAGE', message);
    }
    if (position !== undefined && direction === 'before' && this.isAhead(position)) {
      const message = 'This node is behind the node of the previous page: ask another node, or try later.';
      throw new PqError('NODE_STARTING', message);
    }
    const began = cursorOfToken('before', token, 'top');
    const { outcomes, hasMore, reached, top } = this.#search(query, {
      after: query.after === undefined ? undefined : parseCursor(query.after),
      ...(position !== undefined && { [direction]: parseCursor(position) }),
      top: began === undefined ? undefined : parseCursor(began),
      count: Math.min(size || DEFAULT_PAGE_SIZE, MAX_PAGE_SIZE),
      visibility,
    });
    const cursor = cursorText(reached);
    const ahead = query.after !== undefined && this.isAhead(query.after) ? AHEAD : undefined;
    const warning = [this.warningFor(query), ahead].filter(Boolean).join(' ');
    return {
      outcomes,
      nextPageToken: hasMore
        ? pageTokenOf(direction, cursor, direction === 'before' ? cursorText(top) : undefined)
        : '',
      cursor,
      ...(warning && { warning }),
    };
  }

  /**
   * Says why a list or a stream may lack decisions; empty if it lacks none. After a cursor there is no warning of deleted decisions,
   * because the search fails with `CURSOR_PRUNED`.
   */
  warningFor({ after = BEGINNING, startMs = 0, proposer }: DecisionQuery): string {
    const { archive } = this.#parts;
    const isUnknown = proposer !== undefined && !archive.knowsMember(proposer);
    const lacksSome = parseCursor(after).commit === 0 && !archive.keepsAllSince(startMs);
    return [isUnknown && NO_MEMBER, lacksSome && DELETED].filter(Boolean).join(' ');
  }

  /** The cursor after which a stream begins. */
  startOf({ after, startMs }: DecisionQuery): string {
    return after ?? (startMs === undefined ? cursorText(cursorBehind(this.#parts.archive.finalCommit)) : BEGINNING);
  }

  /**
   * The next decisions of a stream, and the cursor to continue from. Throws `LIST_FILTER`, `CURSOR_INVALID`, `ARCHIVE_DAMAGED`,
   * `NODE_STARTING` while the next decisions are still being fetched, and `CURSOR_PRUNED`, whose `oldest` is the cursor after the gap.
   */
  read(
    query: DecisionQuery,
    after: string,
    visibility?: Visibility,
  ): Omit<Found, 'reached' | 'top'> & { readonly cursor: string } {
    const range = { after: parseCursor(after), count: STREAM_BATCH, isStream: true, visibility };
    const { reached, top: _, ...found } = this.#search(query, range);
    return { ...found, cursor: cursorText(reached) };
  }

  /** True if a stream that has read all it could is still before the last final commit. The index of a scope may need a moment more. */
  isBehind(cursor: string): boolean {
    return parseCursor(cursor).commit < this.#parts.archive.finalCommit;
  }

  /** True if a cursor names a commit that is not final at this node. */
  isAhead(cursor: string): boolean {
    return parseCursor(cursor).commit > this.#parts.archive.finalCommit;
  }

  #search(
    query: DecisionQuery,
    range: Pick<Search, 'after' | 'before' | 'top' | 'count' | 'isStream' | 'visibility'>,
  ): Found {
    requireFilter(query);
    this.#parts.requireCheckpoint?.();
    const { key, votes, proof } = query;
    const outcomeOf = ({ decision, cursor, isBeforeRuling }: Row): FinalOutcome => ({
      ...this.#parts.outcomeOf(decision, {
        votes,
        proof,
        isBeforeRuling,
        showsKey: key !== undefined,
        visibility: range.visibility,
      }),
      cursor: cursorText(cursor),
      ...(key !== undefined && { key: this.#parts.keyOf?.(query.kind ?? decision.kind, key) ?? key }),
    });
    try {
      return searchArchive({ ...this.#parts, outcomeOf }, { ...query, after: undefined, ...range });
    } catch (error) {
      if (!isPqError(error, 'CURSOR_PRUNED')) throw error;
      const oldest = cursorText(error.data.oldest as Cursor);
      const message = `This node no longer keeps the next decisions: ask another node, or leave them out and continue after ${oldest}.`;
      throw new PqError('CURSOR_PRUNED', message, { oldest });
    }
  }
}

/** A filter that can match nothing is a mistake, and an empty list would hide it. */
function requireFilter({
  kind,
  key,
  decision,
  startMs = -Number.MAX_VALUE,
  endMs = Number.MAX_VALUE,
}: DecisionQuery): void {
  recordText({ kind: kind ?? 'any', ...(key !== undefined && { key }), data: {} });
  if (decision !== undefined && !DECISIONS.includes(decision)) {
    throw new PqError('LIST_FILTER', `A decision is one of ${DECISIONS.join(', ')}.`, { decision });
  }
  if (!Number.isFinite(startMs) || !Number.isFinite(endMs)) {
    throw new PqError('LIST_FILTER', 'A time is a number of milliseconds since 1970, such as Date.now().');
  }
  if (startMs > endMs) throw new PqError('LIST_FILTER', 'Give a start time that lies before the end time.');
}
