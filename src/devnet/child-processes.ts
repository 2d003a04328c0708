import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/** Time between SIGTERM and SIGKILL. A validator finishes its waiting calls for up to five seconds. */
const STOP_GRACE_MS = 20_000;

export function isAlive(child: ChildProcess | null): boolean {
  return child !== null && child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

/** The processes of a network on this machine. They end with this process, even if its own clean-up fails. */
export class ChildProcesses {
  readonly #children = new Set<ChildProcess>();
  readonly #killAll = (): void => {
    for (const child of this.#children) child.kill('SIGKILL');
  };

  add(child: ChildProcess): ChildProcess {
    if (this.#children.size === 0) process.once('exit', this.#killAll);
    this.#children.add(child);
    return child;
  }

  /** Sends the signal to these processes, and SIGKILL if they take too long. Resolves when they have ended. */
  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM', children = [...this.#children]): Promise<void> {
    const ended = children.filter(isAlive).map(async (child) => {
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_GRACE_MS);
      child.kill(signal);
      // A paused process handles its SIGTERM only after it is resumed.
      if (process.platform !== 'win32') child.kill('SIGCONT');
      await once(child, 'exit');
      clearTimeout(timer);
    });
    await Promise.all(ended);
    for (const child of children) this.#children.delete(child);
    if (this.#children.size === 0) process.removeListener('exit', this.#killAll);
  }
}
