/**
 * The decision archive keeps every decision with its votes, long after the blocks are gone. This folder writes it, reads it, and exchanges
 * it with peers. The consensus and the execution never read it.
 *
 * New entries are not synced one by one, because a start executes the commits after the newest snapshot again. So the archive must be synced
 * before a snapshot is written.
 */
import { fromHex } from '../../bytes.ts';
import { isPqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { HashIndex } from '../../store/hash-index.ts';
import type { Log } from '../log.ts';
import { Catalog, closedFileOf, joined, type Part, without } from './catalog.ts';
import { Indexes } from './indexes.ts';
import {
  type Cursor,
  compareCursors,
  cursorIn,
  fileOf,
  type Range,
  SEGMENT_FORMAT,
  Segment,
  type SegmentHead,
} from './segment.ts';
import { SegmentWriter } from './segment-writer.ts';
import {
  type ArchiveState,
  type LastDeleted,
  NEXT_STATE_FILE,
  readState,
  STATE_FILE,
  writeNextState,
} from './state-file.ts';

/** Records of an index that wait in memory. A start reads as many entries again. */
const MAX_WAITING_RECORDS = 32_768;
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
  /** Called when a file turns out to be damaged. */
  readonly onDamage: () => void;
}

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
  /** See {@link ArchiveState}. */
  lacksKeys: boolean;
  lastDeleted: LastDeleted | undefined;
  /** Counts the calls of {@link loseKeys}. A search for keys that began before the last one may have missed some. */
  keyLosses = 0;
  readonly #parts: ArchiveParts;
  #open: OpenSegment | undefined;
  #lastCommit: number;
  #skipped: readonly Range[];
  #copying: readonly Range[];
  #gaps: readonly Range[] = [];
  #indexed: number;
  /** Commits whose entries are in files, but not in the indexes. */
  #unindexed: Range | undefined;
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
    const state = readState(disk);
    this.catalog = new Catalog(disk, names, (file) => this.#warnOfDamage(file));
    this.indexes = new Indexes(disk, state?.runs);
    this.#skipped = state?.skipped ?? [];
    this.lastDeleted = state?.lastDeleted;
    this.#copying = state?.copying ?? [];
    // Without the state, the index of approved keys is lost too.
    this.lacksKeys = state?.lacksKeys ?? this.catalog.parts.length > 0;
    const closedUpTo = this.catalog.parts.at(-1)?.last ?? 0;
    if (state?.open && state.open.head.first > closedUpTo) this.#resume(state.open);
    const before = state?.open ? state.open.head.first - 1 : (state?.lastCommit ?? 0);
    this.#lastCommit = this.#open?.head.last ?? Math.max(closedUpTo, before);
    this.#indexed = Math.min(state?.indexed ?? 0, this.#lastCommit);
    this.#unindexed = { first: this.#indexed + 1, last: this.#lastCommit };
    const used = new Set([...this.indexes.all.flatMap(({ files }) => files), this.#open?.writer.file]);
    for (const name of names) if (UNFINISHED_NAME.test(name) && !used.has(name)) disk.remove(name);
    this.#removeOrphans(names);
    this.#findGaps();
    // A lost index takes longer, and is built in the background.
    const indexed = this.#indexed;
    while (this.#indexed === indexed && this.reindexStep());
  }

  /** The newest commit that the archive has taken. */
  get lastCommit(): number {
    return this.#lastCommit;
  }

  /** Commits whose entries are missing and expected, ascending. */
  get gaps(): readonly Range[] {
    return this.#gaps;
  }

  /** See {@link ArchiveState}. */
  get skipped(): readonly Range[] {
    return this.#skipped;
  }

  /** The gaps that are filled from the block log, and not from peers. */
  get copying(): readonly Range[] {
    return this.#copying;
  }

  /** The first commit that is not skipped. */
  get oldestCommit(): number {
    return this.#skipped[0]?.first === 1 ? this.#skipped[0].last + 1 : 1;
  }

  /** True if the indexes have every entry of the files. */
  get isIndexed(): boolean {
    return this.#unindexed === undefined;
  }

  /** The number of commits that are in gaps, or not in the indexes. */
  get missingCommits(): number {
    const ranges = joined(this.#unindexed === undefined ? this.#gaps : [...this.#gaps, this.#unindexed]);
    return ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  }

  /** The commits of the segment that is being written. */
  get openHead(): SegmentHead | undefined {
    return this.#open?.head;
  }

  /** The file that has the entries of a commit. Throws `ARCHIVE_DAMAGED`. */
  segmentAt(commit: number): Segment | undefined {
    const open = this.#open;
    if (open === undefined || commit < open.head.first) {
      const part = this.catalog.partAt(commit);
      return part && this.catalog.open(part);
    }
    if (commit > open.head.last) return undefined;
    const { writer, head, digest } = open;
    return new Segment(this.#parts.disk, writer.file, head, writer.footer(digest), () => undefined);
  }

  /** The row at a cursor, with its file. Throws `ARCHIVE_DAMAGED`. */
  rowAt(cursor: Cursor): readonly [Segment, Buffer] | undefined {
    const segment = this.segmentAt(cursor.commit);
    if (segment === undefined) return undefined;
    const start = this.#open?.writer.starts.get(cursor.commit);
    const number = start === undefined ? segment.countBefore(cursor) : start + cursor.position;
    const [row] = segment.rows(number, Math.min(number + 1, segment.footer.rows));
    return row !== undefined && compareCursors(cursorIn(row), cursor) === 0 ? [segment, row] : undefined;
  }

  /** Takes the commit after {@link lastCommit}. `write` adds its rows, and calls {@link Indexes.add} for each. */
  append(commit: LastCommit, validators: number, isEnd: boolean, write: (writer: SegmentWriter) => void): void {
    const { index, epoch, timestampMs, digest } = commit;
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
    if (isEnd) this.#closeOpen();
    this.flushFullIndexes();
  }

  /** Continues after a commit that this node did not execute. The commits up to it become a gap, which is returned. */
  jumpTo(index: number): Range {
    const gap = { first: this.#lastCommit + 1, last: index };
    this.#closeOpen();
    this.#lastCommit = index;
    this.#findGaps();
    return gap;
  }

  /** Stops looking for the entries of these commits. */
  skip(range: Range): void {
    if (range.first > range.last) return;
    this.#skipped = joined([...this.#skipped, range]);
    this.#findGaps();
  }

  /** Notes that approved keys may be missing. They are taken from the application's state and from peers again. */
  loseKeys(): void {
    this.lacksKeys = true;
    this.keyLosses += 1;
  }

  /** Call it when a change has failed halfway. No later sync succeeds, so the next start continues from the last whole state. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Notes that the entries of these commits are to be copied from the block log. */
  copyLater(range: Range): void {
    if (range.first <= range.last) this.#copying = joined([...this.#copying, range]);
  }

  /** Leaves these commits to the peers, because the block log does not have them any more. */
  stopCopying(range: Range): void {
    this.#copying = this.#copying.flatMap((each) => without(each, [range]));
  }

  /** A writer for entries that fill a gap or replace files. Add its entries to the indexes, and end with {@link publish} or {@link discard}. */
  newFile(first: number, validators: number): SegmentWriter {
    return this.#newWriter(first, 'new', 'new-bodies', validators);
  }

  discard({ file, bodiesFile }: SegmentWriter): void {
    this.#parts.disk.remove(file);
    this.#parts.disk.remove(bodiesFile);
  }

  /** Makes a finished file of {@link newFile} a part of the archive, in place of the parts in its range. */
  async publish(writer: SegmentWriter, head: SegmentHead): Promise<Part> {
    const { disk } = this.#parts;
    // The indexes come first. A file that they lack would be taken as complete.
    this.flushIndexes();
    await this.sync();
    const hasBodies = disk.size(writer.bodiesFile) > 0;
    const part: Part = { ...head, temporary: undefined, isSealed: false, hasBodies };
    disk.remove(fileOf(head.first, 'seal'));
    if (hasBodies) disk.rename(writer.bodiesFile, fileOf(head.first, 'bodies'));
    else disk.remove(fileOf(head.first, 'bodies'));
    disk.rename(writer.file, closedFileOf(part));
    const replaced = this.catalog.put(part);
    this.#findGaps();
    if (replaced.length > 0) await this.sync();
    for (const each of replaced) this.catalog.deleteReplaced(each, part);
    return part;
  }

  /** Writes the indexes' records to files once too many are in memory. */
  flushFullIndexes(): void {
    const isOld = this.#unindexed === undefined && this.#lastCommit - this.#indexed >= MAX_WAITING_COMMITS;
    if (isOld || this.indexes.all.some(({ waiting }) => waiting >= MAX_WAITING_RECORDS)) this.flushIndexes();
  }

  flushIndexes(): void {
    for (const index of this.indexes.all) index.flush();
    this.#indexed = this.#unindexed === undefined ? this.#lastCommit : this.#unindexed.first - 1;
  }

  /** Runs a search in an index. A damaged index is dropped and built again. Throws `ARCHIVE_DAMAGED`. */
  using<Result>(index: HashIndex, search: () => Result): Result {
    try {
      return search();
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
      this.#warnOfDamage(String(error.data.file));
      if (index === this.indexes.approved) {
        index.clear();
        this.loseKeys();
      } else {
        this.indexes.ids.clear();
        this.indexes.keys.clear();
        this.#indexed = 0;
        this.#unindexed = { first: 1, last: this.#lastCommit };
      }
      throw error;
    }
  }

  /** Adds some of the entries that the indexes lack. Returns false if they lack none. */
  reindexStep(): boolean {
    if (this.#unindexed === undefined) return false;
    const { first: from, last } = this.#unindexed;
    const next = this.catalog.parts[this.catalog.countWhile((part) => part.last < from)] ?? this.#open?.head;
    const first = Math.max(from, next?.first ?? last + 1);
    const done = first > last ? last : this.#reindex(first, next!.last);
    this.#unindexed = done < last ? { first: done + 1, last } : undefined;
    this.flushFullIndexes();
    return true;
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
    const { disk } = this.#parts;
    const closed = this.#closed.splice(0);
    const replaced = this.indexes.all.flatMap((index) => index.takeReplaced());
    writeNextState(disk, this.#state());
    await disk.sync();
    // A file has its final name only when it is whole, and before the state names a later file.
    for (const part of closed) {
      disk.rename(part.temporary!, closedFileOf(part));
      part.temporary = undefined;
    }
    if (closed.length > 0) await disk.sync();
    disk.rename(NEXT_STATE_FILE, STATE_FILE);
    await disk.sync();
    for (const file of replaced) disk.remove(file);
  }

  #state(): ArchiveState {
    const open = this.#open;
    return {
      format: SEGMENT_FORMAT,
      lastCommit: this.#lastCommit,
      open: open === undefined ? null : { head: open.head, footer: open.writer.footer(open.digest) },
      skipped: this.#skipped,
      lastDeleted: this.lastDeleted,
      copying: this.#copying,
      indexed: this.#indexed,
      runs: this.indexes.runs,
      lacksKeys: this.lacksKeys,
    };
  }

  /** Indexes whole commits of one file, from `first` on. Returns the last commit that is done. */
  #reindex(first: number, last: number): number {
    try {
      const segment = this.segmentAt(first)!;
      let [count, commit] = [0, first];
      for (const row of segment.walk(segment.countBefore({ commit: first, position: 0 }))) {
        const next = cursorIn(row).commit;
        if (next > commit && count >= REINDEX_ENTRIES) return next - 1;
        this.indexes.add(row);
        [count, commit] = [count + 1, next];
      }
    } catch (error) {
      // The file counts as a gap now, and is indexed when it is fetched again.
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
      const part = this.catalog.partAt(first);
      if (part === undefined) throw error;
      this.catalog.delete(part);
      this.#findGaps();
    }
    return last;
  }

  #resume({ head, footer }: NonNullable<ArchiveState['open']>): void {
    const { kernels, disk } = this.#parts;
    const file = fileOf(head.first, 'open');
    const writer = new SegmentWriter(kernels, disk, file, fileOf(head.first, 'bodies'), footer.validators);
    try {
      writer.resume(new Segment(disk, file, head, footer, () => this.#warnOfDamage(file)));
      this.#open = { writer, head, digest: fromHex(footer.lastDigest) };
    } catch (error) {
      // Its commits become a gap.
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
    }
  }

  #closeOpen(): void {
    if (this.#open === undefined) return;
    const { writer, head, digest } = this.#open;
    writer.finish(digest);
    const hasBodies = this.#parts.disk.size(writer.bodiesFile) > 0;
    const part: Part = { ...head, temporary: writer.file, isSealed: false, hasBodies };
    this.catalog.put(part);
    this.#closed.push(part);
    this.#open = undefined;
  }

  #newWriter(first: number, ending: string, bodiesEnding: string, validators: number): SegmentWriter {
    const { kernels, disk } = this.#parts;
    const writer = new SegmentWriter(kernels, disk, fileOf(first, ending), fileOf(first, bodiesEnding), validators);
    this.discard(writer);
    return writer;
  }

  /** Deletes bodies and seals without entries. Nothing else would ever delete these bodies. */
  #removeOrphans(names: Iterable<string>): void {
    for (const name of names) {
      if (!name.endsWith('.bodies') && !name.endsWith('.seal')) continue;
      const first = Number.parseInt(name, 10);
      const isUsed = this.catalog.partAt(first)?.first === first || this.#open?.head.first === first;
      if (!isUsed) this.#parts.disk.remove(name);
    }
  }

  #findGaps(): void {
    const all = { first: 1, last: (this.#open?.head.first ?? this.#lastCommit + 1) - 1 };
    this.#gaps = without(all, this.catalog.parts).flatMap((gap) => without(gap, this.#skipped));
    const present = without(all, this.#gaps);
    this.#copying = this.#copying.flatMap((range) => without(range, present));
  }

  #warnOfDamage(file: string): void {
    const message = `The file ${file} of the decision archive is damaged: check the disk. This node builds or fetches it again.`;
    this.#parts.log({ level: 'warn', code: 'ARCHIVE_DAMAGED', message, data: { file } });
    // The caller may still be changing the archive.
    queueMicrotask(this.#parts.onDamage);
  }
}
