import { fromHex, toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { commitDigest, decodeCommit } from '../../protocol/blocks/commit.ts';
import { BorrowedRows } from './borrowed-rows.ts';
import type { Part } from './catalog.ts';
import { type ArchiveContext, segmentOf } from './context.ts';
import { type Footer, isUnknown } from './footer.ts';
import type { Row } from './messages.ts';
import { rowOf } from './own-rows.ts';
import type { ArchivePeers } from './peers.ts';
import { type Range, without } from './ranges.ts';
import { Rewrite } from './rewrite.ts';
import { readSeal } from './seal-file.ts';
import { type Cursor, cursorIn, type Segment } from './segment.ts';

/** Rows that are read at once. */
const READ_ROWS = 512;

/** Writes files again whose entries this node has: to add missing records and details, to correct a changed bit, or to join them. */
export class Mender {
  readonly #context: ArchiveContext;
  readonly #peers: ArchivePeers;

  constructor(context: ArchiveContext, peers: ArchivePeers) {
    this.#context = context;
    this.#peers = peers;
  }

  /** Restores as much of a part as it can. Returns false if its entries must come from a peer. */
  mend(part: Part): Promise<boolean> {
    return this.#rewrite([part]);
  }

  /** As {@link mend}, but it takes the entries of damaged rows from peers. */
  async patch(part: Part): Promise<void> {
    const { size } = segmentOf(this.#context, part.first).committee;
    const borrowed = new BorrowedRows(this.#context, this.#peers, part.last, size);
    const isPatched = await this.#rewrite([part], borrowed).catch((error: unknown) => {
      if (isPqError(error) && /^(?:SSZ|LEAF)_/.test(error.code)) return false;
      throw error;
    });
    // The next try begins with other peers.
    for (const peer of isPatched ? [] : borrowed.unconfirmed) this.#peers.failed(peer);
  }

  /** Makes one file of the segment that has this commit, if several parts cover it. Only a whole segment can be sealed. */
  async join(commit: number): Promise<boolean> {
    const { catalog, wanted } = this.#context.archive;
    const range: Range = segmentOf(this.#context, commit);
    const parts = catalog.within(range);
    const isWhole = without(range, parts).length === 0 && !wanted.decisions.overlaps(range);
    return parts.length > 1 && isWhole && !wanted.deleted.overlaps(range) && this.#rewrite(parts);
  }

  async #rewrite(parts: readonly Part[], borrowed?: BorrowedRows): Promise<boolean> {
    const { archive } = this.#context;
    const [part, end] = [parts[0]!, parts.at(-1)!];
    const { epoch, last, lastTimeMs } = end;
    const head = { first: part.first, last, epoch, lastTimeMs, isTallied: parts.every(({ isTallied }) => isTallied) };
    const segment = archive.catalog.open(end);
    const before = segment.footer;
    const lastRow = before.rows > 0 ? segment.intactRow(before.rows - 1) : undefined;
    const rewrite = new Rewrite(this.#context, this.#peers, head, lastRow && cursorIn(lastRow).commit);
    try {
      let isCorrected = false;
      for (const each of parts) {
        const copied = await this.#copy(each, rewrite, borrowed);
        if (copied === undefined) return false;
        isCorrected ||= copied.isCorrected;
      }
      const lastDigest = this.#lastDigestOf(end, before);
      const footer = rewrite.finish(fromHex(lastDigest));
      if (parts.length === 1 && before.root !== '' && before.root !== footer.root) {
        if (borrowed === undefined) archive.report({ what: 'decisions', file: undefined, first: part.first, last });
        return false;
      }
      const isBetter = parts.length > 1 || isCorrected || rewrite.hasGained || lastDigest !== before.lastDigest;
      if (isBetter || !this.#hasWholeEnd(part)) await rewrite.publish(head, footer);
      else archive.restored(part, rewrite.lacking);
      if (!isUnknown(lastDigest) || last !== segmentOf(this.#context, last).last) return true;
      // No seal can be made or checked without it.
      archive.wanted.add('details', head);
      return false;
    } finally {
      rewrite.discard();
    }
  }

  /** Adds the rows of a part. Undefined if one can be neither corrected nor borrowed, or if the part was deleted meanwhile. */
  async #copy(part: Part, rewrite: Rewrite, borrowed?: BorrowedRows): Promise<{ isCorrected: boolean } | undefined> {
    const { catalog } = this.#context.archive;
    const open = (): Segment | undefined => (catalog.partAt(part.first) === part ? catalog.open(part) : undefined);
    let next: Cursor = { commit: part.first, position: 0 };
    let isCorrected = false;
    for (let from = 0; ; from += READ_ROWS) {
      const segment = open();
      if (segment === undefined) return undefined;
      if (from >= segment.footer.rows) return { isCorrected };
      const rows = Array.from(segment.scan(from).take(READ_ROWS), ([number, stored]) => {
        const row = stored ?? segment.corrected(number);
        isCorrected ||= stored === undefined;
        return row && rowOf(segment, row);
      });
      for (const [i, row] of rows.entries()) {
        if (row !== undefined) borrowed?.endRun();
        const hasRoot = segment.footer.root !== '';
        // Without a root, a damaged last row may stand for any number of rows that were cut off.
        const isCounted = hasRoot || from + i + 1 < segment.footer.rows;
        const entry = row?.entry ?? (isCounted ? await borrowed?.from(next, hasRoot) : undefined);
        if (entry === undefined) return void open()?.reportRow(from + i);
        const { commit, position } = await rewrite.add(entry, row ?? ownRowOf(open(), from + i, entry));
        next = { commit, position: position + 1 };
      }
    }
  }

  #hasWholeEnd(part: Part): boolean {
    const { archive, kernels } = this.#context;
    try {
      archive.catalog.open(part).checkEnd(kernels);
      return true;
    } catch (error) {
      if (isPqError(error, 'ARCHIVE_DAMAGED')) return false;
      throw error;
    }
  }

  /** A footer that was lost took the digest with it. The seal or the block log may still have it. */
  #lastDigestOf({ first, last }: Part, { lastDigest }: Footer): string {
    const { kernels, disk, store } = this.#context;
    if (!isUnknown(lastDigest)) return lastDigest;
    const [sealed, stored] = [readSeal(disk, first)?.head, store.commit(last)];
    if (sealed?.last === last) return toHex(sealed.lastDigest);
    return stored === undefined ? lastDigest : toHex(commitDigest(kernels, decodeCommit(stored.commit)));
  }
}

/** A damaged row whose note is intact. */
function ownRowOf(segment: Segment | undefined, number: number, entry: Uint8Array): Row | undefined {
  const row = segment?.corrected(number, entry);
  return row && rowOf(segment!, row);
}
