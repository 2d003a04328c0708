/** Finds the test files of a mutant, and runs one of them in a copy of the tree. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from './mutants/tree.ts';
import type { Totals } from './test-reporter.ts';

const VITEST = [
  join(ROOT, 'node_modules/vitest/vitest.mjs'),
  'run',
  '--bail=1',
  '--configLoader=native',
  '--reporter=./scripts/test-reporter.ts',
];

export interface TestRun {
  /** `not run`: no test has passed or failed, so the run shows nothing. */
  readonly state: 'passed' | 'failed' | 'timed out' | 'not run';
  /** The first failure, or the file and its state. */
  readonly detail: string;
  readonly ms: number;
}

/** The files that a name such as `consensus/door` stands for, the quick one first. */
export function testFilesOf(name: string): string[] {
  return ['', '.gate', '.slow']
    .map((ending) => `test/${name}${ending}.test.ts`)
    .filter((file) => existsSync(join(ROOT, file)));
}

/** Stops at the first failure. If `signal` is aborted, it ends the tests and throws. */
export async function runTestFile(copy: string, file: string, limitMs: number, signal: AbortSignal): Promise<TestRun> {
  signal.throwIfAborted();
  const startedMs = performance.now();
  const folder = mkdtempSync(join(tmpdir(), 'pq-test-'));
  const totals = join(folder, 'totals.json');
  const { npm_command: _, ...inherited } = process.env;
  const env = {
    ...inherited,
    TMPDIR: folder,
    NODE_COMPILE_CACHE: join(copy, '.compiled'),
    PQ_TEST_TOTALS: totals,
    MUTANT_TEST_FILE: file,
  };
  // The run gets its own process group, because a worker in an endless loop would outlive Vitest.
  const vitest = spawn(process.execPath, VITEST, { cwd: copy, stdio: 'ignore', env, detached: true });
  const limit = AbortSignal.timeout(Math.ceil(limitMs));
  try {
    await once(vitest, 'exit', { signal: AbortSignal.any([signal, limit]) });
    return { ...resultIn(totals, file), ms: performance.now() - startedMs };
  } catch (error) {
    if (!limit.aborted) throw error;
    return { state: 'timed out', detail: `${file} did not end`, ms: limitMs };
  } finally {
    if (vitest.pid !== undefined) killGroup(vitest.pid);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

function resultIn(path: string, file: string): Omit<TestRun, 'ms'> {
  const totals: Totals | undefined = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
  if (totals?.failures[0] !== undefined) return { state: 'failed', detail: totals.failures[0] };
  return totals?.passed
    ? { state: 'passed', detail: `${file} passed` }
    : { state: 'not run', detail: `${file} ran no test` };
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
