/** Lists and copies files, and makes a folder that appears whole or not at all. */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { PqError } from '../common/errors.ts';
import { draftOf, isDraft, replaceFile, syncFolder, withFile } from './replace-file.ts';

const CHUNK_BYTES = 1024 * 1024;
/** A running validator may write a file while it is copied. */
const COPY_TRIES = 3;

/** The files below a folder, with forward slashes, and without drafts. A missing folder has none. */
export function filesIn(folder: string): string[] {
  if (!fs.existsSync(folder)) return [];
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (isDraft(entry.name)) return [];
    return entry.isDirectory() ? filesIn(join(folder, entry.name)).map((name) => `${entry.name}/${name}`) : entry.name;
  });
}

export function* chunksOf(path: string): Generator<Buffer> {
  const file = fs.openSync(path, 'r');
  try {
    for (let left = fs.fstatSync(file).size; left > 0;) {
      const chunk = Buffer.allocUnsafe(Math.min(left, CHUNK_BYTES));
      const length = fs.readSync(file, chunk);
      if (length === 0) return;
      left -= length;
      yield chunk.subarray(0, length);
    }
  } finally {
    fs.closeSync(file);
  }
}

/** The SHA-256 of a file, hex. Empty if there is no such file. */
export function checksumOf(path: string): string {
  if (!fs.statSync(path, { throwIfNoEntry: false })?.isFile()) return '';
  const sum = createHash('sha256');
  for (const chunk of chunksOf(path)) sum.update(chunk);
  return sum.digest('hex');
}

/**
 * Copies a file with its permissions and its time, whole or not at all. Does nothing if it is missing. `isLog`: the file only grows, so
 * each beginning of it is a valid copy. Throws `FILE_CHANGING` if another file changes during each try.
 */
export function copyFile(from: string, to: string, { isLog = false } = {}): void {
  for (let tries = 1; ; tries++) {
    try {
      const { mode, atime, mtime, mtimeMs } = fs.statSync(from);
      fs.mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
      const chunks = isLog && tries === COPY_TRIES ? chunksOf(from) : unchangedChunksOf(from, mtimeMs);
      replaceFile(to, chunks, { mode: (mode & 0o777) | 0o600 });
      fs.utimesSync(to, atime, mtime);
      return;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' && !fs.existsSync(from)) return;
      if (code !== 'FILE_CHANGING' || tries === COPY_TRIES) throw error;
    }
  }
}

function* unchangedChunksOf(path: string, mtimeMs: number): Generator<Buffer> {
  yield* chunksOf(path);
  if (fs.statSync(path).mtimeMs === mtimeMs) return;
  const message = `${path} kept changing while it was copied. Try again when nothing writes to it.`;
  throw new PqError('FILE_CHANGING', message, { path });
}

/**
 * Lets `fill` write into a draft, syncs it, and gives it its name. If the folder exists, such as a mounted volume, the files are moved into
 * it, and `lastFile` comes last. A failure leaves no draft.
 */
export async function makeFolder<Result>(
  path: string,
  fill: (draft: string) => Promise<Result>,
  lastFile?: string,
): Promise<Result> {
  const [folder, exists] = [resolve(path), fs.existsSync(path)];
  const draft = draftOf(exists ? join(folder, 'draft') : folder);
  fs.mkdirSync(draft, { recursive: true, mode: 0o700 });
  try {
    const result = await fill(draft);
    const names = filesIn(draft).sort((a, b) => Number(a === lastFile) - Number(b === lastFile));
    const folders = new Set(names.flatMap((name) => name.split('/').map((_, i, all) => join(...all.slice(0, i)))));
    for (const name of names) withFile(fs.openSync(join(draft, name), 'r+'), fs.fsyncSync);
    if (exists) {
      for (const name of folders) fs.mkdirSync(join(folder, name), { recursive: true, mode: 0o700 });
      for (const name of names) fs.renameSync(join(draft, name), join(folder, name));
    }
    for (const name of folders) syncFolder(join(exists ? folder : draft, name));
    if (!exists) {
      fs.renameSync(draft, folder);
      syncFolder(dirname(folder));
    }
    return result;
  } finally {
    fs.rmSync(draft, { recursive: true, force: true });
  }
}

/** Removes a folder whole or not at all. A kill may leave it as a draft. */
export function removeFolder(path: string): void {
  fs.renameSync(path, draftOf(path));
  syncFolder(dirname(path));
  removeDraftsOf(path);
}

/** Removes the drafts of a file or folder, which a killed process may have left. */
export function removeDraftsOf(path: string): void {
  removeDrafts(dirname(path), (draft) => basename(draft).startsWith(`${basename(path)}.`));
}

/** Removes those drafts in a folder whose path passes a test. */
export function removeDrafts(folder: string, isLeftover: (draft: string) => boolean): void {
  try {
    const drafts = fs.readdirSync(folder).flatMap((name) => (isDraft(name) ? join(folder, name) : []));
    for (const draft of drafts.filter(isLeftover)) fs.rmSync(draft, { recursive: true, force: true });
  } catch (error) {
    // The leftover of another user must not stop a start or a backup.
    if (!/^E(?:ACCES|PERM|ROFS|NOENT)$/.test((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
