import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';

/** The file that the kernel locks. It is never deleted: otherwise two processes could lock two files of this name. */
const KERNEL_LOCK_FILE = 'kernel-lock';
/** The errors of a system that has no binary of the library, and of a file system without locks. */
const NO_LOCKS: readonly unknown[] = ['ADDON_NOT_FOUND', 'CANNOT_LOAD', 'ENOLCK', 'ENOSYS', 'ENOTSUP'];
/** Stands for the function that unlocks, on such a system. */
const NO_KERNEL_LOCK = (): void => undefined;

/** The functions of `fs-native-extensions`, which has no types. */
interface FileLocks {
  tryLock(fd: number): boolean;
  unlock(fd: number): void;
}

/** The process that holds a lock. The pid alone is not enough, because another process may have the same pid by now. */
interface Holder {
  readonly pid: number;
  /** Boot id and start time of the process on Linux; '' elsewhere. */
  readonly started: string;
  /** False for older releases, and on systems without such locks. */
  readonly hasKernelLock: boolean;
}

/**
 * Lets only one process use a data directory. The kernel holds the lock, so it works between containers, and ends with the process.
 *
 * Older releases know only the file `LOCK`, which names its holder. So this file is written too, and respected while its holder is alive.
 */
export class DirectoryLock {
  readonly #path: string;
  readonly #self: Holder;
  /** Ends the kernel's lock; undefined after the release. */
  #unlock: (() => void) | undefined;

  private constructor(path: string, self: Holder, unlock: () => void) {
    this.#path = path;
    this.#self = self;
    this.#unlock = unlock;
  }

  /** Takes the lock, or throws `STORE_LOCKED`. */
  static acquire(directory: string): DirectoryLock {
    const path = join(directory, 'LOCK');
    const started = startOf(process.pid) ?? '';
    const unlock = lockInKernel(join(directory, KERNEL_LOCK_FILE));
    if (unlock === undefined) throw locked(path);
    const self: Holder = { pid: process.pid, started, hasKernelLock: unlock !== NO_KERNEL_LOCK };
    try {
      writeHolder(path, self);
    } catch (error) {
      unlock();
      throw error;
    }
    return new DirectoryLock(path, self, unlock);
  }

  release(): void {
    const unlock = this.#unlock;
    if (unlock === undefined) return;
    this.#unlock = undefined;
    try {
      const holder = read(this.#path);
      if (holder && nameOf(holder) === nameOf(this.#self)) fs.rmSync(this.#path, { force: true });
    } finally {
      unlock();
    }
  }
}

/** Names this process in a file, for {@link namesLivingProcess}. It locks nothing. */
export function nameProcessIn(path: string): void {
  fs.writeFileSync(path, JSON.stringify({ pid: process.pid, started: startOf(process.pid) }), { mode: 0o600 });
}

export function namesLivingProcess(path: string): boolean {
  const holder = read(path);
  return holder !== undefined && isAlive(holder);
}

/** Locks a file, and returns the function that unlocks it. Undefined if it is locked already. */
function lockInKernel(path: string): (() => void) | undefined {
  const fd = fs.openSync(path, 'a', 0o600);
  try {
    giveToOwner(fd, dirname(path));
    // The library is loaded here, so that a system without its binary can still run everything else.
    const require = createRequire(import.meta.url);
    const { tryLock, unlock }: FileLocks = require('fs-native-extensions');
    if (tryLock(fd)) {
      return () => {
        // Closing is not enough while a child process that is just starting shares the descriptor.
        unlock(fd);
        fs.closeSync(fd);
      };
    }
  } catch (error) {
    fs.closeSync(fd);
    const { code } = error as NodeJS.ErrnoException;
    if (!NO_LOCKS.includes(code)) throw error;
    const message = `This system cannot lock ${path} (${code}): make sure that only one process ever uses this folder.`;
    process.emitWarning(message, { code: 'STORE_LOCK_WEAK' });
    return NO_KERNEL_LOCK;
  }
  fs.closeSync(fd);
  return undefined;
}

/** If root made the file, as with `sudo pq store check`, the validator's user could never open it again. */
function giveToOwner(fd: number, directory: string): void {
  const { uid, gid } = fs.statSync(directory);
  if (process.getuid?.() !== 0 || fs.fstatSync(fd).uid === uid) return;
  try {
    fs.fchownSync(fd, uid, gid);
  } catch {
    // A container or a network volume may forbid it. The lock works all the same.
  }
}

/** Names this process in `LOCK`. Throws `STORE_LOCKED` if the file names a process that is alive. */
function writeHolder(path: string, self: Holder): void {
  const mine = `${path}.${nameOf(self)}`;
  fs.writeFileSync(mine, JSON.stringify(self), { mode: 0o600 });
  try {
    if (claim(mine, path)) return;
    const holder = read(path);
    // The kernel gives its lock to one process, so the earlier holder has ended. Its name proves less: containers can share pid and start tick.
    const hasEnded = self.hasKernelLock && holder?.hasKernelLock === true;
    if (holder && !hasEnded && isAlive(holder)) throw locked(path);
    fs.renameSync(mine, path);
  } finally {
    fs.rmSync(mine, { force: true });
  }
}

function locked(path: string): PqError {
  const pid = read(path)?.pid ?? 'unknown';
  const message = `Another process (pid ${pid}, perhaps in another container) uses this data directory: stop it first`;
  return new PqError('STORE_LOCKED', message, { path, pid });
}

/** Creates `to` with the content of `from`, in one step, unless it exists. */
function claim(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

function read(path: string): Holder | undefined {
  try {
    const value: unknown = parseJson(fs.readFileSync(path, 'utf8'));
    const { pid, started, hasKernelLock } = value as Partial<Holder>;
    // A file that names nobody (cut off by a power loss) is held by nobody: pid 0 is never alive.
    return {
      pid: Number.isSafeInteger(pid) ? pid! : 0,
      started: typeof started === 'string' ? started : '',
      hasKernelLock: hasKernelLock === true,
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    if (error instanceof SyntaxError) return { pid: 0, started: '', hasKernelLock: false };
    throw error;
  }
}

function nameOf(holder: Holder): string {
  return `${holder.pid}-${holder.started.replace(/[^0-9a-z]/g, '').slice(0, 64)}`;
}

function isAlive(holder: Holder): boolean {
  if (holder.pid <= 0) return false;
  if (process.platform === 'linux') return startOf(holder.pid) === holder.started;
  try {
    process.kill(holder.pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** Linux: boot id and start tick of a process; undefined when it does not run (a zombie does not). Elsewhere ''. */
function startOf(pid: number): string | undefined {
  if (process.platform !== 'linux') return '';
  try {
    const boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const stat = fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
    // proc(5): the fields after the parenthesised name are state (3) … starttime (22).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return fields[0] === 'Z' || fields[0] === 'X' ? undefined : `${boot}-${fields[19]}`;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}
