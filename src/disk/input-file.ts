import { readFileSync, statSync } from 'node:fs';
import { UsageError } from '../common/errors.ts';
import { decodeText } from '../common/text.ts';

/** Throws `FILE_FOLDER` and `ENOENT`. Opening a folder succeeds, and reading it fails with an unclear message. */
export function requireNoFolder(path: string): void {
  if (statSync(path).isDirectory()) throw new UsageError('FILE_FOLDER', `${path} is a folder; name a file.`, { path });
}

/** The text of a file of the operator, such as settings or a token. Throws `FILE_TEXT`, and the system's errors. */
export function readTextSync(path: string): string {
  return decodeText(readFileSync(path), path);
}
