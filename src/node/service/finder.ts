/** Finds decisions for clients: by key, in pages, and in batches for streams. */
import { DEFAULT_PAGE_SIZE, MAX_PAGE_SIZE, MAX_REMEMBERED_KEYS } from '../../api/limits.ts';
import type { DecisionQuery, Details, FinalOutcome, RecordName } from '../../api/outcome.ts';
import { recordKey, recordText } from '../../app/record-format.ts';
import { BoundedMap } from '../../bounded-map.ts';
import { toHex } from '../../bytes.ts';
import { isPqError, PqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { BEGINNING, cursorOfToken, cursorText, pageTokenOf, parseCursor } from '../../protocol/cursor.ts';
import type { ProposalId } from '../../protocol/types.ts';
import type { ApprovedKeys } from '../archive/approved-keys.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import { type ArchiveReader, cursorBehind } from '../archive/reader.ts';
import type { Cursor } from '../archive/segment.ts';
import { type Found, type Search, searchArchive } from './search.ts';

const DECISIONS = ['APPROVED', 'REJECTED', 'CONFLICT', 'EXPIRED'];
/** Decisions that a stream reads at once. They wait in memory for a slow reader. */
const STREAM_BATCH = 100;
const AHEAD = 'This node has not reached the cursor: it is behind, or the cursor belongs to another network.';
const DELETED = 'This node does not keep all earlier decisions, so the list may lack some: ask another node for those.';
const NO_MEMBER = 'No member has had the name of this proposer: check its spelling.';

export interface FinderParts {
  readonly kernels: Kernels;
  readonly archive: ArchiveReader;
  readonly keys: Pick<ApprovedKeys, 'winner' | 'approval'>;
  /** True if this node has taken a proposal that is not decided yet. */
  readonly isPending: (id: Uint8Array) => boolean;
  /** Throws `NODE_STARTING` while the archive may have forged decisions. */
  readonly requireCheckpoint?: () => void;
  readonly outcomeOf: (decision: ArchivedDecision, details: Details) => FinalOutcome;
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

export class DecisionFinder {
  readonly #parts: FinderParts;
  /** The id of the last proposal that this node took under each key, by the key's hash. The archive has only decided ones. */
  readonly #taken = new BoundedMap<string, Uint8Array>(MAX_REMEMBERED_KEYS);

  constructor(parts: FinderParts) {
    this.#parts = parts;
  }

  /** Call it when this node has taken a record with a key. */
  noteTaken(keyHash: Uint8Array, id: Uint8Array): void {
    this.#taken.set(toHex(keyHash), id);
  }

  /** Frees the memory of taken records that are decided. */
  dropDecided(): void {
    this.#taken.deleteOldestWhile((id) => !this.#parts.isPending(id));
  }

  /** The approved proposal under a key, or else the newest that this node knows. Throws `RECORD_KIND`, `RECORD_KEY`, `ARCHIVE_DAMAGED`. */
  under(name: RecordName): { readonly id: ProposalId; readonly isApproved: boolean } | undefined {
    const { archive, keys, isPending } = this.#parts;
    const keyHash = this.#hashOf(name);
    const winner = keys.winner(keyHash);
    const taken = this.#taken.get(toHex(keyHash));
    const id = winner ?? (taken && isPending(taken) ? taken : archive.byKey(keyHash).next().value?.decided.id);
    return id && { id: id as ProposalId, isApproved: winner !== undefined };
  }

  /** The decision on an id, or the approval under a key, if it is final. Throws as {@link under}. */
  final(which: Uint8Array | RecordName): ArchivedDecision | undefined {
    const { archive, keys } = this.#parts;
    const found = which instanceof Uint8Array ? archive.byId(which) : keys.approval(this.#hashOf(which));
    return found !== undefined && found.entry.commit <= archive.finalCommit ? found : undefined;
  }

  /** One page of `List`. `size` 0 is the default. Throws `LIST_PAGE`, and as {@link read}. */
  page(query: DecisionQuery, size: number, token: string): Page {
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
    const { outcomes, hasMore, reached } = this.#search(query, {
      after: query.after === undefined ? undefined : parseCursor(query.after),
      ...(position !== undefined && { [direction]: parseCursor(position) }),
      count: Math.min(size || DEFAULT_PAGE_SIZE, MAX_PAGE_SIZE),
    });
    const cursor = cursorText(reached);
    const ahead = query.after !== undefined && this.isAhead(query.after) ? AHEAD : undefined;
    const warning = [this.warningFor(query), ahead].filter(Boolean).join(' ');
    return {
      outcomes,
      nextPageToken: hasMore ? pageTokenOf(direction, cursor) : '',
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
  read(query: DecisionQuery, after: string): Omit<Found, 'reached'> & { readonly cursor: string } {
    const { reached, ...found } = this.#search(query, { after: parseCursor(after), count: STREAM_BATCH });
    return { ...found, cursor: cursorText(reached) };
  }

  /** True if a cursor names a commit that is not final at this node. */
  isAhead(cursor: string): boolean {
    return parseCursor(cursor).commit > this.#parts.archive.finalCommit;
  }

  #hashOf({ kind, key }: RecordName): Uint8Array {
    recordText({ kind, key: key ?? '', data: {} });
    return recordKey(this.#parts.kernels, kind, key);
  }

  #search(query: DecisionQuery, range: Pick<Search, 'after' | 'before' | 'count'>): Found {
    requireFilter(query);
    this.#parts.requireCheckpoint?.();
    const { kernels, archive } = this.#parts;
    const { key } = query;
    const outcomeOf = (decision: ArchivedDecision): FinalOutcome => ({
      ...this.#parts.outcomeOf(decision, query),
      ...(key !== undefined && { key }),
    });
    try {
      return searchArchive({ kernels, archive, outcomeOf }, { ...query, after: undefined, ...range });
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
