/** Notices a disk that hangs. An idle validator writes nothing, and would otherwise claim that it can sign. */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Clock } from '../clock.ts';
import type { Log } from '../log.ts';

/** The time between two writes, and the time after which a write counts as stalled. Milliseconds. */
const CHECK_MS = 5_000;
const STALLED_MS = 10_000;

/** Makes one byte of a file durable. Resolves with false if the disk is broken. Other errors, such as a full disk, are left to the store. */
export async function checkDisk(path: string): Promise<boolean> {
  try {
    const file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    await file
      .write('\n', 0)
      .then(() => file.datasync())
      .finally(() => file.close());
    return true;
  } catch (error) {
    return !['EIO', 'EROFS'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}

export class DiskWatch {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #check: () => Promise<boolean>;
  #cancel: (() => void) | undefined;
  #isStalled = false;
  #isStopped = false;

  constructor(clock: Clock, log: Log, check: () => Promise<boolean>) {
    this.#clock = clock;
    this.#log = log;
    this.#check = check;
  }

  get isStalled(): boolean {
    return this.#isStalled;
  }

  start(): void {
    this.#cancel = this.#clock.after(CHECK_MS, async () => {
      // In two steps, so that a process which was paused first reads the result that is waiting for it.
      this.#cancel = this.#clock.after(STALLED_MS / 2, () => {
        this.#cancel = this.#clock.after(STALLED_MS / 2, () => this.#set(true));
      });
      const isWell = await this.#check();
      this.#cancel?.();
      if (this.#isStopped) return;
      this.#set(!isWell);
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #set(isStalled: boolean): void {
    if (isStalled === this.#isStalled) return;
    this.#isStalled = isStalled;
    // Logged as a warning too, so that everybody who saw the problem also sees its end.
    if (!isStalled) return this.#log({ level: 'warn', code: 'DISK_BACK', message: 'The disk works again.' });
    const message = 'A write to data/ hangs or fails, so this validator cannot sign: check the disk.';
    this.#log({ level: 'warn', code: 'DISK_STALLED', message });
  }
}
