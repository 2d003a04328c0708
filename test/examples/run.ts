/** Runs programs of strangers: the examples and those of the guides. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const FROM_SOURCE = fileURLToPath(new URL('./from-source.ts', import.meta.url));
/** Also for a compiler that was never used before. */
const MAX_RUN_MS = 300_000;

/** The standard output of a program. Rejects if it fails. */
export async function run(program: string, args: readonly string[], cwd: string): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd, timeout: MAX_RUN_MS })).stdout;
}

/** As {@link run} for JavaScript or TypeScript, which finds `photon-quasar` in this repository. */
export function runScript(file: string, cwd: string): Promise<string> {
  return run(process.execPath, ['--import', FROM_SOURCE, file], cwd);
}
