/**
 * A file of the archive. It holds the entries of a range of commits, in rows of equal length. Integers are little-endian.
 *
 *   file     row ‖ row ‖ … ‖ the Merkle root of each page of rows ‖ footer ‖ length of the footer u32 ‖ crc32 of the footer u32
 *   row      entry ‖ note ‖ crc32 u32
 *   note     round u32 ‖ kind u16 ‖ client u16 ‖ start of the body u48 ‖ its length u16 ‖ for each validator: model u16 ‖ logit u16
 *   footer   JSON, see `Footer`
 *
 * Kinds, clients and models are places in the footer's list of names. The bodies of records are in a second file. A body that is too old
 * is overwritten there with its hash and zeros, until the whole file is deleted.
 */
import { crc32 } from 'node:zlib';
import { equalBytes, fromHex } from '../../bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { ENTRY_AT, entryBytes } from '../../protocol/proofs/archive-entry.ts';
import { type ArchiveDisk, archiveDamaged } from '../../store/archive-disk.ts';

export const SEGMENT_FORMAT = 1;
export const NOTE_AT = { round: 0, kind: 4, client: 6, bodyStart: 8, bodyBytes: 14, votes: 16 } as const;
export const CRC_BYTES = 4;
/** Rows that are read at once when many are needed. */
const READ_ROWS = 128;
/** A search guesses a row from its commit. After this many guesses it halves the range, because decisions may come in bursts. */
const GUESSES = 6;

/** Commits `first` … `last`. */
export interface Range {
  readonly first: number;
  readonly last: number;
}

/** The place of a decision among all decisions of the chain. It is the same at every node. */
export interface Cursor {
  readonly commit: number;
  /** Position among the decisions of the commit, from 0. */
  readonly position: number;
}

export interface SegmentHead extends Range {
  readonly epoch: number;
  /** Commit time of the last commit. */
  readonly lastTimeMs: number;
  /** False if the votes were searched in the blocks of an older release, and not taken from the tally. Such a file is never sealed. */
  readonly isTallied: boolean;
}

/** The facts beside an entry. No seal covers them. */
export interface Note {
  /** Round of the block that carried the proposal. */
  readonly round: number;
  /** Name of a record's kind. Here and below, an unknown name is empty. */
  readonly kind: string;
  readonly client: string;
  /** One item for each validator, as in `CommitVotes`. */
  readonly models: readonly string[];
  readonly logits: ArrayLike<number>;
}

export interface Footer {
  readonly format: number;
  readonly validators: number;
  readonly rows: number;
  /** Digest of the last commit, hex. */
  readonly lastDigest: string;
  /** Merkle root over the roots of the pages, hex. Empty while the file is written. */
  readonly root: string;
  /** The first name is empty. */
  readonly names: readonly string[];
}

export function rowBytes(validators: number): number {
  return entryBytes(validators) + NOTE_AT.votes + 4 * validators + CRC_BYTES;
}

/** The name of a file that belongs to the range that begins with this commit. */
export function fileOf(first: number, ending: string): string {
  return `${String(first).padStart(12, '0')}.${ending}`;
}

export function cursorIn(entry: Buffer): Cursor {
  return { commit: entry.readUIntLE(ENTRY_AT.commit, 6), position: entry.readUInt32LE(ENTRY_AT.position) };
}

export function compareCursors(a: Cursor, b: Cursor): number {
  return a.commit - b.commit || a.position - b.position;
}

/** An erased body ends with a zero, and the text of a record ends with a brace. */
function isErased(stored: Uint8Array): boolean {
  return stored.at(-1) === 0;
}

function hashOfStored(kernels: Kernels, stored: Uint8Array): Uint8Array {
  return isErased(stored) ? stored.slice(0, DIGEST_BYTES) : kernels.sha3_256(stored);
}

/** Overwrites a stored body. Its hash stays if it has room, because the salt keeps the hash from revealing the record. */
export function erase(kernels: Kernels, stored: Uint8Array): void {
  const hash = stored.length > DIGEST_BYTES ? hashOfStored(kernels, stored) : [];
  stored.fill(0).set(hash);
}

/** Reads the footer of a closed file. Throws `ARCHIVE_DAMAGED`. */
export function readFooter(disk: ArchiveDisk, file: string): Footer {
  const end = disk.size(file) - 8;
  const tail = Buffer.alloc(8);
  if (end < 0 || !disk.read(file, end, tail) || tail.readUInt32LE(0) > end) throw archiveDamaged(file);
  const text = Buffer.alloc(tail.readUInt32LE(0));
  disk.read(file, end - text.length, text);
  if (text.length === 0 || crc32(text) !== tail.readUInt32LE(4)) throw archiveDamaged(file);
  return JSON.parse(text.toString()) as Footer;
}

/** Reads the rows of one file. Use it only in the turn of the event loop in which it was made. Its methods throw `ARCHIVE_DAMAGED`. */
export class Segment {
  readonly head: SegmentHead;
  readonly footer: Footer;
  readonly file: string;
  readonly #disk: ArchiveDisk;
  readonly #rowBytes: number;
  readonly #onDamage: (file: string) => void;

  constructor(disk: ArchiveDisk, file: string, head: SegmentHead, footer: Footer, onDamage: (file: string) => void) {
    this.#disk = disk;
    this.file = file;
    this.head = head;
    this.footer = footer;
    this.#rowBytes = rowBytes(footer.validators);
    this.#onDamage = onDamage;
  }

  /** Rows `from` … `to` − 1. */
  rows(from: number, to: number): Buffer[] {
    const size = this.#rowBytes;
    const bytes = Buffer.allocUnsafe(Math.max(0, to - from) * size);
    if (bytes.length > 0 && !this.#disk.read(this.file, from * size, bytes)) this.damaged();
    const rows: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      const row = bytes.subarray(at, at + size);
      const crc = crc32(row.subarray(0, size - CRC_BYTES), from + rows.length);
      if (crc !== row.readUInt32LE(size - CRC_BYTES)) this.damaged();
      rows.push(row);
    }
    return rows;
  }

  /** The rows from `from` on, or with `isBackwards` those before `from`, the last one first. */
  *walk(from: number, isBackwards = false): Generator<Buffer> {
    if (isBackwards) {
      for (let to = from; to > 0; to -= READ_ROWS) yield* this.rows(Math.max(0, to - READ_ROWS), to).reverse();
      return;
    }
    const { rows } = this.footer;
    for (let at = from; at < rows; at += READ_ROWS) yield* this.rows(at, Math.min(rows, at + READ_ROWS));
  }

  /** The number of rows that pass the test. They must all come before those that fail it. */
  countWhile(test: (row: Buffer) => boolean): number {
    let [low, high] = [0, this.footer.rows];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (test(this.rows(middle, middle + 1)[0]!)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The number of rows before a cursor. An old file is not in memory, so this reads as few of its pages as it can. */
  countBefore(cursor: Cursor): number {
    let [low, high, lowCommit, highCommit] = [0, this.footer.rows, this.head.first, this.head.last + 1];
    let isInCommit = false;
    for (let tries = 0; low < high; tries++) {
      const guess = isInCommit ? 1 : Math.max(0, (cursor.commit - lowCommit) / (highCommit - lowCommit));
      const middle = Math.min(high - 1, low + Math.floor((tries < GUESSES ? guess : 0.5) * (high - low)));
      const { commit, position } = cursorIn(this.rows(middle, middle + 1)[0]!);
      isInCommit = commit === cursor.commit;
      if (isInCommit) {
        // The rows of a commit have consecutive positions, but the cursor may lie behind the last one.
        const number = middle + cursor.position - position;
        if (number <= middle) return number;
        [low, high] = [middle + 1, Math.min(high, number)];
      } else if (commit < cursor.commit) [low, lowCommit] = [middle + 1, commit];
      else [high, highCommit] = [middle, commit];
    }
    return low;
  }

  entryOf(row: Buffer): Buffer {
    return row.subarray(0, entryBytes(this.footer.validators));
  }

  noteOf(row: Buffer): Note {
    const { validators, names } = this.footer;
    const note = row.subarray(entryBytes(validators));
    const nameAt = (at: number): string => names[note.readUInt16LE(at)] ?? '';
    const models: string[] = [];
    const logits: number[] = [];
    for (let i = 0; i < validators; i++) {
      models.push(nameAt(NOTE_AT.votes + 4 * i));
      logits.push(note.readUInt16LE(NOTE_AT.votes + 4 * i + 2));
    }
    const round = note.readUInt32LE(NOTE_AT.round);
    return { round, kind: nameAt(NOTE_AT.kind), client: nameAt(NOTE_AT.client), models, logits };
  }

  /** The place of a row's body in the file of bodies. `length` is 0 for a row without a body. */
  bodyPlace(row: Buffer): { readonly start: number; readonly length: number } {
    const at = entryBytes(this.footer.validators);
    return { start: row.readUIntLE(at + NOTE_AT.bodyStart, 6), length: row.readUInt16LE(at + NOTE_AT.bodyBytes) };
  }

  /** The stored body of a row; undefined if there is none. Only the entry's id shows whether the bytes are right. */
  bodyOf(row: Buffer): Uint8Array | undefined {
    const stored = this.#storedBodyOf(row);
    return stored && !isErased(stored) ? stored : undefined;
  }

  /** The hash of a row's body, also if it is erased. Only the entry's id shows whether the bytes are right. */
  bodyHashOf(kernels: Kernels, row: Buffer): Uint8Array | undefined {
    const stored = this.#storedBodyOf(row);
    return stored && hashOfStored(kernels, stored);
  }

  #storedBodyOf(row: Buffer): Uint8Array | undefined {
    const { start, length } = this.bodyPlace(row);
    const stored = new Uint8Array(length);
    return length > 0 && this.#disk.read(fileOf(this.head.first, 'bodies'), start, stored) ? stored : undefined;
  }

  /** The roots of the pages of a closed file. */
  pageRoots(kernels: Kernels, pageRows: number): Uint8Array {
    const { rows, root } = this.footer;
    const roots = new Uint8Array(Math.ceil(rows / pageRows) * DIGEST_BYTES);
    this.#disk.read(this.file, rows * this.#rowBytes, roots);
    if (!equalBytes(kernels.merkleRootOfRecords(roots, DIGEST_BYTES), fromHex(root))) this.damaged();
    return roots;
  }

  /** Reports the file as damaged, and throws. */
  damaged(): never {
    this.#onDamage(this.file);
    throw archiveDamaged(this.file);
  }
}
