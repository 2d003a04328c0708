/** Writes a file so that it appears whole or not at all, also after a full disk, a kill or a power failure. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname } from 'node:path';

const DRAFT = /\.[0-9a-f]{12}\.new$/;
const PERMISSIONS = 0o777;

export interface ReplaceOptions {
  /** Default: the permissions of the earlier file, or those of any new file. */
  readonly mode?: number;
  /** False skips the syncs, for a file that means nothing after a restart of the machine. Default: true. */
  readonly isDurable?: boolean;
}

/** A name beside `path` for a file or folder that is still being written. */
export function draftOf(path: string): string {
  return `${path}.${randomBytes(6).toString('hex')}.new`;
}

/** True for a name from {@link draftOf}. A killed process may have left it. */
export function isDraft(name: string): boolean {
  return DRAFT.test(name);
}

/**
 * Makes or replaces a file. A link stays a link, and its target is replaced. Throws the system's errors and those of `content`. The
 * earlier file is then unchanged.
 */
export function replaceFile(
  path: string,
  content: string | Uint8Array | Iterable<string | Uint8Array>,
  { mode, isDurable = true }: ReplaceOptions = {},
): void {
  const earlier = fs.statSync(path, { throwIfNoEntry: false });
  const target = earlier === undefined ? path : fs.realpathSync(path);
  const permissions = mode ?? (earlier && earlier.mode & PERMISSIONS);
  const draft = draftOf(target);
  try {
    const file = fs.openSync(draft, 'wx', permissions);
    try {
      const pieces = typeof content === 'string' || content instanceof Uint8Array ? [content] : content;
      for (const piece of pieces) fs.writeFileSync(file, piece);
      if (permissions !== undefined) fs.fchmodSync(file, permissions);
      // After a command with sudo, the validator's user must still be able to read its file.
      if (earlier !== undefined && process.geteuid?.() === 0) fs.fchownSync(file, earlier.uid, earlier.gid);
      if (isDurable) fs.fsyncSync(file);
    } finally {
      fs.closeSync(file);
    }
    fs.renameSync(draft, target);
  } catch (error) {
    fs.rmSync(draft, { force: true });
    const failure = error as NodeJS.ErrnoException;
    if (failure.syscall === 'write' || failure.path === draft) failure.path = path;
    throw error;
  }
  if (isDurable) syncFolder(dirname(target));
}

/** Makes the new and the removed names of a folder durable. Windows cannot sync a folder, and NTFS journals names by itself. */
export function syncFolder(path: string): void {
  if (process.platform === 'win32') return;
  const folder = fs.openSync(path, 'r');
  try {
    fs.fsyncSync(folder);
  } finally {
    fs.closeSync(folder);
  }
}
