/** Writes a file so that it appears whole or not at all, also after a full disk, a kill or a power failure. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { promisify } from 'node:util';

const DRAFT = /\.[0-9a-f]{12}\.new$/;
const PERMISSIONS = 0o777;
/** Names of open descriptors. The shell may have opened a file there, and still writes to it. */
const DESCRIPTOR = /^\/(?:dev\/(?:stdout|stderr|fd\/\d+)|proc\/[^/]+\/fd\/\d+)$/;
/** The folder takes no new name, or the file is a mount point. */
const FIXED_NAME = /^E(?:ACCES|PERM|ROFS|BUSY)$/;

type Pieces = Iterable<string | Uint8Array>;

export interface ReplaceOptions {
  /** Default: the permissions of the earlier file, or those of any new file. */
  readonly mode?: number;
  /** True for a file with records. If it is new, only its owner may read it. An earlier file keeps its permissions. */
  readonly isPrivate?: boolean;
  /** False skips the syncs, for a file that means nothing after a restart of the machine. Default: true. */
  readonly isDurable?: boolean;
  /** True throws `EEXIST` if there is an earlier file. */
  readonly isNew?: boolean;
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
 * earlier file is then unchanged. Pipes and devices are only written to.
 */
export function replaceFile(path: string, content: string | Uint8Array | Pieces, options: ReplaceOptions = {}): void {
  const pieces = typeof content === 'string' || content instanceof Uint8Array ? [content] : content;
  const earlier = options.isNew ? undefined : fs.statSync(path, { throwIfNoEntry: false });
  try {
    if (earlier?.isFile() === false || DESCRIPTOR.test(resolve(path)))
      withFile(fs.openSync(path, 'a'), (file) => writeAll(file, pieces));
    else replaceByDraft(targetOf(path), pieces, earlier, options);
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    if (failure.syscall === 'write' || isDraft(failure.path ?? '')) failure.path = path;
    throw error;
  }
}

/** As {@link replaceFile}, for JSON that people read. */
export function replaceJsonFile(path: string, value: unknown, options?: ReplaceOptions): void {
  replaceFile(path, `${JSON.stringify(value, null, 2)}\n`, options);
}

/** Also follows a link whose target does not exist yet. */
function targetOf(path: string): string {
  if (!fs.lstatSync(path, { throwIfNoEntry: false })) return path;
  if (fs.statSync(path, { throwIfNoEntry: false })) return fs.realpathSync(path);
  return targetOf(resolve(fs.realpathSync(dirname(path)), fs.readlinkSync(path)));
}

function replaceByDraft(target: string, pieces: Pieces, earlier: fs.Stats | undefined, options: ReplaceOptions): void {
  const { mode = earlier && earlier.mode & PERMISSIONS, isDurable = true, isNew = false } = options;
  // A rename would ignore that the owner has protected the file.
  if (earlier !== undefined && options.mode === undefined && isDurable) fs.accessSync(target, fs.constants.W_OK);
  // Keys and records of signatures state their mode, and need a file system that can do everything.
  const attempt = options.mode === undefined ? ifSupported : (call: () => void): void => call();
  const draft = draftOf(target);
  let isRenamed = false;
  try {
    withFile(fs.openSync(draft, 'wx', mode ?? (options.isPrivate ? 0o600 : undefined)), (file) => {
      writeAll(file, pieces);
      if (mode !== undefined) attempt(() => fs.fchmodSync(file, mode));
      if (earlier !== undefined) keepOwner(file, earlier);
      if (isDurable) fs.fsyncSync(file);
    });
    (isNew ? fs.linkSync : fs.renameSync)(draft, target);
    isRenamed = !isNew;
  } catch (error) {
    const { code = '', path, syscall } = error as NodeJS.ErrnoException;
    if (earlier === undefined || path !== draft || !FIXED_NAME.test(code)) throw error;
    overwrite(target, syscall === 'open' ? pieces : [fs.readFileSync(draft)]);
    return;
  } finally {
    if (!isRenamed && fs.existsSync(draft)) fs.rmSync(draft);
  }
  if (isDurable) attempt(() => syncFolder(dirname(target)));
}

/** After a command with sudo, the validator's user must still be able to read its file. Other users can keep at most its group. */
function keepOwner(file: number, { uid, gid }: fs.Stats): void {
  ifSupported(() => fs.fchownSync(file, process.geteuid?.() === 0 ? uid : -1, gid));
}

/** Some shared folders have no owners, no permissions, or no sync of a folder. */
export function ifSupported(call: () => void): void {
  try {
    call();
  } catch (error) {
    if (!/^E(?:PERM|INVAL|NOTSUP)$/.test((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

/** For a file whose name is fixed. A failed write is undone, but a power failure can leave a mix of both contents. */
function overwrite(path: string, pieces: Pieces): void {
  const bytes = Buffer.concat(Array.from(pieces, (piece) => Buffer.from(piece)));
  withFile(fs.openSync(path, 'r+'), (file) => {
    const before = fs.readFileSync(file);
    let done = 0;
    try {
      while (done < bytes.length) done += fs.writeSync(file, bytes, done, bytes.length - done, done);
    } catch (error) {
      if (done > before.length) fs.ftruncateSync(file, before.length);
      fs.writeSync(file, before, 0, Math.min(done, before.length), 0);
      throw error;
    }
    fs.ftruncateSync(file, bytes.length);
    fs.fsyncSync(file);
  });
}

function writeAll(file: number, pieces: Pieces): void {
  for (const piece of pieces) fs.writeFileSync(file, piece);
}

export function withFile(file: number, use: (file: number) => void): void {
  try {
    use(file);
  } finally {
    fs.closeSync(file);
  }
}

/** Makes the new and the removed names of a folder durable. Windows cannot sync a folder, and NTFS journals names by itself. */
export function syncFolder(path: string): void {
  if (process.platform !== 'win32') withFile(fs.openSync(path, 'r'), fs.fsyncSync);
}

/** As {@link syncFolder}, without blocking the event loop. */
export async function syncFolderAsync(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const folder = await promisify(fs.open)(path, 'r');
  await promisify(fs.fsync)(folder).finally(() => promisify(fs.close)(folder));
}
