import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PqError } from '../../common/errors.ts';
import { EXIT, type ExitCode } from '../exit.ts';
import type { Terminal } from '../ui/terminal.ts';

/**
 * Runs work that starts validators. `work` gets a folder for their homes and logs, and a signal that Ctrl-C aborts. A second
 * Ctrl-C ends this process at once. The folder stays if the work fails or resolves with false.
 */
export async function interruptible(
  terminal: Terminal,
  work: (folder: string, signal: AbortSignal) => Promise<boolean>,
): Promise<ExitCode> {
  const abort = new AbortController();
  const interrupt = (): void => {
    if (abort.signal.aborted) process.exit(130);
    abort.abort(new PqError('INTERRUPTED', 'Stopped before the end.'));
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  const folder = mkdtempSync(join(tmpdir(), 'pq-demo-'));
  let isGood = false;
  try {
    isGood = await work(folder, abort.signal);
    return isGood ? EXIT.OK : EXIT.NEGATIVE;
  } catch (error) {
    // Ctrl-C reaches the validators too, so any later failure is a result of it.
    if (!abort.signal.aborted) throw error;
    terminal.clearStatus();
    terminal.line('\nInterrupted. The validators have ended, and nothing is left running.');
    return EXIT.NEGATIVE;
  } finally {
    terminal.clearStatus();
    process.removeListener('SIGINT', interrupt).removeListener('SIGTERM', interrupt);
    if (isGood || abort.signal.aborted) rmSync(folder, { recursive: true, force: true });
    else terminal.line(`The logs of the nodes are in ${folder}`);
  }
}
