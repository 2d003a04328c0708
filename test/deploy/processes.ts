/** Runs the other programs of these tests. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** With these variables, Python takes the client from this repository. */
export const PYTHON_SOURCE = { PYTHONPATH: `${ROOT}python/src`, PYTHONDONTWRITEBYTECODE: '1' };
export const POLL = { timeout: 120_000, interval: 200 };

/** Runs a program to its end, and returns its standard output. The error of a failure has all that it printed. */
export async function run(program: string, args: readonly string[], input = ''): Promise<string> {
  const running = promisify(execFile)(program, args, { cwd: ROOT, maxBuffer: 1 << 26 });
  // A program may end before it reads its input.
  running.child.stdin.on('error', () => undefined).end(input);
  const { stdout } = await running.catch((error) => {
    throw new Error(`${error.message}${error.stdout}`);
  });
  return stdout;
}

/** Starts a program that ends with the test at the latest. A failed test shows its last lines. */
export function start(program: string, args: readonly string[], env = {}) {
  const child = spawn(program, args, { detached: true, stdio: 'pipe', env: { ...process.env, ...env } });
  const exited = once(child, 'close').then(([code]) => code);
  const started = {
    output: '',
    exited,
    /** Kills the program and its children. */
    async kill() {
      if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, 'SIGKILL');
      await exited;
    },
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      started.output += chunk;
    });
  }
  onTestFinished(async ({ task }) => {
    await started.kill();
    if (task.result?.state === 'fail') process.stderr.write(`${program} printed:\n${started.output.slice(-1500)}\n`);
  });
  return started;
}
