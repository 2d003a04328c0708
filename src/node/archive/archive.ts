/**
 * The decision archive keeps every decision with its votes, long after the blocks are gone. This folder writes it, reads it, and exchanges
 * it with peers. The consensus and the execution never read it.
 *
 * New entries are not synced one by one, because a start executes the commits after the newest snapshot again. So the archive must be synced
 * before a snapshot is written.
 */
import { fromHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { ENTRY_AT } from '../../protocol/proofs/archive-entry.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { HashIndex, Run } from '../../store/hash-index.ts';
import type { Log } from '../log.ts';
import { Catalog, closedFileOf, type Part } from './catalog.ts';
import { Indexes } from './indexes.ts';
import { type Range, RangeSet, without } from './ranges.ts';
import { salvageRows } from './salvage.ts';
import {
  type Cursor,
  compareCursors,
  cursorIn,
  type Damage,
  fileOf,
  SEGMENT_FORMAT,
  Segment,
  type SegmentHead,
} from './segment.ts';
import { SegmentWriter } from './segment-writer.ts';
import {
  type ArchiveState,
  isOutdated,
  type LastDeleted,
  readState,
  readStateFile,
  STATE_FILES,
  useNextState,
  writeNextState,
} from './state-file.ts';
import { Wanted } from './wanted.ts';

/** Records of an index that wait in memory. A start reads as many entries again. */
const MAX_WAITING_RECORDS = 32_768;
/** A job writes an index between two commits once this many records wait. So no block waits behind a commit and a flush together. */
export const FLUSH_DUE_RECORDS = 16_384;
/** Commits whose records may wait in memory. A start opens their files. */
const MAX_WAITING_COMMITS = 200_000;
/** Entries that are indexed again in one step. */
const REINDEX_ENTRIES = 4096;
/** Files that are of no use unless the state names them. */
const UNFINISHED_NAME = /\.(open|index|new|new-bodies)$/;

export interface ArchiveParts {
  readonly kernels: Kernels;
  readonly disk: ArchiveDisk;
  readonly log: Log;
  /** Called when more is wanted, or a file is damaged. */
  readonly onDamage: () => void;
  /** True unless the operator keeps all decisions. */
  readonly hasRetention?: boolean;
  /** The commit of the newest snapshot. */
  readonly snapshotIndex?: number | undefined;
  /**
   * Makes the commits in the block log durable. The archive must not keep a commit that a power failure takes from the log, because a
   * recovery from a disaster may put another commit in its place.
   */
  readonly syncCommits?: () => Promise<void>;
}

/** The commits in which a new file still lacks something. `keys`: its entries may not show them. */
export type Lacking = Partial<Record<'records' | 'details' | 'keys', Range>>;

/** The last commit of a file so far. */
export interface LastCommit {
  readonly index: number;
  readonly epoch: number;
  readonly timestampMs: number;
  readonly digest: Uint8Array;
}

interface OpenSegment {
  readonly writer: SegmentWriter;
  head: SegmentHead;
  digest: Uint8Array;
}

/** The files of the archive: closed segments, the open one, and the indexes. */
export class Archive {
  readonly catalog: Catalog;
  readonly indexes: Indexes;
  readonly wanted: Wanted;
  lastDeleted: LastDeleted | undefined;
  /** Counts the losses of keys. A search for keys that began before the last one may have missed some. */
  keyLosses = 0;
  /** The damaged files of approved keys. They stay until the keys are restored. */
  readonly damagedKeys = new Set<string>();
  /** Counts the files that {@link publish} has added. */
  rewrites = 0;
  readonly #parts: ArchiveParts;
  #open: OpenSegment | undefined;
  #lastCommit: number;
  #gaps: readonly Range[] = [];
  /** The commits whose rows are still to be read for the indexes. Damaged rows stay wanted after that. */
  readonly #toIndex = new RangeSet();
  /** The last commit at the last flush of the indexes, and the commits up to it that their files lack. */
  #flushed: number;
  #unflushed = new RangeSet();
  /** Files whose rows are lost. They stay until their commits are restored or deleted. */
  #orphans: string[] = [];
  /** The `.open` files that were found without a state. */
  readonly #strays: string[] = [];
  /** The files that were named as damaged since the last repair. */
  readonly #reported = new Set<string>();
  #hasSynced = false;
  /** Segments that were closed after the last sync began. */
  readonly #closed: Part[] = [];
  #syncing: Promise<void> = Promise.resolve();
  #nextSync: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** Opens the files, and drops what a crash left unfinished. Throws `STORE_FORMAT` and the codes of the disk. */
  constructor(parts: ArchiveParts) {
    const { disk } = parts;
    this.#parts = parts;
    const names = new Set(disk.names());
    const stored = readState(disk);
    // An older state counts as lost. Otherwise the files that it does not name would be deleted.
    const state = stored && isOutdated(disk, stored, parts.snapshotIndex ?? 0) ? undefined : stored;
    for (const file of STATE_FILES)
      if (names.has(file) && !(state && readStateFile(disk, file))) this.warnOfDamage(file);
    this.wanted = new Wanted(state);
    this.catalog = new Catalog(parts.kernels, disk, names, this.report);
    this.indexes = new Indexes(disk, state?.runs);
    this.lastDeleted = state?.lastDeleted;
    const closedUpTo = this.catalog.parts.at(-1)?.last ?? 0;
    if (state?.open && state.open.head.first > closedUpTo) this.#resume(state.open);
    const before = state?.open ? state.open.head.first - 1 : (state?.lastCommit ?? 0);
    this.#lastCommit = this.#open?.head.last ?? Math.max(closedUpTo, before);
    this.#flushed = Math.min(state?.wants ? state.lastCommit : (state?.indexed ?? 0), this.#lastCommit);
    this.#reindexLater(...this.wanted.index.ranges, { first: this.#flushed + 1, last: this.#lastCommit });
    this.#tidy(names, state !== undefined);
    if (state?.wants === undefined) this.#migrate(state);
    this.wanted.lost.add(...this.#findGaps());
    this.removeOrphans();
    // A lost index takes longer, and is built in the background.
    const { runs } = this.indexes.ids;
    while (this.indexes.ids.runs === runs && this.reindexStep());
  }

  /** The newest commit that the archive has taken. */
  get lastCommit(): number {
    return this.#lastCommit;
  }

  /** The wanted commits that no file has, ascending. */
  get gaps(): readonly Range[] {
    return this.#gaps;
  }

  /** The first commit that is not deleted. */
  get oldestCommit(): number {
    return (this.wanted.deleted.at(1)?.last ?? 0) + 1;
  }

  /** True if the indexes have every entry of the files. */
  get isIndexed(): boolean {
    return this.wanted.index.isEmpty;
  }

  /** The commits of the segment that is being written. */
  get openHead(): SegmentHead | undefined {
    return this.#open?.head;
  }

  /** The file that has the entries of a commit. */
  segmentAt(commit: number): Segment | undefined {
    const open = this.#open;
    if (open === undefined || commit < open.head.first) {
      const part = this.catalog.partAt(commit);
      return part && this.catalog.open(part);
    }
    if (commit > open.head.last) return undefined;
    const { writer, head, digest } = open;
    return new Segment(this.#parts.disk, writer.file, head, writer.footer(digest), this.report);
  }

  /** The row at a cursor, with its file. Throws `ARCHIVE_DAMAGED`. */
  rowAt(cursor: Cursor): readonly [Segment, Buffer] | undefined {
    const segment = this.segmentAt(cursor.commit);
    if (segment === undefined) return undefined;
    try {
      const start = this.#open?.writer.starts.get(cursor.commit);
      const number = start === undefined ? segment.countBefore(cursor) : start + cursor.position;
      const [row] = segment.rows(number, Math.min(number + 1, segment.footer.rows));
      return row !== undefined && compareCursors(cursorIn(row), cursor) === 0 ? [segment, row] : undefined;
    } catch (error) {
      if (isPqError(error, 'ARCHIVE_DAMAGED') && this.wanted.deleted.at(cursor.commit)) return undefined;
      throw error;
    }
  }

  /** Takes note of a missing part, and warns of its file once. Returns false if the operator has given it up. */
  readonly report = ({ what, file, first, last }: Damage): boolean => {
    const range = { first, last };
    const added = this.wanted.add(what, range);
    if (what === 'decisions') this.wanted.lost.add(...added);
    if (added.length > 0) {
      if (file === undefined || this.#reported.has(file)) queueMicrotask(this.#parts.onDamage);
      else this.warnOfDamage(file);
      if (file !== undefined) this.#reported.add(file);
    }
    return this.wanted[what].overlaps(range);
  };

  warnOfDamage(file: string): void {
    const message = `The file ${file} of the decision archive is damaged: check the disk. This node restores it from its other files or from other members, and pq status shows what it still wants.`;
    this.#parts.log({ level: 'warn', code: 'ARCHIVE_DAMAGED', message, data: { file } });
    // The caller may still be changing the archive.
    queueMicrotask(this.#parts.onDamage);
  }

  /** Warns if a file of the state is damaged or lost. The next sync writes it again. */
  checkState(): void {
    const { disk } = this.#parts;
    for (const file of this.#hasSynced ? STATE_FILES : []) {
      disk.release(file);
      if (readStateFile(disk, file) === undefined) this.warnOfDamage(file);
    }
  }

  /** Takes the commit after {@link lastCommit}. `write` adds its rows, and calls {@link Indexes.add} for each. */
  append(commit: LastCommit, validators: number, isEnd: boolean, write: (writer: SegmentWriter) => void): void {
    const { index, epoch, timestampMs, digest } = commit;
    if (this.#open?.head.epoch !== epoch) this.closeOpen();
    const head = {
      first: this.#open?.head.first ?? index,
      last: index,
      epoch,
      lastTimeMs: timestampMs,
      isTallied: true,
    };
    const writer = this.#open?.writer ?? this.#newWriter(index, 'open', 'bodies', validators);
    write(writer);
    writer.flush();
    this.#open = { writer, head, digest };
    this.#lastCommit = index;
    if (isEnd) this.closeOpen();
    this.flushFullIndexes();
  }

  /** Continues after a commit that this node did not execute. The commits up to it become a gap, which is returned. */
  jumpTo(index: number, epochOf: (commit: number) => number): Range {
    this.closeOpen();
    for (const file of this.#strays.splice(0)) this.#adopt(file, index, epochOf);
    const gap = { first: this.#lastCommit + 1, last: index };
    this.#lastCommit = index;
    this.#findGaps();
    return gap;
  }

  /** Counts the decisions of these commits as deleted. Their files are the caller's task. */
  delete(range: Range): void {
    this.wanted.delete(range);
    this.#findGaps();
    this.removeOrphans();
  }

  /** Notes that approved keys of these commits may be missing. They are taken from the application's state and from peers again. */
  loseKeys(...ranges: readonly Range[]): void {
    for (const { first, last } of ranges) this.wanted.add('keys', { first, last });
    if (ranges.length > 0) this.keyLosses += 1;
  }

  /** Ends the search for keys. */
  keysRestored(): void {
    this.wanted.keys.remove({ first: 1, last: Number.POSITIVE_INFINITY });
    this.wanted.acceptsLostKeys = false;
    this.damagedKeys.clear();
  }

  /** Call it when a change has failed halfway. No later sync succeeds, so the next start continues from the last whole state. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** A writer for entries that fill a gap or replace files. Add its entries to the indexes, and end with {@link publish} or {@link discard}. */
  newFile(first: number, validators: number): SegmentWriter {
    const writer = this.#newWriter(first, 'new', 'new-bodies', validators);
    // New bodies without new rows mean that `publish` was interrupted. So the file of rows comes first, and goes last.
    this.#parts.disk.truncate(writer.file, 0);
    return writer;
  }

  discard({ file, bodiesFile }: SegmentWriter): void {
    this.#parts.disk.remove(bodiesFile);
    this.#parts.disk.remove(file);
  }

  /** Makes a finished file of {@link newFile} a part of the archive, in place of the parts in its range. `isSealed`: their seal fits it. */
  async publish(writer: SegmentWriter, head: SegmentHead, lacking: Lacking, isSealed = false): Promise<Part> {
    const { disk } = this.#parts;
    // The indexes and the wants come first. A file that they lack would be taken as complete.
    this.flushIndexes();
    for (const what of ['records', 'details'] as const) if (lacking[what]) this.wanted.add(what, lacking[what]);
    await this.sync();
    const hasBodies = disk.size(writer.bodiesFile) > 0;
    const part: Part = { ...head, temporary: undefined, isSealed, hasBodies };
    if (!isSealed) disk.remove(fileOf(head.first, 'seal'));
    disk.rename(writer.file, closedFileOf(part));
    if (hasBodies) disk.rename(writer.bodiesFile, fileOf(head.first, 'bodies'));
    else disk.remove(fileOf(head.first, 'bodies'));
    const replaced = this.catalog.put(part);
    this.rewrites += 1;
    this.restored(part, lacking);
    if (replaced.length > 0 || this.#orphans.length > 0) await this.sync();
    for (const each of replaced) this.catalog.deleteReplaced(each, part);
    this.removeOrphans();
    return part;
  }

  /** Notes that all rows of a part are intact, and what they still lack. */
  restored(part: Part, lacking: Lacking): void {
    const { wanted } = this;
    const range = { first: part.first, last: part.last };
    const lostKeys = lacking.keys === undefined ? [] : wanted.keys.within(lacking.keys);
    // The indexes may lack the rows that were given up.
    const unindexed = [...wanted.index.within(range), ...wanted.older.outside(wanted.deleted.within(range))];
    wanted.restored(range);
    this.#reported.clear();
    for (const what of ['records', 'details'] as const) {
      wanted[what].remove(range);
      if (lacking[what]) wanted.add(what, lacking[what]);
    }
    if (part.isSealed) wanted.proofs.remove(range);
    wanted.keys.remove(range);
    wanted.keys.add(...lostKeys);
    this.#reindexLater(...unindexed);
    this.#findGaps();
  }

  /** Notes that the caller has added all rows of a range to the indexes. */
  indexed(range: Range): void {
    this.wanted.index.remove(range);
    this.#toIndex.remove(range);
  }

  /** Deletes bodies and seals without rows, once their commits are restored or deleted. Bodies also go when the next file's are too old. */
  removeOrphans(bodiesUpToMs = -1): void {
    this.#orphans = this.#orphans.filter((name) => {
      const first = Number.parseInt(name, 10);
      if (this.catalog.partAt(first)?.first === first || this.#open?.head.first === first) return false;
      const next = this.catalog.parts[this.catalog.countWhile(({ last }) => last < first)] ?? this.#open?.head;
      const isOld = name.endsWith('.bodies') && next !== undefined && next.lastTimeMs <= bodiesUpToMs;
      const isKept = !isOld && (first > this.#lastCommit || this.wanted.decisions.at(first) !== undefined);
      if (!isKept) this.#parts.disk.remove(name);
      return isKept;
    });
  }

  get isFlushDue(): boolean {
    return this.indexes.all.some(({ waiting }) => waiting >= FLUSH_DUE_RECORDS);
  }

  /** Writes the indexes' records to files once too many are in memory. */
  flushFullIndexes(): void {
    const isOld = this.#toIndex.isEmpty && this.#lastCommit - this.#flushed >= MAX_WAITING_COMMITS;
    if (isOld || this.indexes.all.some(({ waiting }) => waiting >= MAX_WAITING_RECORDS)) this.flushIndexes();
  }

  flushIndexes(): void {
    for (const index of this.indexes.all) index.flush();
    [this.#flushed, this.#unflushed] = [this.#lastCommit, new RangeSet(this.wanted.index.ranges)];
  }

  /** Runs a search in an index. The content of a damaged index is wanted. Throws `ARCHIVE_DAMAGED`. */
  using<Result>(index: HashIndex, search: () => Result): Result {
    try {
      return search();
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
      const file = String(error.data.file);
      if (this.damagedKeys.has(file)) throw error;
      this.warnOfDamage(file);
      if (error.data.isCorrected === true) throw error;
      if (index === this.indexes.approved) {
        this.damagedKeys.add(file);
        this.keyLosses += 1;
        this.loseKeys(...this.#withoutKeyEntries());
      } else {
        this.indexes.ids.clear();
        this.indexes.keys.clear();
        this.#reindexLater({ first: 1, last: this.#lastCommit });
      }
      throw error;
    }
  }

  /** Reads a run of an index, and reports damage as {@link using} does. Yields after each few milliseconds of work. */
  *checkRun(index: HashIndex, run: Run): Generator<void> {
    const steps = index.check(run);
    try {
      while (!this.using(index, () => steps.next().done)) yield;
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
    }
  }

  /** Adds some of the entries that the indexes lack. Returns false if they lack none that can be read. */
  reindexStep(): boolean {
    const [range] = this.#toIndex.ranges;
    if (range === undefined) return false;
    const next = this.catalog.parts[this.catalog.countWhile((part) => part.last < range.first)] ?? this.#open?.head;
    const first = Math.max(range.first, next?.first ?? Number.POSITIVE_INFINITY);
    if (first > range.first) this.indexed({ first: range.first, last: Math.min(range.last, first - 1) });
    if (first <= range.last) this.#reindex({ first, last: Math.min(range.last, next!.last) });
    this.flushFullIndexes();
    return true;
  }

  /** Ends the file that is being written, also within its segment. */
  closeOpen(): void {
    if (this.#open === undefined) return;
    const { writer, head, digest } = this.#open;
    const footer = writer.finish(digest);
    const hasBodies = this.#parts.disk.size(writer.bodiesFile) > 0;
    const part: Part = { ...head, temporary: writer.file, isSealed: false, hasBodies };
    this.catalog.put(part);
    this.#closed.push(part);
    this.#open = undefined;
    if (footer.root === '') this.wanted.add('details', { first: head.first, last: head.last });
  }

  /** Resolves when everything that was added so far survives a crash. */
  sync(): Promise<void> {
    this.#nextSync ??= this.#syncing.then(() => {
      this.#nextSync = undefined;
      return this.#sync();
    });
    this.#syncing = this.#nextSync;
    return this.#nextSync;
  }

  async close(): Promise<void> {
    try {
      await (this.#failure === undefined ? this.sync() : this.#syncing.catch(() => undefined));
    } finally {
      this.#parts.disk.close();
    }
  }

  async #sync(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
    const { disk, syncCommits } = this.#parts;
    const closed = this.#closed.splice(0);
    const replaced = this.indexes.all.flatMap((index) => index.takeReplaced());
    writeNextState(disk, this.#state());
    await disk.sync();
    await syncCommits?.();
    // A file has its final name only when it is whole, and before the state names a later file.
    for (const part of closed) {
      // If somebody has deleted the file, an empty one shows the damage.
      if (disk.size(part.temporary!) === 0) disk.truncate(part.temporary!, 0);
      disk.rename(part.temporary!, closedFileOf(part));
      part.temporary = undefined;
    }
    if (closed.length > 0) await disk.sync();
    useNextState(disk);
    this.#hasSynced = true;
    await disk.sync();
    for (const file of replaced) disk.remove(file);
  }

  #state(): ArchiveState {
    const open = this.#open;
    const unflushed = new RangeSet([...this.#unflushed.ranges, { first: this.#flushed + 1, last: this.#lastCommit }]);
    return {
      format: SEGMENT_FORMAT,
      lastCommit: this.#lastCommit,
      open: open === undefined ? null : { head: open.head, footer: open.writer.footer(open.digest) },
      lastDeleted: this.lastDeleted,
      runs: this.indexes.runs,
      ...this.wanted.stored(unflushed.ranges),
      indexed: (unflushed.ranges[0]?.first ?? this.#lastCommit + 1) - 1,
      lacksKeys: !this.wanted.keys.isEmpty,
    };
  }

  /** Works out the wants of a state of release 0.1.0-c, or of a lost one. */
  #migrate(state: ArchiveState | undefined): void {
    const { wanted, catalog } = this;
    const isCopy = !wanted.copying.isEmpty || catalog.parts.some(({ isTallied }) => !isTallied);
    if (state?.lacksKeys ?? isCopy) this.loseKeys(...this.#withoutKeyEntries());
    wanted.decisions.add(...wanted.copying.ranges);
    for (const range of wanted.deleted.ranges) {
      const isOldest = range.first === 1;
      if (isOldest && (this.#parts.hasRetention === true || this.lastDeleted !== undefined)) continue;
      if (isOldest && isCopy) wanted.older.add(range);
      else {
        // That release gave up what its peers did not deliver at once. It has fetched the keys.
        wanted.deleted.remove(range);
        wanted.decisions.add(range);
        wanted.unkept.add(range);
      }
    }
  }

  /** The commits whose approved keys may be in their index alone. */
  #withoutKeyEntries(): Range[] {
    const copied = this.catalog.parts.filter(({ isTallied }) => !isTallied);
    const { deleted, decisions, copying } = this.wanted;
    return [...deleted.ranges, ...decisions.ranges, ...copying.ranges, ...copied];
  }

  #reindexLater(...ranges: readonly Range[]): void {
    for (const set of [this.wanted.index, this.#toIndex, this.#unflushed]) set.add(...ranges);
  }

  /** Indexes whole commits of one file, from the start of a range on. */
  #reindex({ first, last }: Range): void {
    const segment = this.segmentAt(first)!;
    const damaged: Range[] = [];
    let [count, commit, reported] = [0, first, 0];
    for (const [number, row] of segment.scan(segment.countWhile((each) => cursorIn(each).commit < first))) {
      if (row === undefined) {
        if (number < reported) continue;
        const { next, ...range } = segment.reportRow(number);
        damaged.push(range);
        reported = next;
        if (next === segment.footer.rows) break;
        continue;
      }
      const next = cursorIn(row).commit;
      if (next > commit && count >= REINDEX_ENTRIES) last = Math.min(last, next - 1);
      if (next > last) break;
      this.indexes.add(row);
      [count, commit] = [count + 1, next];
    }
    this.indexed({ first, last });
    const lost = this.wanted.deleted.outside(damaged);
    for (const set of [this.wanted.index, this.#unflushed]) set.add(...lost);
    this.loseKeys(...lost);
  }

  #resume({ head, footer }: NonNullable<ArchiveState['open']>): void {
    const { kernels, disk } = this.#parts;
    const file = fileOf(head.first, 'open');
    const writer = new SegmentWriter(kernels, disk, file, fileOf(head.first, 'bodies'), footer.validators);
    writer.resume(new Segment(disk, file, head, footer, this.report));
    this.#open = { writer, head, digest: fromHex(footer.lastDigest) };
  }

  /** Takes over the rows of an open file that no state describes. They were synced up to the snapshot of commit `index`. */
  #adopt(file: string, index: number, epochOf: (commit: number) => number): void {
    const { kernels, disk } = this.#parts;
    const first = Number.parseInt(file, 10);
    const { footer, last } = salvageRows(kernels, disk, file, index);
    if (first <= this.#lastCommit || last < first) return;
    const head = { first, last, epoch: epochOf(first), lastTimeMs: 0, isTallied: true };
    const lastTimeMs = new Segment(disk, file, head, footer).intactRow(footer.rows - 1)!.readUIntLE(ENTRY_AT.timeMs, 6);
    this.#resume({ head: { ...head, lastTimeMs }, footer });
    this.closeOpen();
    this.#lastCommit = last;
    this.wanted.add('details', { first, last });
    this.#reindexLater({ first, last });
  }

  #newWriter(first: number, ending: string, bodiesEnding: string, validators: number): SegmentWriter {
    const { kernels, disk } = this.#parts;
    const writer = new SegmentWriter(kernels, disk, fileOf(first, ending), fileOf(first, bodiesEnding), validators);
    this.discard(writer);
    return writer;
  }

  /** Finishes or deletes the files that a crash has left. */
  #tidy(names: ReadonlySet<string>, hasState: boolean): void {
    const { disk } = this.#parts;
    const used = new Set([...this.indexes.all.flatMap(({ files }) => files), this.#open?.writer.file]);
    for (const name of [...names].sort()) {
      const first = Number.parseInt(name, 10);
      const part = this.catalog.partAt(first);
      if (name.endsWith('.new-bodies') && !names.has(fileOf(first, 'new')) && part?.first === first) {
        disk.rename(name, fileOf(first, 'bodies'));
        part.hasBodies = true;
      } else if (name.endsWith('.open') && !hasState && part === undefined) this.#strays.push(name);
      else if (name.endsWith('.bodies') || name.endsWith('.seal')) this.#orphans.push(name);
    }
    // In this order, new bodies go before their rows.
    for (const name of [...names].sort().reverse()) {
      if (UNFINISHED_NAME.test(name) && !used.has(name) && !this.#strays.includes(name)) disk.remove(name);
    }
  }

  /** Returns the gaps that were not wanted before. */
  #findGaps(): Range[] {
    const { wanted } = this;
    const all = { first: 1, last: (this.#open?.head.first ?? this.#lastCommit + 1) - 1 };
    this.#gaps = wanted.deleted.outside(without(all, this.catalog.parts));
    const added = this.#gaps.flatMap((gap) => wanted.add('decisions', gap));
    this.loseKeys(...added);
    for (const present of without(all, this.#gaps)) wanted.copying.remove(present);
    return added;
  }
}
