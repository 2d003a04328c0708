/** `pq` processes for tests, with all that they print. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'vitest';
import { mainFile } from './program.ts';

const MAIN = mainFile();
/** Processes on a machine that does other things too. */
export const PATIENCE = { timeout: 300_000 };
const POLL = { timeout: 60_000, interval: 100 };

/** A `pq` process and all that it has printed so far. */
export class Running {
  readonly child: ChildProcess;
  output = '';

  /** `program`: the `pq` of another release. */
  constructor(args: readonly string[], cwd: string, program = MAIN, environment = {}) {
    this.child = spawn(process.execPath, [program, ...args], {
      cwd,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, NO_COLOR: '1', ...environment },
    });
    for (const stream of [this.child.stdout!, this.child.stderr!]) {
      stream.on('data', (chunk: Buffer) => {
        this.output += chunk.toString();
      });
    }
  }

  /** Short enough for a list of failures: the exit code, if any, and the end of the output. */
  get state(): string {
    const codes = [...new Set(this.output.match(/(?<="code":")\w+/g))].slice(-3).join();
    const end = this.child.exitCode ?? this.child.signalCode;
    return end === null ? codes : `ended with ${end} after ${this.output.slice(-120)}`;
  }

  async says(pattern: RegExp): Promise<void> {
    await expect.poll(() => this.output, POLL).toMatch(pattern);
  }

  async code(): Promise<number | null> {
    if (this.child.exitCode === null && this.child.signalCode === null) await once(this.child, 'close');
    return this.child.exitCode;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.child.kill(signal);
    await this.code();
  }
}
