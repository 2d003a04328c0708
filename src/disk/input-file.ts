import { statSync } from 'node:fs';
import { UsageError } from '../errors.ts';

/** Throws `FILE_FOLDER` and `ENOENT`. Opening a folder succeeds, and reading it fails with an unclear message. */
export function requireNoFolder(path: string): void {
  if (statSync(path).isDirectory()) throw new UsageError('FILE_FOLDER', `${path} is a folder; name a file.`, { path });
}
