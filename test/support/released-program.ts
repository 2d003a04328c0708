/**
 * Builds earlier releases from the history, with the packages that are installed now. Releases up to 0.9.0 import `prom-client`, so
 * package.json gives its successor that name too.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, renameSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../node/temporary.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PROGRAM = 'build/cli/pq.js';

const { waitForLockSync } = createRequire(import.meta.url)('fs-native-extensions');

/**
 * The `pq` of the release with this commit. It skips the test if the clone lacks the commit. Each release is built once in RELEASES_FOLDER,
 * under the commit's name. Without this variable, the build lasts for one test.
 */
export function releasedProgram(commit: string, skip: (reason: string) => never): string {
  const releases = resolve(process.env.RELEASES_FOLDER || temporaryDirectory());
  const program = join(releases, commit, PROGRAM);
  if (existsSync(program)) return program;
  mkdirSync(releases, { recursive: true });
  const lock = openSync(join(releases, `${commit}.lock`), 'a+');
  try {
    waitForLockSync(lock);
    if (!existsSync(program)) build(commit, join(releases, commit), skip);
  } finally {
    closeSync(lock);
  }
  return program;
}

/** The folder appears whole or not at all. */
function build(commit: string, folder: string, skip: (reason: string) => never): void {
  const archive = spawnSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 1 << 30 });
  if (archive.status !== 0) skip(`This clone lacks commit ${commit}: run git fetch --unshallow.`);
  const cwd = mkdtempSync(`${folder}-`);
  execFileSync('tar', ['-x', '-C', cwd], { input: archive.stdout });
  symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
  const run = (program: string, ...args: string[]) => execFileSync(program, args, { cwd });
  // A validator needs only one of the three cores.
  run(process.execPath, 'node_modules/assemblyscript/bin/asc.js', '--target', 'release');
  run('npm', 'run', '--if-present', 'build:onnx');
  // With these flags, tsc writes the same JavaScript in a third of the time.
  run('npm', 'run', 'build:ts', '--', '--noCheck', '--declaration', 'false');
  renameSync(cwd, folder);
}
