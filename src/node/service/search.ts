/** Searches the final decisions of the archive. One search does a bounded amount of work, and says where the next one continues. */
import { MAX_PAGE_BYTES, MAX_PAGE_PROOFS, MAX_SCANNED_DECISIONS } from '../../api/limits.ts';
import type { DecisionFilter, FinalOutcome } from '../../api/outcome.ts';
import { recordKey } from '../../app/record-format.ts';
import { equalBytes } from '../../bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import { type ArchiveReader, cursorBehind } from '../archive/reader.ts';
import { type Cursor, compareCursors } from '../archive/segment.ts';

/** A key with more decisions is searched without the index, which gives them only from the newest on. */
const MAX_INDEXED_DECISIONS = 1000;
/** Upper estimates, in bytes: the fields of an outcome without texts of the user, one vote, and protobuf's frame around one JSON value. */
const FIELDS_BYTES = 1000;
const VOTE_BYTES = 200;
const VALUE_BYTES = 20;

export interface SearchParts {
  readonly kernels: Kernels;
  readonly archive: ArchiveReader;
  readonly outcomeOf: (decision: ArchivedDecision) => FinalOutcome;
}

/** Both cursors are exclusive. With `after`, the oldest decision comes first, and otherwise the newest. */
export interface Search extends DecisionFilter {
  readonly after?: Cursor | undefined;
  readonly before?: Cursor | undefined;
  /** The most decisions to return, at least 1. */
  readonly count: number;
}

export interface Found {
  /** They may be fewer than asked for, or none, although more follow. */
  readonly outcomes: FinalOutcome[];
  /** False if no further decision matches now. */
  readonly hasMore: boolean;
  /** The number of decisions that the search has read, whether they match or not. */
  readonly scanned: number;
  /** The search has covered everything up to here. */
  readonly reached: Cursor;
}

/** Throws `CURSOR_PRUNED`, `NODE_STARTING` and `ARCHIVE_DAMAGED`, but only if it has nothing else to return. */
export function searchArchive(parts: SearchParts, search: Search): Found {
  const { from, to, candidates } = walkOf(parts, search);
  const matches = matcherOf(parts.kernels, search);
  const outcomes: FinalOutcome[] = [];
  let reached = from;
  let [scanned, bytes, proofs] = [0, 0, 0];
  try {
    for (const decision of candidates) {
      if (scanned >= MAX_SCANNED_DECISIONS) return { outcomes, hasMore: true, scanned, reached };
      if (matches(decision)) {
        if (outcomes.length >= search.count || proofs >= MAX_PAGE_PROOFS)
          return { outcomes, hasMore: true, scanned, reached };
        const outcome = parts.outcomeOf(decision);
        bytes += bytesOf(outcome);
        if (bytes > MAX_PAGE_BYTES && outcomes.length > 0) return { outcomes, hasMore: true, scanned, reached };
        if (outcome.proof !== undefined) proofs += 1;
        outcomes.push(outcome);
      }
      reached = decision.cursor;
      scanned += 1;
    }
  } catch (error) {
    // The next search begins at the place of the error, and throws it.
    if (outcomes.length === 0) throw error;
    return { outcomes, hasMore: true, scanned, reached };
  }
  return { outcomes, hasMore: false, scanned, reached: to };
}

/** The decisions within the cursors and times of a search, in its order. */
function walkOf(
  parts: SearchParts,
  search: Search,
): { from: Cursor; to: Cursor; candidates: Iterable<ArchivedDecision> } {
  const { archive } = parts;
  const { after, before, startMs, endMs } = search;
  const bounds = (...cursors: (Cursor | undefined)[]): Cursor[] =>
    cursors.filter((cursor) => cursor !== undefined).sort(compareCursors);
  const final = cursorBehind(archive.finalCommit);
  const start = startMs === undefined ? undefined : bounds(archive.startAt(startMs), final)[0];
  const low = bounds({ commit: 0, position: 0 }, after, start).at(-1)!;
  const high = bounds(final, before, endMs === undefined ? undefined : archive.cursorAt(endMs))[0]!;
  const isAbove = ({ cursor }: ArchivedDecision): boolean => compareCursors(cursor, low) > 0;
  const isBelow = ({ cursor }: ArchivedDecision): boolean => compareCursors(cursor, high) < 0;
  const indexed = underKey(parts, search)?.filter((decision) => isAbove(decision) && isBelow(decision));
  if (after === undefined)
    return { from: high, to: low, candidates: indexed ?? takeWhile(archive.before(high), isAbove) };
  const candidates = indexed
    ? untilDeleted(archive, indexed.reverse(), low, high)
    : takeWhile(archive.after(low), isBelow);
  return { from: low, to: bounds(low, high).at(-1)!, candidates };
}

/** Throws `CURSOR_PRUNED` where a walk from `low` to `high` would, because the index does not tell of deleted commits. */
function* untilDeleted(
  archive: ArchiveReader,
  ascending: readonly ArchivedDecision[],
  low: Cursor,
  high: Cursor,
): Generator<ArchivedDecision> {
  const deleted = archive.deletedAfter(low);
  yield* takeWhile(ascending, ({ cursor }) => deleted === undefined || cursor.commit < deleted.commit);
  if (deleted !== undefined && deleted.commit <= high.commit) throw deleted.error;
}

/** The decisions under the kind and key of a filter, the newest first. Undefined if the index cannot give them all. */
function underKey({ kernels, archive }: SearchParts, { kind, key }: DecisionFilter): ArchivedDecision[] | undefined {
  if (kind === undefined || key === undefined || !archive.isComplete) return undefined;
  const found = [...archive.byKey(recordKey(kernels, kind, key)).take(MAX_INDEXED_DECISIONS + 1)];
  return found.length > MAX_INDEXED_DECISIONS ? undefined : found;
}

/** Keys are compared by their hashes, which stay when a body is deleted. */
function matcherOf(kernels: Kernels, filter: DecisionFilter): (decision: ArchivedDecision) => boolean {
  const { kind, key, decision, proposer, startMs = 0 } = filter;
  const hashes = new Map<string, Uint8Array>();
  const hasKey = (found: ArchivedDecision): boolean => {
    if (found.entry.keyHash === undefined) return false;
    const named = kind ?? found.kind;
    if (!hashes.has(named)) hashes.set(named, recordKey(kernels, named, key!));
    return equalBytes(found.entry.keyHash, hashes.get(named)!);
  };
  return (found) =>
    found.entry.timeMs >= startMs &&
    (decision === undefined || found.decided.decision === decision) &&
    (proposer === undefined || found.proposer === proposer) &&
    (key === undefined ? kind === undefined || found.kind === kind : hasKey(found));
}

function* takeWhile<Item>(items: Iterable<Item>, test: (item: Item) => boolean): Generator<Item> {
  for (const item of items) {
    if (!test(item)) return;
    yield item;
  }
}

/** An upper estimate of an outcome's size, as JSON and as protobuf. */
function bytesOf({ key, record, votes = [], proof }: FinalOutcome): number {
  const text = JSON.stringify([key, record]);
  const values = text.split(/[,[{]/).length;
  const proofBytes = Math.ceil((4 * (proof?.length ?? 0)) / 3);
  return FIELDS_BYTES + Buffer.byteLength(text) + values * VALUE_BYTES + votes.length * VOTE_BYTES + proofBytes;
}
