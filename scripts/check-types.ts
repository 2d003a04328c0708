/**
 * Checks the types of the source (`npm run types`): the TypeScript of tsconfig.json, and the JSDoc types of the page's files. Tests are not
 * checked. The files that tsconfig.web.json excludes are older than the check and have no types. Add no file to that list.
 * Each example with packages of its own has its own `npm run types`.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
/** The compiler's code for a project without files. */
const NO_INPUTS = 'error TS18003';

/** The compiler's errors, each with the indented lines that explain it. */
function errorsOf(project: string): string[] {
  const args = ['node_modules/typescript/bin/tsc', '-p', project, '--pretty', 'false'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: ROOT,
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
  if (status === 0) return [];
  return stdout.trim() === '' ? [`tsc -p ${project} failed: ${stderr}`] : stdout.trim().split(/\n(?! )/);
}

const { exclude } = JSON.parse(readFileSync(`${ROOT}/tsconfig.web.json`, 'utf8')) as { exclude: readonly string[] };
// The compiler also checks an excluded file if an included one imports it.
const isExcluded = (error: string): boolean => exclude.some((file) => error.startsWith(`${file}(`));
const errors = [
  ...errorsOf('tsconfig.json'),
  ...errorsOf('tsconfig.web.json').filter((error) => !isExcluded(error) && !error.startsWith(NO_INPUTS)),
];
for (const error of errors) console.error(error);
process.exitCode = errors.length === 0 ? 0 : 1;
