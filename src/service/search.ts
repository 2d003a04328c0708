/** Searches the final decisions of the archive. One search does a bounded amount of work, and says where the next one continues. */

import { LABELS_KIND } from '../app/labels-format.ts';
import { RULING_KIND, recordKey } from '../app/record-format.ts';
import { MAX_PAGE_BYTES, MAX_PAGE_PROOFS, MAX_PAGE_SIZE, MAX_SCANNED_DECISIONS } from '../client/limits.ts';
import type { DecisionFilter, FinalOutcome } from '../client/outcome.ts';
import { equalBytes } from '../common/bytes.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { Standings } from '../member/review/standing.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import { type ArchiveReader, cursorBehind } from '../node/archive/reader.ts';
import { type Cursor, compareCursors } from '../node/archive/segment.ts';
import { weightOf } from '../protocol/record-weight.ts';

/** A key with more decisions is searched without the index, which gives them only from the newest on. */
const MAX_INDEXED_DECISIONS = 1000;
/** Upper estimates, in bytes: the fields of an outcome without texts of the user, one vote, and protobuf's frame around one JSON value. */
const FIELDS_BYTES = 1500;
const VOTE_BYTES = 200;
const VALUE_BYTES = 20;

export interface SearchParts {
  readonly kernels: Kernels;
  readonly archive: ArchiveReader;
  /** The key under which the network knows a client's key. */
  readonly keyOf?: ((kind: string, key: string) => string) | undefined;
  /** Absent where there are no reviews. */
  readonly standings?: Pick<Standings, 'of' | 'isRuling' | 'ruledBy' | 'answerOn'> | undefined;
  readonly outcomeOf: (row: Row) => FinalOutcome;
}

/**
 * A row shows one decision. An undecided record whose ruling gives its last answer has a second row, at the place of that ruling. Its first
 * row shows it as it was before, and a list leaves that row out if it has the second.
 */
export interface Row {
  readonly decision: ArchivedDecision;
  readonly cursor: Cursor;
  readonly isBeforeRuling?: boolean;
}

/** Both cursors are exclusive. With `after`, the oldest decision comes first, and otherwise the newest. */
export interface Search extends DecisionFilter {
  readonly after?: Cursor | undefined;
  readonly before?: Cursor | undefined;
  /** Where a list that goes back has begun. Default: `before`. */
  readonly top?: Cursor | undefined;
  readonly isStream?: boolean;
  readonly attempts?: boolean | undefined;
  readonly rulings?: boolean | undefined;
  readonly visibility?: Visibility | undefined;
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
  /** No row of the whole list lies beyond this. */
  readonly top: Cursor;
}

/** Throws `CURSOR_PRUNED`, `NODE_STARTING` and `ARCHIVE_DAMAGED`, but only if it has nothing else to return. */
export function searchArchive(parts: SearchParts, search: Search): Found {
  const { from, to, top, candidates } = walkOf(parts, search);
  const rowAt = rowsOf(parts, search, top);
  const outcomes: FinalOutcome[] = [];
  let reached = from;
  let [scanned, bytes, proofs] = [0, 0, 0];
  // An outcome needs its record's body for the key, even if the page does not show the record.
  let weight = 0;
  try {
    for (const decision of candidates) {
      if (scanned >= MAX_SCANNED_DECISIONS) return { outcomes, hasMore: true, scanned, reached, top };
      const row = rowAt(decision);
      if (row !== undefined && search.visibility?.sees(row.decision) !== false) {
        if (outcomes.length >= search.count || proofs >= MAX_PAGE_PROOFS || weight >= MAX_PAGE_SIZE)
          return { outcomes, hasMore: true, scanned, reached, top };
        const outcome = parts.outcomeOf(row);
        bytes += bytesOf(outcome);
        if (bytes > MAX_PAGE_BYTES && outcomes.length > 0) return { outcomes, hasMore: true, scanned, reached, top };
        proofs += proofsIn(outcome).length;
        weight += weightOf(row.decision.bodyBytes);
        outcomes.push(outcome);
      }
      reached = decision.cursor;
      scanned += 1;
    }
  } catch (error) {
    // The next search begins at the place of the error, and throws it.
    if (outcomes.length === 0) throw error;
    return { outcomes, hasMore: true, scanned, reached, top };
  }
  return { outcomes, hasMore: false, scanned, reached: to, top };
}

/** The decisions within the cursors and times of a search, in its order. */
function walkOf(
  parts: SearchParts,
  search: Search,
): { from: Cursor; to: Cursor; top: Cursor; candidates: Iterable<ArchivedDecision> } {
  const { archive } = parts;
  const { after, before, startMs, endMs } = search;
  const bounds = (...cursors: (Cursor | undefined)[]): Cursor[] =>
    cursors.filter((cursor) => cursor !== undefined).sort(compareCursors);
  const owned = search.visibility?.hasIndex === true ? search.visibility : undefined;
  const final = cursorBehind(owned?.indexedCommit() ?? archive.finalCommit);
  const start = startMs === undefined ? undefined : bounds(archive.startAt(startMs), final)[0];
  const low = bounds({ commit: 0, position: 0 }, after, start).at(-1)!;
  const high = bounds(final, before, endMs === undefined ? undefined : archive.cursorAt(endMs))[0]!;
  const top = bounds(high, search.top).at(-1)!;
  const isAbove = ({ cursor }: ArchivedDecision): boolean => compareCursors(cursor, low) > 0;
  const isBelow = ({ cursor }: ArchivedDecision): boolean => compareCursors(cursor, high) < 0;
  const keyed = underKey(parts, search)?.filter(
    (decision) => isAbove(decision) && isBelow(decision) && search.visibility?.sees(decision) !== false,
  );
  const isBackwards = after === undefined;
  const indexed = (isBackwards ? keyed : keyed?.reverse()) ?? owned?.between(low, high, isBackwards);
  if (after === undefined)
    return {
      from: high,
      to: low,
      top,
      candidates: indexed ?? takeWhile(archive.before(high, low.commit + Number(isBehind(low))), isAbove),
    };
  const candidates = indexed
    ? untilDeleted(archive, indexed, low, high)
    : takeWhile(archive.after(low, high.commit), isBelow);
  return { from: low, to: bounds(low, high).at(-1)!, top, candidates };
}

function isBehind(cursor: Cursor): boolean {
  return compareCursors(cursor, cursorBehind(cursor.commit)) >= 0;
}

/** Throws `CURSOR_PRUNED` where a walk from `low` to `high` would, because the index does not tell of deleted commits. */
function* untilDeleted(
  archive: ArchiveReader,
  ascending: Iterable<ArchivedDecision>,
  low: Cursor,
  high: Cursor,
): Generator<ArchivedDecision> {
  const deleted = archive.deletedAfter(low);
  yield* takeWhile(ascending, ({ cursor }) => deleted === undefined || cursor.commit < deleted.commit);
  if (deleted !== undefined && deleted.commit <= high.commit) throw deleted.error;
}

/** The decisions under the kind and key of a filter, and their rulings, the newest first. Undefined if the index cannot give them all. */
function underKey({ kernels, archive, standings, keyOf }: SearchParts, search: Search): ArchivedDecision[] | undefined {
  const { kind, key, attempts } = search;
  if (kind === undefined || key === undefined || !archive.isComplete) return undefined;
  const found = [...archive.byKey(recordKey(kernels, kind, keyOf?.(kind, key) ?? key)).take(MAX_INDEXED_DECISIONS + 1)];
  if (found.length > MAX_INDEXED_DECISIONS) return undefined;
  const rulings = attempts ? [] : found.flatMap((decision) => standings?.answerOn(decision)?.decision ?? []);
  return [...found, ...rulings].sort((a, b) => compareCursors(b.cursor, a.cursor));
}

/** Gives the row at the place of a decision; undefined if the search has none there. */
function rowsOf(
  { kernels, archive, standings, keyOf }: SearchParts,
  search: Search,
  top: Cursor,
): (at: ArchivedDecision) => Row | undefined {
  const { kind, decision: asked, startMs = 0, attempts, rulings, isStream } = search;
  const matches = matcherOf({ kernels, archive, keyOf }, search);
  return (at) => {
    if (at.entry.timeMs < startMs) return undefined;
    if (attempts !== true && kind === undefined && at.kind === LABELS_KIND) return undefined;
    const { cursor } = at;
    const isRaw = standings === undefined || attempts === true || kind === RULING_KIND;
    if (!isRaw && standings.isRuling(at)) {
      const decision = standings.ruledBy(at);
      const answer = decision && matches(decision) ? standings.answerOn(decision)?.content?.answer : undefined;
      const names = [undefined, 'EXPIRED', rulings && (answer === 'approve' ? 'APPROVED' : 'REJECTED')];
      return answer !== undefined && names.includes(asked) ? { decision: decision!, cursor } : undefined;
    }
    if ((asked !== undefined && at.decided.decision !== asked) || !matches(at)) return undefined;
    if (isRaw || at.isCarriedOut) return { decision: at, cursor };
    const ruling = standings.answerOn(at)?.decision;
    if (ruling === undefined) return standings.of(at).isClaim ? undefined : { decision: at, cursor };
    return isStream || compareCursors(ruling.cursor, top) > 0
      ? { decision: at, cursor, isBeforeRuling: true }
      : undefined;
  };
}

/** Tests the kind, the key and the proposer. Keys are compared by their hashes, which stay when a body is deleted. */
function matcherOf(
  { kernels, archive, keyOf }: Pick<SearchParts, 'kernels' | 'archive' | 'keyOf'>,
  { kind, key, proposer }: DecisionFilter,
): (decision: ArchivedDecision) => boolean {
  const hashes = new Map<string, Uint8Array>();
  const kindOf = (found: ArchivedDecision): string => {
    if (!found.isKindKnown) archive.requireWhole('details', found.cursor.commit);
    return found.kind;
  };
  const hasKey = (found: ArchivedDecision): boolean => {
    if (found.entry.keyHash === undefined) return false;
    const named = kind ?? kindOf(found);
    if (!hashes.has(named)) hashes.set(named, recordKey(kernels, named, keyOf?.(named, key!) ?? key!));
    return equalBytes(found.entry.keyHash, hashes.get(named)!);
  };
  return (found) =>
    (proposer === undefined || found.proposer === proposer) &&
    (key === undefined ? kind === undefined || kindOf(found) === kind : hasKey(found));
}

function* takeWhile<Item>(items: Iterable<Item>, test: (item: Item) => boolean): Generator<Item> {
  for (const item of items) {
    if (!test(item)) return;
    yield item;
  }
}

function proofsIn({ proof, review, evidence }: FinalOutcome): Uint8Array[] {
  return [proof, review?.evidence?.proof, evidence?.winnerProof, evidence?.rejection?.proof].filter(
    (each) => each !== undefined,
  );
}

/** An upper estimate of an outcome's size, as JSON and as protobuf. */
function bytesOf(outcome: FinalOutcome): number {
  const { key, record, plainKey, plain, votes = [] } = outcome;
  const text = JSON.stringify([key, record, plain?.record ?? [], plainKey ?? []].flat());
  const values = text.split(/[,[{]/).length;
  const proofBytes = proofsIn(outcome).reduce((sum, { length }) => sum + Math.ceil((4 * length) / 3), 0);
  return FIELDS_BYTES + Buffer.byteLength(text) + values * VALUE_BYTES + votes.length * VOTE_BYTES + proofBytes;
}
