/** Builds earlier releases from the history, with the packages that are installed now. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../node/temporary.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PROGRAM = 'build/cli/pq.js';

/**
 * The `pq` of the release with this commit. It skips the test if the clone lacks the commit. To save the build, name a folder in
 * RELEASES_FOLDER that has a built checkout under the commit's name. `place`: an empty folder for the build, outside of a test.
 */
export function releasedProgram(commit: string, skip: (reason: string) => never, place?: string): string {
  const built = process.env.RELEASES_FOLDER && join(process.env.RELEASES_FOLDER, commit, PROGRAM);
  if (built && existsSync(built)) return built;
  const archive = spawnSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 1 << 30 });
  if (archive.status !== 0) skip(`This clone lacks commit ${commit}: run git fetch --unshallow.`);
  const folder = place ?? temporaryDirectory();
  execFileSync('tar', ['-x', '-C', folder], { input: archive.stdout });
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  execFileSync('npm', ['run', 'build'], { cwd: folder });
  return join(folder, PROGRAM);
}
