/** The processes of a test network. Pid files identify them, so any command can find them. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { PqError, UsageError } from '../common/errors.ts';
import { replaceFile } from '../disk/replace-file.ts';

export type ProcessState = 'running' | 'paused' | 'stopped';

/** Time between SIGTERM and SIGKILL. */
const STOP_GRACE_MS = 10_000;
const POLL_MS = 50;
/** macOS has no /proc. This program is a part of that system, whatever PATH says. */
const PS = '/bin/ps';

/** The process of a validator. `mark` is a part of its command line. It is checked, because the pid may belong to another process by now. */
export class NodeProcess {
  readonly #pidFile: string;
  readonly #mark: string;

  /** Throws `TESTNET_PLATFORM`. */
  constructor(pidFile: string, mark: string) {
    requireProcessTable();
    this.#pidFile = pidFile;
    this.#mark = mark;
  }

  /** Its pid while it runs, else null. */
  get pid(): number | null {
    const pid = this.#recorded();
    return pid !== null && commandOf(pid).includes(this.#mark) ? pid : null;
  }

  get state(): ProcessState {
    const { pid } = this;
    if (pid === null) return 'stopped';
    return isPaused(pid) ? 'paused' : 'running';
  }

  record(pid: number): void {
    replaceFile(this.#pidFile, `${pid}\n`);
  }

  /** Throws `TESTNET_NOT_RUNNING`. */
  signal(signal: NodeJS.Signals): void {
    if (this.#send(signal)) return;
    throw new PqError('TESTNET_NOT_RUNNING', `The node of ${this.#mark} does not run: start it with pq testnet start.`);
  }

  /** False when there is no process, or it ended just now. */
  #send(signal: NodeJS.Signals): boolean {
    const { pid } = this;
    if (pid === null) return false;
    try {
      return process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
      throw error;
    }
  }

  /** Ends it by SIGTERM, and by SIGKILL if that takes too long. False if it did not run. */
  async stop(): Promise<boolean> {
    if (!this.#send('SIGTERM')) return false;
    // A paused process handles its SIGTERM only after it is resumed.
    this.#send('SIGCONT');
    const deadlineMs = performance.now() + STOP_GRACE_MS;
    while (this.pid !== null && performance.now() < deadlineMs) await delay(POLL_MS);
    this.#send('SIGKILL');
    rmSync(this.#pidFile, { force: true });
    return true;
  }

  #recorded(): number | null {
    try {
      const pid = Number(readFileSync(this.#pidFile, 'utf8'));
      return Number.isSafeInteger(pid) && pid > 1 ? pid : null;
    } catch {
      // Without a file, the process was never started, or was stopped properly.
      return null;
    }
  }
}

/** The command line of a process, empty when there is none. */
function commandOf(pid: number): string {
  return hasProc() ? readProc(pid, 'cmdline').replaceAll('\0', ' ') : askPs(pid, 'command');
}

function isPaused(pid: number): boolean {
  if (!hasProc()) return askPs(pid, 'stat').startsWith('T');
  const stat = readProc(pid, 'stat');
  // The name in brackets may hold anything, brackets too: the state follows the last one.
  return stat.slice(stat.lastIndexOf(')') + 2).startsWith('T');
}

/** Throws `TESTNET_PLATFORM` where running nodes would look stopped, so that no command could stop them. */
function requireProcessTable(): void {
  if (process.platform !== 'win32' && (hasProc() || existsSync(PS))) return;
  const message = 'pq testnet cannot find or signal its processes on this system. On Windows, run it in WSL.';
  throw new UsageError('TESTNET_PLATFORM', message, { platform: process.platform });
}

function hasProc(): boolean {
  return existsSync('/proc/self/stat');
}

/** Empty if the process has ended. */
function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Empty if the process has ended. `-ww` keeps a long command line whole. */
function askPs(pid: number, column: string): string {
  const { stdout, error } = spawnSync(PS, ['-ww', '-o', `${column}=`, '-p', String(pid)], { encoding: 'utf8' });
  if (error !== undefined) throw error;
  return stdout.trim();
}
