import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const NAME = /^pq-trial-(\d+)-/;

/** A folder for a node that is tried out. Remove it when the node has stopped. */
export function temporaryHome(): string {
  removeAbandoned();
  return mkdtempSync(join(tmpdir(), `pq-trial-${process.pid}-`));
}

/** A program that was ended by a signal has left its folders behind, with 30 MB each. */
function removeAbandoned(): void {
  for (const name of readdirSync(tmpdir())) {
    const pid = NAME.exec(name)?.[1];
    if (pid === undefined || isRunning(Number(pid))) continue;
    try {
      rmSync(join(tmpdir(), name), { recursive: true, force: true });
    } catch {
      // It belongs to another user, who will remove it.
    }
  }
}

export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
