/** Runs programs in namespaces of their own. These have no interface that leads outside, and end with their first process. */
import type { TestContext } from 'vitest';
import { run, start } from './processes.ts';
import { installed, skipAloud } from './programs.ts';

const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** An empty /run takes the files that the programs leave, and hides the machine's services. */
const SHELL = ['sh', '-ec', 'mount -t tmpfs tmpfs /run; exec "$@"', 'sh'];

/** Skips the test unless this command works in new namespaces. `feature` names what it needs of the kernel. */
export async function requireKernel(context: TestContext, feature: string, command: readonly string[]): Promise<void> {
  if (process.getuid() !== 0) skipAloud(context, 'This test needs root, for its namespaces.');
  const failure = await run(installed(context, 'unshare', 'hosts'), [...UNSHARE, ...SHELL, ...command]).then(
    () => undefined,
    (error) => error.message.trim().split('\n').at(-1),
  );
  if (failure !== undefined) skipAloud(context, `This test needs ${feature}: ${failure}`);
}

export function startIsolated(command: readonly string[], env = {}) {
  return start('unshare', [...UNSHARE, ...SHELL, ...command], env);
}
