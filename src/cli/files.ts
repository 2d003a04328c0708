/** Files that people name on the command line. Input is read up to a size limit. */

import { accessSync, constants, createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { UsageError } from '../common/errors.ts';
import { decodeText } from '../common/text.ts';
import { requireNoFolder } from '../disk/input-file.ts';

const SMALL_FILE_BYTES = 256 * 1024;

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
  return collect(openInput(path), path, maxBytes);
}

/** The bytes of a file, or of standard input for `-`. */
function openInput(path: string): Readable {
  if (path === '-') return process.stdin;
  requireNoFolder(path);
  return createReadStream(path);
}

/** The first piece of an input, and all its pieces with that one. A small file is read at once, because a stream costs more than its check. */
export async function peek(
  path: string,
): Promise<{ readonly head: Uint8Array; readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array> }> {
  const stat = path === '-' ? undefined : statSync(path);
  if (stat?.isFile() && stat.size <= SMALL_FILE_BYTES) {
    const head = readFileSync(path);
    return { head, chunks: [head] };
  }
  const stream = openInput(path);
  const rest = stream.iterator();
  const { value: head = Buffer.alloc(0) } = await rest.next();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield head;
      yield* rest;
    } finally {
      stream.destroy();
    }
  }
  return { head, chunks: chunks() };
}

/** As {@link readBounded}, for text. Throws `FILE_TEXT` for other bytes. */
export async function readText(path: string, maxBytes: number): Promise<string> {
  return decodeText(await readBounded(path, maxBytes), path);
}

/** Reads the rest of the input `path`. Throws `FILE_BIG`. */
export async function collect(
  stream: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  path: string,
  maxBytes: number,
): Promise<Uint8Array> {
  const name = path === '-' ? 'standard input' : path;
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
