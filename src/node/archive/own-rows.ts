import { equalBytes } from '../../common/bytes.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Archive } from './archive.ts';
import type { Row } from './messages.ts';
import { compareCursors, cursorIn, type Segment } from './segment.ts';

/** A row of this node's files, apart from its file. */
export function rowOf(segment: Segment, row: Buffer): Row {
  return { entry: segment.entryOf(row), note: segment.noteOf(row), body: segment.bodyOf(row) };
}

/** Finds this node's rows for the entries that a peer sends in order. Only these rows have the names of this node's clients. */
export class OwnRows {
  readonly #archive: Pick<Archive, 'segmentAt'>;
  /** The first commit of the file that is being read, and the number of its next row. */
  #first = 0;
  #number = 0;

  constructor(archive: Pick<Archive, 'segmentAt'>) {
    this.#archive = archive;
  }

  /** The row of the next entry, also if it is damaged and its note is not. */
  of(entry: Uint8Array): Row | undefined {
    const cursor = cursorIn(Buffer.from(entry.buffer, entry.byteOffset, entry.length));
    const segment = this.#archive.segmentAt(cursor.commit);
    if (segment === undefined) return undefined;
    if (segment.head.first !== this.#first) {
      this.#first = segment.head.first;
      this.#number = segment.countWhile((row) => compareCursors(cursorIn(row), cursor) < 0);
    }
    const number = this.#number++;
    const row = segment.intactRow(number) ?? segment.corrected(number, entry);
    const isSame = row !== undefined && equalBytes(row.subarray(0, DIGEST_BYTES), entry.subarray(0, DIGEST_BYTES));
    return isSame ? rowOf(segment, row) : undefined;
  }
}
