/**
 * The end of a closed file of the archive. The footer is written twice, because only it has the names of the file's clients. Release
 * 0.1.0-c wrote it once, and reads only the last one.
 *
 *   end      the Merkle root of each page of rows ‖ footer ‖ footer
 *   footer   JSON, see `Footer` ‖ its length u32 ‖ its crc32 u32
 */
import { crc32 } from 'node:zlib';
import { parseJson } from '../../common/json.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';

const TAIL_BYTES = 8;
/** Bytes at the end of a file in which the other footer is searched. Two footers with the most names fit. */
const SEARCHED_BYTES = 16 * 1024 * 1024;
const [OPENING, CLOSING] = ['{"format":', ']}'];

export interface Footer {
  readonly format: number;
  readonly validators: number;
  readonly rows: number;
  /** Digest of the last commit, hex. Zeros if it is not known. */
  readonly lastDigest: string;
  /** Merkle root over the roots of the pages, hex. Empty while the file is written, and if damage has hidden it. */
  readonly root: string;
  /** The first name is empty. */
  readonly names: readonly string[];
}

/** True for a hash of a footer that is empty or zero. */
export function isUnknown(hash: string): boolean {
  return /^0*$/.test(hash);
}

export function encodeFooters({ format, validators, rows, lastDigest, root, names }: Footer): Buffer {
  const text = Buffer.from(JSON.stringify({ format, validators, rows, lastDigest, root, names }));
  const tail = Buffer.alloc(TAIL_BYTES);
  tail.writeUInt32LE(text.length, 0);
  tail.writeUInt32LE(crc32(text), 4);
  return Buffer.concat([text, tail, text, tail]);
}

/** The footer that ends at a position of a file; undefined if it is damaged. */
export function readFooter(disk: ArchiveDisk, file: string, end = disk.size(file)): Footer | undefined {
  const tail = Buffer.alloc(TAIL_BYTES);
  if (end < TAIL_BYTES || !disk.read(file, end - TAIL_BYTES, tail)) return undefined;
  const length = tail.readUInt32LE(0);
  if (length === 0 || length > Math.min(SEARCHED_BYTES, end - TAIL_BYTES)) return undefined;
  const text = Buffer.alloc(length);
  disk.read(file, end - TAIL_BYTES - length, text);
  return crc32(text) === tail.readUInt32LE(4) ? (parseJson(text.toString()) as Footer) : undefined;
}

/** Any whole footer of a file whose last one is damaged. */
export function searchFooter(disk: ArchiveDisk, file: string): Footer | undefined {
  const size = disk.size(file);
  const bytes = Buffer.alloc(Math.min(size, SEARCHED_BYTES));
  const start = size - bytes.length;
  disk.read(file, start, bytes);
  const opening = bytes.indexOf(OPENING);
  for (let at = bytes.indexOf(CLOSING, opening); opening >= 0 && at >= 0; at = bytes.indexOf(CLOSING, at + 1)) {
    const footer = readFooter(disk, file, start + at + CLOSING.length + TAIL_BYTES);
    if (footer !== undefined) return footer;
  }
  return undefined;
}
