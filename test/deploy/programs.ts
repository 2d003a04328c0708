/** Finds the programs that the tests of `npm run test:deploy` need. */
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import type { TestContext } from 'vitest';

/** The folder that scripts/install-deploy-tools.sh was given. */
const TOOLS = process.env.DEPLOY_TOOLS;
const FOLDERS = [
  ...(TOOLS === undefined ? [] : ['bin', 'lib', 'conda/bin'].map((folder) => resolve(TOOLS, folder))),
  ...(process.env.PATH ?? '').split(delimiter),
];

/**
 * The path of a program or library, in DEPLOY_TOOLS or on the PATH. If it is missing, the test is skipped and says what to install.
 * `program` is its name in scripts/install-deploy-tools.sh.
 */
export function installed({ skip }: Pick<TestContext, 'skip'>, file: string, program = file): string {
  const path = FOLDERS.map((folder) => join(folder, file)).find((candidate) => existsSync(candidate));
  if (path !== undefined) return path;
  const advice = `${file} is missing. Run scripts/install-deploy-tools.sh FOLDER ${program}, and set DEPLOY_TOOLS=FOLDER.`;
  return skipAloud({ skip }, advice);
}

/** The reporter does not show why a test was skipped. */
export function skipAloud({ skip }: Pick<TestContext, 'skip'>, reason: string): never {
  process.stderr.write(`${reason}\n`);
  return skip(reason);
}
