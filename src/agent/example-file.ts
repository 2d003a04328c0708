/** Finds the files of `examples/`, so that the commands of the README work both in a clone and in a project that has installed the package. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const PACKAGE = new URL('../../', import.meta.url);
/** No name begins with a dot, so the path cannot leave the folder. */
const EXAMPLE = /^(?:\.\/)?examples(?:\/\w[\w.-]*)+$/;

/**
 * Returns `path`, unless it names an example that the working folder does not have. Then it returns the package's own file, and says so
 * on standard error.
 */
export function exampleOr(path: string): string {
  if (!EXAMPLE.test(path) || existsSync(path)) return path;
  const shipped = fileURLToPath(new URL(path, PACKAGE));
  if (!existsSync(shipped)) return path;
  process.stderr.write(`There is no ${path} in this folder, so the example of the package is used: ${shipped}\n`);
  return shipped;
}
