import { equalBytes } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { ENTRY_AT } from '../../protocol/proofs/archive-entry.ts';
import { type HashIndex, prefixOf } from '../../store/hash-index.ts';
import type { Archive } from './archive.ts';
import { ArchivedDecision, type DecisionSources } from './archived-decision.ts';
import { type Place, placesOf } from './indexes.ts';
import { only, type Range } from './ranges.ts';
import { RecentCommits, RecentDecision } from './recent-commits.ts';
import { type Cursor, compareCursors, cursorIn, type Segment } from './segment.ts';
import { commitsText, wantedText } from './wanted.ts';

/** A position behind all decisions of a commit. */
const LAST_POSITION = 2 ** 24 - 1;
/** Ranges that a message names. */
const NAMED_RANGES = 4;
/** Rows that one call of `proposedBefore` reads. */
const SEARCHED_ROWS = 1024;
const NO_DECISIONS = ([] as ArchivedDecision[]).values();

/** The cursor between a commit and the next one. */
export function cursorBehind(commit: number): Cursor {
  return { commit, position: LAST_POSITION };
}

/**
 * Finds decisions in the archive. Use each generator within one turn of the event loop, and continue later from a cursor. Every search may
 * throw `ARCHIVE_DAMAGED`.
 */
export class ArchiveReader {
  readonly recent = new RecentCommits();
  readonly #archive: Archive;
  readonly #sources: DecisionSources;
  readonly #certifiedIndex: () => number;
  readonly #listeners = new Set<() => void>();

  constructor(archive: Archive, sources: DecisionSources, certifiedIndex: () => number) {
    this.#archive = archive;
    this.#sources = sources;
    this.#certifiedIndex = certifiedIndex;
  }

  /** False while entries are fetched, copied or indexed. A search without a result proves nothing then. */
  get isComplete(): boolean {
    return this.#archive.gaps.length === 0 && this.#archive.isIndexed;
  }

  /** The decisions up to this commit are final and in the archive. */
  get finalCommit(): number {
    return Math.min(this.#archive.lastCommit, this.#certifiedIndex());
  }

  /** The cursor before the oldest decision that this node keeps. */
  get oldest(): Cursor {
    return cursorBehind(this.#archive.oldestCommit - 1);
  }

  /** As {@link isComplete}, but for the decisions that other members have deleted. Work that cannot wait for ever does without those. */
  get isSettled(): boolean {
    const { wanted, gaps, isIndexed } = this.#archive;
    return isIndexed && wanted.unkept.outside(gaps).length === 0;
  }

  /** A sentence for an answer without a result. It names the decisions that count as deleted, and is empty if there are none. */
  get deletedText(): string {
    const { ranges } = this.#archive.wanted.deleted;
    const named = ranges.slice(0, NAMED_RANGES).map(commitsText).join(', ');
    return named && ` It does not keep the decisions of ${named}${ranges.length > NAMED_RANGES ? ' and more' : ''}.`;
  }

  /** Throws `NODE_STARTING` unless the archive {@link isComplete}. */
  requireComplete(): void {
    if (!this.isComplete) throw this.wanting();
  }

  /** As {@link requireComplete}, for the decisions since a commit time. */
  requireCompleteSince(timeMs: number): void {
    if (!this.isCompleteSince(timeMs)) throw this.wanting();
  }

  isCompleteSince(timeMs: number): boolean {
    const { gaps, isIndexed } = this.#archive;
    return isIndexed && !gaps.some(({ last }) => last > this.cursorAt(timeMs).commit);
  }

  /** Throws `NODE_STARTING` unless the archive {@link isSettled}. */
  requireSettled(): void {
    if (!this.isSettled) throw this.wanting();
  }

  /** Throws `NODE_STARTING` if the archive may lack a decision of this commit, unless it is still copying the block log. */
  requireCommit(commit: number): void {
    const { decisions, index, copying } = this.#archive.wanted;
    if ((decisions.at(commit) ?? index.at(commit)) && !copying.at(commit)) throw this.wanting();
  }

  /** Call it when a final decision has no proof, or an unknown kind. Throws `NODE_STARTING` unless the operator has given that up. */
  requireWhole(what: 'proofs' | 'details', commit: number): void {
    if (this.#archive.report({ what, file: undefined, ...only(commit) })) throw this.wanting();
  }

  /** True unless decisions since this commit time may have been deleted. Throws as {@link cursorAt}. */
  keepsAllSince(timeMs: number): boolean {
    const last = this.#archive.wanted.deleted.ranges.at(-1)?.last;
    return last === undefined || (timeMs > 0 && this.startAt(timeMs).commit >= last);
  }

  /** As {@link cursorAt}, but before deleted commits that may have had a decision at this time or later. */
  startAt(timeMs: number): Cursor {
    const cursor = this.cursorAt(timeMs);
    const skipped = this.#deletedAt(cursor.commit);
    const { lastDeleted } = this.#archive;
    if (skipped === undefined || (lastDeleted?.upTo === skipped.last && lastDeleted.timeMs < timeMs)) return cursor;
    return cursorBehind(skipped.first - 1);
  }

  /** The first deleted commit that {@link after} reaches from a cursor, and the error that it throws there. */
  deletedAfter(cursor: Cursor): { readonly commit: number; readonly error: PqError } | undefined {
    const next = this.#next(cursor).commit;
    const skipped = this.#deletedFrom(next);
    if (skipped === undefined) return undefined;
    const commit = Math.max(next, skipped.first);
    return { commit, error: this.#pruned(commit) };
  }

  /** True if a member has had this name in an epoch that this node has reached. */
  knowsMember(name: string): boolean {
    const { openHead, catalog } = this.#archive;
    // The last commit may have ended its epoch.
    for (let epoch = ((openHead ?? catalog.parts.at(-1))?.epoch ?? 0) + 1; epoch >= 0; epoch--) {
      if (this.#sources.committeeOf(epoch)?.validators.some((member) => member.name === name)) return true;
    }
    return false;
  }

  /** The decision on a proposal. It is final if its commit is at most {@link finalCommit}. */
  byId(id: Uint8Array): ArchivedDecision | undefined {
    return this.recentById(id) ?? this.#withId(this.#places(this.#archive.indexes.ids, id), id);
  }

  /** As {@link byId}, among the newest decisions. It is quick, because it reads no file of the index. */
  recentById(id: Uint8Array): ArchivedDecision | undefined {
    return this.#withId(placesOf(this.#archive.indexes.ids.findWaiting(prefixOf(id)), id), id);
  }

  /** The decisions on the records with a key, final or not, the newest first. `keyHash`: see `recordKey`. */
  byKey(keyHash: Uint8Array): IteratorObject<ArchivedDecision, undefined> {
    const { keys } = this.#archive.indexes;
    return this.mayHaveKey(keyHash) ? this.#withKey(this.#places(keys, keyHash), keyHash) : NO_DECISIONS;
  }

  /** The id of the first record that was approved and carried out under a key. It is known even if its entry is deleted. */
  approvedUnder(keyHash: Uint8Array): Uint8Array | undefined {
    return this.#oldApprovedUnder(keyHash) ?? this.#firstTakerOf(keyHash)?.decided.id;
  }

  /** The decision on the record of {@link approvedUnder}. */
  approvalUnder(keyHash: Uint8Array): ArchivedDecision | undefined {
    const old = this.#oldApprovedUnder(keyHash);
    return old === undefined ? this.#firstTakerOf(keyHash) : this.byId(old);
  }

  /** The decision at a cursor; undefined if this node has none there. */
  at(cursor: Cursor): ArchivedDecision | undefined {
    const found = this.#archive.rowAt(cursor);
    return found && new ArchivedDecision(this.#sources, ...found);
  }

  /**
   * The final decisions after a cursor, in order. Commit 0 stands for the oldest that this node keeps. Throws `CURSOR_PRUNED` when it
   * reaches deleted commits, and `NODE_STARTING` when it reaches wanted ones. It may end after commit `upTo`.
   */
  *after(cursor: Cursor, upTo = this.finalCommit): Generator<ArchivedDecision> {
    let next = this.#next(cursor);
    for (const last = Math.min(upTo, this.finalCommit); next.commit <= last;) {
      const segment = this.#segmentAt(next.commit);
      if (segment === undefined) throw this.#pruned(next.commit);
      // A file may have damaged rows that the operator has given up.
      const end = Math.min(last, segment.head.last, (this.#deletedFrom(next.commit)?.first ?? Infinity) - 1);
      for (const row of segment.walk(segment.countBefore(next))) {
        if (cursorIn(row).commit > end) break;
        yield new ArchivedDecision(this.#sources, segment, row);
      }
      next = { commit: end + 1, position: 0 };
    }
  }

  /** As {@link after}, but the decisions of the newest commits come from memory. {@link whole} gives the rest of such a decision. */
  *follow(cursor: Cursor, upTo = this.finalCommit): Generator<ArchivedDecision | RecentDecision> {
    const last = Math.min(upTo, this.finalCommit);
    let [behind, { commit, position }] = [cursor, this.#next(cursor)];
    for (; commit <= last; commit++, position = 0) {
      const recent = this.recent.get(commit);
      if (recent === undefined) return yield* this.after(behind, last);
      for (; position < recent.decisions.length; position++) yield new RecentDecision(recent, position);
      behind = cursorBehind(commit);
    }
  }

  /** Throws as {@link after} does at that decision. */
  whole(decision: ArchivedDecision | RecentDecision): ArchivedDecision {
    if (decision instanceof ArchivedDecision) return decision;
    const { commit } = decision.cursor;
    const found = this.#segmentAt(commit) && this.at(decision.cursor);
    if (found !== undefined) return found;
    throw this.#deletedAt(commit) === undefined ? this.wanting() : this.#pruned(commit);
  }

  /** False if no record has been decided under a key. */
  mayHaveKey(keyHash: Uint8Array): boolean {
    return this.#archive.indexes.keys.mayHave(prefixOf(keyHash));
  }

  /**
   * The final decisions before a cursor (default: all), the newest first. Leaves out deleted commits, and may end before commit `downTo`.
   * Throws `NODE_STARTING`.
   */
  *before(cursor?: Cursor, downTo = 1): Generator<ArchivedDecision> {
    let end = cursor !== undefined && cursor.commit <= this.finalCommit ? cursor : cursorBehind(this.finalCommit);
    while (end.commit >= Math.max(1, downTo)) {
      const segment = this.#segmentAt(end.commit);
      const deleted = this.#archive.wanted.deleted.ranges.findLast(({ first }) => first <= end.commit);
      const first = segment === undefined ? deleted!.first : Math.max(segment.head.first, (deleted?.last ?? 0) + 1);
      for (const row of segment?.walk(segment.countBefore(end), true) ?? []) {
        if (cursorIn(row).commit < first) break;
        yield new ArchivedDecision(this.#sources, segment!, row);
      }
      end = cursorBehind(first - 1);
    }
  }

  /**
   * Reads some rows before a cursor (default: the newest ones), final or not. Gives a member's records of a kind among them, the newest
   * first. `next` is undefined behind the oldest file. Leaves out gaps and damaged rows. Throws `NODE_STARTING` while kinds are wanted.
   */
  proposedBefore(
    cursor = cursorBehind(this.#archive.lastCommit),
    { member, kind }: { readonly member: string; readonly kind: string },
  ): { readonly decisions: ArchivedDecision[]; readonly next?: Cursor } {
    const { catalog, openHead, wanted } = this.#archive;
    const isReached = ({ first }: Range): boolean => first <= cursor.commit;
    const head = openHead && isReached(openHead) ? openHead : catalog.parts[catalog.countWhile(isReached) - 1];
    const decisions: ArchivedDecision[] = [];
    if (head === undefined) return { decisions };
    const segment = this.#archive.segmentAt(head.first)!;
    const author = this.#sources.committeeOf(head.epoch)?.validators.findIndex(({ name }) => name === member) ?? -1;
    const mayHaveKind =
      segment.footer.names.includes(kind) || wanted.details.overlaps(head) || wanted.givenUp.overlaps(head);
    const end = author >= 0 && mayHaveKind ? segment.countBefore(cursor) : 0;
    for (const [number, row] of segment.scan(end, true)) {
      if (row === undefined) continue;
      if (row.readUInt16LE(ENTRY_AT.proposer) === author) {
        const found = new ArchivedDecision(this.#sources, segment, row);
        if (!found.isKindKnown) this.requireWhole('details', found.cursor.commit);
        if (found.kind === kind) decisions.push(found);
      }
      if (end - number >= SEARCHED_ROWS) return { decisions, next: cursorIn(row) };
    }
    return { decisions, next: cursorBehind(head.first - 1) };
  }

  /** A cursor between two commits. The decisions after it have a commit time of at least `timeMs`, and those before it an earlier one. */
  cursorAt(timeMs: number): Cursor {
    const { catalog, openHead, lastCommit, gaps } = this.#archive;
    const head = catalog.parts[catalog.countWhile(({ lastTimeMs }) => lastTimeMs < timeMs)] ?? openHead;
    let commit = lastCommit;
    if (head !== undefined) {
      const segment = this.#archive.segmentAt(head.first)!;
      const earlier = segment.countWhile((row) => row.readUIntLE(ENTRY_AT.timeMs, 6) < timeMs);
      if (earlier > 0) return cursorBehind(cursorIn(segment.rows(earlier - 1, earlier)[0]!).commit);
      commit = head.first - 1;
    }
    // The time may lie within the missing commits.
    if (gaps.some(({ last }) => last === commit)) throw this.wanting();
    return cursorBehind(commit);
  }

  /** Calls `listener` whenever {@link finalCommit} may have risen or a gap was filled, until the returned function is called. */
  onFinal(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Calls the listeners of {@link onFinal}. */
  notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /** The first place after a cursor that may have a decision. */
  #next(cursor: Cursor): Cursor {
    const { commit, position } = cursor.commit === 0 ? this.oldest : cursor;
    const next = position >= LAST_POSITION ? { commit: commit + 1, position: 0 } : { commit, position: position + 1 };
    const deleted = this.#archive.lastDeleted;
    const missesNothing = deleted && next.commit <= deleted.upTo && compareCursors(next, deleted.cursor) > 0;
    return missesNothing ? { commit: deleted.upTo + 1, position: 0 } : next;
  }

  #oldApprovedUnder(keyHash: Uint8Array): Uint8Array | undefined {
    const { indexes } = this.#archive;
    if (!indexes.approved.mayHave(prefixOf(keyHash))) return undefined;
    return this.#archive.using(indexes.approved, () => indexes.approvedUnder(keyHash));
  }

  #firstTakerOf(keyHash: Uint8Array): ArchivedDecision | undefined {
    const { keys } = this.#archive.indexes;
    if (!keys.mayHave(prefixOf(keyHash))) return undefined;
    const places = this.#places(keys, keyHash).filter(({ tookKey }) => tookKey);
    return this.#withKey(places.reverse(), keyHash).next().value;
  }

  #places(index: HashIndex, hash: Uint8Array): Place[] {
    return this.#archive.using(index, () => placesOf(index.find(prefixOf(hash)), hash));
  }

  #withId(places: readonly Place[], id: Uint8Array): ArchivedDecision | undefined {
    for (const place of places) {
      const found = this.at(place);
      if (found !== undefined && equalBytes(found.decided.id, id)) return found;
    }
    return undefined;
  }

  *#withKey(places: readonly Place[], keyHash: Uint8Array): Generator<ArchivedDecision, undefined> {
    for (const place of places) {
      const found = this.at(place);
      if (found?.entry.keyHash !== undefined && equalBytes(found.entry.keyHash, keyHash)) yield found;
    }
  }

  /** Undefined for a deleted commit. Throws `NODE_STARTING` for a commit in a gap. */
  #segmentAt(commit: number): Segment | undefined {
    if (this.#deletedAt(commit) !== undefined) return undefined;
    const segment = this.#archive.segmentAt(commit);
    if (segment === undefined) throw this.wanting(this.#archive.wanted.unkept.at(commit));
    return segment;
  }

  #deletedAt(commit: number): Range | undefined {
    return this.#archive.wanted.deleted.at(commit);
  }

  /** The first deleted range that ends at this commit or later. */
  #deletedFrom(commit: number): Range | undefined {
    return this.#archive.wanted.deleted.ranges.find(({ last }) => last >= commit);
  }

  /** The error that names what is wanted. `unkept`: the reader has reached commits that other members have deleted. The error then names their end. */
  wanting(unkept?: Range): PqError {
    const message = `This node lacks ${wantedText(this.#archive.wanted.list)}, so it cannot say: try later. Only a lookup may go to another node.`;
    return new PqError('NODE_STARTING', message, unkept && { unkeptUpTo: unkept.last });
  }

  #pruned(commit: number): PqError {
    const { last } = this.#deletedAt(commit)!;
    const message = `This node does not keep the decisions of commits ${commit} to ${last}: ask another node, or continue after them.`;
    return new PqError('CURSOR_PRUNED', message, { oldest: cursorBehind(last) });
  }
}
