/** Files that people name on the command line. Input is read up to a size limit. Output paths are checked before long work begins. */

import { accessSync, constants, createReadStream, existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { requireNoFolder } from '../disk/input-file.ts';
import { decodeText } from '../text.ts';
import { UsageError } from './exit.ts';

/** Throws `ENOENT` or `EACCES` if no file can be made in the folder of `path`. */
export function requireFolderOf(path: string): void {
  accessSync(dirname(path), constants.W_OK);
}

/**
 * Throws `EROFS`, `EACCES` or `FILE_EXISTS` if a new folder cannot be made at `path`. Its parents need not exist. Without this check, Node.js
 * reports a read-only disk as a missing folder.
 */
export function requireNewFolder(path: string): void {
  if (existsSync(path)) throw new UsageError('FILE_EXISTS', `${path} exists: choose another folder.`, { path });
  let parent = dirname(path);
  while (!existsSync(parent)) parent = dirname(parent);
  accessSync(parent, constants.W_OK);
}

/** The whole of a file, or of standard input for `-`. Throws `FILE_BIG`, and the system's errors. */
export async function readBounded(path: string, maxBytes: number): Promise<Uint8Array> {
  if (path === '-') return collect(process.stdin, 'standard input', maxBytes);
  requireNoFolder(path);
  return collect(createReadStream(path), path, maxBytes);
}

/** As {@link readBounded}, for text. Throws `FILE_TEXT` for other bytes. */
export async function readText(path: string, maxBytes: number): Promise<string> {
  return decodeText(await readBounded(path, maxBytes), path);
}

/** The text of a file of the operator, such as settings or a token. Throws `FILE_TEXT`, and the system's errors. */
export function readTextSync(path: string): string {
  return decodeText(readFileSync(path), path);
}

async function collect(stream: Readable, name: string, maxBytes: number): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of stream) {
    const bytes: Buffer = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
    length += bytes.length;
    if (length > maxBytes)
      throw new UsageError('FILE_BIG', `${name} has more than ${maxBytes} bytes.`, { limit: maxBytes });
    chunks.push(bytes);
  }
  return new Uint8Array(Buffer.concat(chunks));
}

const MAX_TOKEN_BYTES = 4096;

/** Reads the file of `--api-token-file`. */
export async function readToken(path: string): Promise<string> {
  return (await readText(path, MAX_TOKEN_BYTES)).trim();
}
