/** Small JSON files that are written once. Each has its format and a checksum. */

import { crc32 } from 'node:zlib';
import { utf8 } from '../common/bytes.ts';
import { parseJson } from '../common/json.ts';
import type { ArchiveDisk } from './archive-disk.ts';

const FORMAT = 1;
const MAX_BYTES = 16 * 1024 * 1024;

export function jsonFileOf(content: unknown): Uint8Array {
  return utf8(`${JSON.stringify({ format: FORMAT, crc32: crc32(JSON.stringify(content)), content }, null, 2)}\n`);
}

/** Undefined if the file is damaged, or of a later format. */
export function contentOf<Content>(file: Buffer): Content | undefined {
  try {
    const { format, crc32: stored, content } = parseJson(file.toString()) as Readonly<Record<string, unknown>>;
    return format === FORMAT && stored === crc32(JSON.stringify(content)) ? (content as Content) : undefined;
  } catch {
    return undefined;
  }
}

export function writeJson(disk: ArchiveDisk, name: string, content: unknown): void {
  const bytes = jsonFileOf(content);
  disk.write(name, 0, bytes);
  disk.truncate(name, bytes.length);
}

/** Undefined if the file is missing too. */
export function readJson<Content>(disk: ArchiveDisk, name: string): Content | undefined {
  const bytes = Buffer.alloc(Math.min(disk.size(name), MAX_BYTES));
  return disk.read(name, 0, bytes) ? contentOf<Content>(bytes) : undefined;
}
