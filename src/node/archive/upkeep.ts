import { concatBytes } from '../../bytes.ts';
import { isPqError } from '../../errors.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { ARCHIVE_PAGE_ENTRIES } from '../../protocol/constants.ts';
import { ENTRY_AT } from '../../protocol/proofs/archive-entry.ts';
import { closedFileOf, type Part } from './catalog.ts';
import { type ArchiveContext, forEachRow } from './context.ts';
import { tookKey } from './indexes.ts';
import { cursorBehind } from './reader.ts';
import type { Seals } from './seals.ts';
import { cursorIn, erase, fileOf } from './segment.ts';
import type { LastDeleted } from './state-file.ts';

/** Old bodies that are overwritten in one step. */
const ERASED_ROWS = 128;
/** Rows whose checksums are checked at each look. */
const CHECKED_ROWS = 4096;
/** Segments that are deleted after one sync. */
const DELETED_AT_ONCE = 64;

/** Merges the indexes, deletes what is too old, and looks for damage. */
export class Upkeep {
  readonly #context: ArchiveContext;
  /** The number of rows whose bodies are overwritten already, by the first commit of their file. */
  readonly #erased = new Map<number, number>();
  /** The next row to check. */
  #checked: { readonly part: number; readonly row: number };

  constructor(context: ArchiveContext) {
    this.#context = context;
    // A node that is restarted often must not check the same segments each time.
    this.#checked = { part: context.clock.systemMs(), row: 0 };
  }

  /** Brings the indexes up to date. Returns true if it has changed them. */
  async index(): Promise<boolean> {
    const { archive, jobs } = this.#context;
    const { indexes } = archive;
    const merge = (): boolean =>
      indexes.all.some((index) => archive.using(index, () => indexes.mergeStep(index, archive.oldestCommit)));
    let steps = 0;
    for (; merge() || archive.reindexStep(); steps++) await jobs.pause();
    return steps > 0;
  }

  /** Deletes the files whose bodies are all too old. In the next file, and in those that await a seal, overwrites the old ones. */
  async deleteBodies(): Promise<void> {
    const { archive, disk, jobs, bodiesUpToMs } = this.#context;
    const upToMs = bodiesUpToMs();
    if (upToMs < 0) return;
    let next: Part | undefined;
    for (const part of archive.catalog.parts.filter(({ hasBodies }) => hasBodies)) {
      next = part;
      if (part.lastTimeMs > upToMs) break;
      next = undefined;
      // Until the seal is there, only the hashes in this file prove the keys of records.
      if (part.isTallied && !part.isSealed) {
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
    const end = Math.min(archive.gaps[0]?.first ?? Number.POSITIVE_INFINITY, reader.finalCommit + 1);
    const old = archive.catalog.parts
      .slice(0, DELETED_AT_ONCE)
      .filter(({ lastTimeMs, last, temporary }) => lastTimeMs < beforeMs && last < end && temporary === undefined);
    const last = old.at(-1)?.last;
    if (last === undefined) return false;
    let hasAllKeys = true;
    for (const part of old) hasAllKeys = (await this.#keepKeys(part)) && hasAllKeys;
    archive.flushIndexes();
    for (const part of old) archive.lastDeleted = this.#lastDeletedWith(part);
    archive.skip({ first: 1, last });
    if (!hasAllKeys) archive.loseKeys();
    await archive.sync();
    for (const part of archive.catalog.within({ first: 1, last })) {
      archive.catalog.delete(part);
      if (kept.windowOf(part.last).last <= last) kept.delete(part.last);
    }
    const message = `The decisions up to commit ${last} were removed from the archive.`;
    log({ level: 'info', code: 'DECISIONS_PRUNED', message, data: { last } });
    return true;
  }

  /** Checks some rows and the seal of a closed segment, so that damage is found while peers still have the entries. */
  checkSome(seals: Pick<Seals, 'of'>): void {
    const { archive, kernels, disk } = this.#context;
    const { parts } = archive.catalog;
    const { part, row } = this.#checked;
    if (parts.length === 0) return;
    this.#checked = { part: part + 1, row: 0 };
    const checked = parts[part % parts.length]!;
    for (const name of [closedFileOf(checked), fileOf(checked.first, 'seal')]) disk.release(name);
    seals.of(checked);
    const segment = archive.catalog.open(checked);
    const end = Math.min(segment.footer.rows, row + CHECKED_ROWS);
    segment.rows(row, end);
    if (end < segment.footer.rows) this.#checked = { part: part % parts.length, row: end };
    else segment.pageRoots(kernels, ARCHIVE_PAGE_ENTRIES);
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

  /** Copies the approved keys of a part into their index. Returns false if it is damaged: a repair may never come, because peers delete it too. */
  async #keepKeys(part: Part): Promise<boolean> {
    const { archive } = this.#context;
    try {
      await forEachRow(this.#context, part, (_, row) => {
        if (!tookKey(row)) return;
        const keyHash = row.subarray(ENTRY_AT.keyHash, ENTRY_AT.keyHash + DIGEST_BYTES);
        archive.indexes.approved.add(concatBytes(keyHash, row.subarray(0, DIGEST_BYTES)));
      });
    } catch (error) {
      if (isPqError(error, 'ARCHIVE_DAMAGED')) return false;
      throw error;
    }
    archive.flushFullIndexes();
    return true;
  }

  /** Overwrites some old bodies of one file. Returns false if there are none. */
  #erase(first: number, upToMs: number): boolean {
    const { archive, disk, kernels } = this.#context;
    const segment = archive.segmentAt(first);
    const old = segment?.countWhile((row) => row.readUIntLE(ENTRY_AT.timeMs, 6) <= upToMs) ?? 0;
    const from = this.#erased.get(first) ?? 0;
    if (segment?.head.first !== first || old <= from) return false;
    const places = segment.rows(from, Math.min(old, from + ERASED_ROWS)).map((row) => segment.bodyPlace(row));
    const [file, { start }, last] = [fileOf(first, 'bodies'), places[0]!, places.at(-1)!];
    const bytes = new Uint8Array(last.start + last.length - start);
    if (bytes.length > 0) disk.read(file, start, bytes);
    for (const place of places) erase(kernels, bytes.subarray(place.start - start, place.start - start + place.length));
    if (bytes.length > 0) disk.write(file, start, bytes);
    this.#erased.set(first, from + places.length);
    return true;
  }
}
