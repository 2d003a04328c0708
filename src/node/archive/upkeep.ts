import { concatBytes } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { ENTRY_AT } from '../../protocol/proofs/archive-entry.ts';
import type { HashIndex } from '../../store/hash-index.ts';
import type { Part } from './catalog.ts';
import type { ArchiveContext } from './context.ts';
import { tookKey } from './indexes.ts';
import { cursorBehind } from './reader.ts';
import { cursorIn, erase, fileOf } from './segment.ts';
import type { LastDeleted } from './state-file.ts';

/** Old bodies that are overwritten in one step. */
const ERASED_ROWS = 128;
/** Rows whose keys are copied in one step. */
const COPIED_ROWS = 2048;
/** Segments that are deleted after one sync. */
const DELETED_AT_ONCE = 64;

/** Merges the indexes, and deletes what is too old. */
export class Upkeep {
  readonly #context: ArchiveContext;
  /** The number of rows whose bodies are overwritten already, by the first commit of their file. */
  readonly #erased = new Map<number, number>();
  /** `Archive.rewrites` when these numbers were counted. */
  #rewrites = 0;

  constructor(context: ArchiveContext) {
    this.#context = context;
  }

  /** Brings the indexes up to date. Returns true if it has changed them. */
  async index(): Promise<boolean> {
    const { archive, jobs } = this.#context;
    const { indexes } = archive;
    const oldest = (): number => Math.min(archive.oldestCommit, archive.wanted.older.ranges[0]?.first ?? Infinity);
    // A damaged run of keys stays until its replacement is there.
    const mergeable = (): HashIndex[] =>
      indexes.all.filter((index) => index !== indexes.approved || archive.damagedKeys.size === 0);
    const merge = (): boolean =>
      mergeable().some((index) => archive.using(index, () => indexes.mergeStep(index, oldest())));
    const flush = (): boolean => {
      const { isFlushDue } = archive;
      if (isFlushDue) archive.flushIndexes();
      return isFlushDue;
    };
    let steps = 0;
    for (; flush() || merge() || archive.reindexStep(); steps++) await jobs.pause();
    return steps > 0;
  }

  /** Deletes the files whose bodies are all too old. In the next file, and in those that await a seal, overwrites the old ones. */
  async deleteBodies(): Promise<void> {
    const { archive, disk, jobs, erasesUpToMs } = this.#context;
    const upToMs = erasesUpToMs();
    if (upToMs < 0) return;
    archive.removeOrphans(upToMs);
    let next: Part | undefined;
    for (const part of archive.catalog.parts.filter(({ hasBodies }) => hasBodies)) {
      next = part;
      if (part.lastTimeMs > upToMs) break;
      next = undefined;
      // Until the seal is there, only the hashes in this file prove the keys of records.
      if (!part.isSealed) {
        while (this.#erase(part.first, upToMs)) await jobs.pause();
        continue;
      }
      part.hasBodies = false;
      this.#erased.delete(part.first);
      disk.remove(fileOf(part.first, 'bodies'));
      await jobs.pause();
    }
    const first = (next ?? archive.openHead)?.first;
    while (first !== undefined && this.#erase(first, upToMs)) await jobs.pause();
  }

  /** Deletes the oldest segments that ended before a commit time. Their approved keys stay. Returns true if there may be more. */
  async deleteSegments(beforeMs: number): Promise<boolean> {
    const { archive, kept, reader, log } = this.#context;
    const isOld = ({ lastTimeMs, last, temporary }: Part): boolean =>
      lastTimeMs < beforeMs && last <= reader.finalCommit && temporary === undefined;
    const parts = archive.catalog.parts.slice(0, DELETED_AT_ONCE);
    const young = parts.findIndex((part) => !isOld(part));
    const old = young < 0 ? parts : parts.slice(0, young);
    const last = old.at(-1)?.last ?? this.#oldGapEnd(beforeMs);
    if (last === undefined || archive.wanted.copying.overlaps({ first: 1, last })) return false;
    for (const part of old) if (!(await this.#keepKeys(part))) archive.loseKeys(part);
    archive.flushIndexes();
    for (const part of old) archive.lastDeleted = this.#lastDeletedWith(part);
    archive.delete({ first: 1, last });
    await archive.sync();
    for (const part of archive.catalog.within({ first: 1, last })) {
      archive.catalog.delete(part);
      if (kept.windowOf(part.last).last <= last) kept.delete(part.last);
    }
    const message = `The decisions up to commit ${last} were removed from the archive.`;
    log({ level: 'info', code: 'DECISIONS_PRUNED', message, data: { last } });
    return true;
  }

  /** The last commit of the gap before the first file, if that file's first decision was made before a commit time. */
  #oldGapEnd(beforeMs: number): number | undefined {
    const { archive } = this.#context;
    const head = archive.catalog.parts[0] ?? archive.openHead;
    if (head === undefined || head.first <= archive.oldestCommit) return undefined;
    const segment = archive.segmentAt(head.first)!;
    const timeMs = segment.footer.rows > 0 ? segment.intactRow(0)?.readUIntLE(ENTRY_AT.timeMs, 6) : undefined;
    return (timeMs ?? head.lastTimeMs) < beforeMs ? head.first - 1 : undefined;
  }

  /** The end of the deleted decisions once this part is deleted too. If it is not known, the end of the part stands for it. */
  #lastDeletedWith(part: Part): LastDeleted {
    const { catalog, lastDeleted } = this.#context.archive;
    const upTo = part.last;
    try {
      const segment = catalog.open(part);
      const { rows } = segment.footer;
      if (rows > 0) {
        const row = segment.rows(rows - 1, rows)[0]!;
        return { cursor: cursorIn(row), timeMs: row.readUIntLE(ENTRY_AT.timeMs, 6), upTo };
      }
      if (lastDeleted?.upTo === part.first - 1) return { ...lastDeleted, upTo };
      return { cursor: cursorBehind(part.first - 1), timeMs: part.lastTimeMs, upTo };
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
      return { cursor: cursorBehind(upTo), timeMs: part.lastTimeMs, upTo };
    }
  }

  /** Copies the approved keys of a part into their index. Returns false if some rows are damaged, and their keys are not given up yet. */
  async #keepKeys(part: Part): Promise<boolean> {
    const { archive, jobs } = this.#context;
    let hasAll = true;
    for (let from = 0; ; from += COPIED_ROWS) {
      const segment = archive.segmentAt(part.first);
      if (segment?.head.last !== part.last) return false;
      if (from >= segment.footer.rows) return hasAll;
      let reported = 0;
      for (const [number, stored] of segment.scan(from).take(COPIED_ROWS)) {
        if (number < reported) continue;
        const row = stored ?? segment.corrected(number);
        if (row === undefined) {
          const { next, ...lost } = segment.reportRow(number);
          hasAll &&= archive.wanted.deleted.outside([lost]).length === 0;
          reported = next;
        } else if (tookKey(row)) {
          const keyHash = row.subarray(ENTRY_AT.keyHash, ENTRY_AT.keyHash + DIGEST_BYTES);
          archive.indexes.approved.add(concatBytes(keyHash, row.subarray(0, DIGEST_BYTES)));
        }
      }
      archive.flushFullIndexes();
      await jobs.pause();
    }
  }

  /** Overwrites some old bodies of one file. Returns false if there are none. */
  #erase(first: number, upToMs: number): boolean {
    const { archive, disk, kernels } = this.#context;
    const segment = archive.segmentAt(first);
    const old = segment?.countWhile((row) => row.readUIntLE(ENTRY_AT.timeMs, 6) <= upToMs) ?? 0;
    if (this.#rewrites !== archive.rewrites) this.#erased.clear();
    this.#rewrites = archive.rewrites;
    const from = this.#erased.get(first) ?? 0;
    if (segment?.head.first !== first || old <= from) return false;
    const rows = segment
      .scanUpTo(from, ERASED_ROWS)
      .take(old - from)
      .toArray();
    const places = rows.flatMap(([, row]) => (row === undefined ? [] : segment.bodyPlace(row)));
    const [file, before, last] = [
      fileOf(first, 'bodies'),
      from > 0 ? segment.intactRow(from - 1) : undefined,
      places.at(-1),
    ];
    // The bodies of damaged rows lie between the others, and become zeros.
    const previous = before && segment.bodyPlace(before);
    const start = from === 0 ? 0 : previous ? previous.start + previous.length : (places[0]?.start ?? 0);
    const stored = new Uint8Array(last === undefined ? 0 : last.start + last.length - start);
    const bytes = new Uint8Array(stored.length);
    if (stored.length > 0) disk.read(file, start, stored);
    for (const place of places) {
      const body = stored.subarray(place.start - start, place.start - start + place.length);
      erase(kernels, body);
      bytes.set(body, place.start - start);
    }
    if (bytes.length > 0) disk.write(file, start, bytes);
    this.#erased.set(first, from + rows.length);
    return true;
  }
}
