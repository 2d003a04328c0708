/** Helps the parts of a home to look for damage in their files. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isPqError } from '../../common/errors.ts';

/** A start leaves out the checks that it makes anyway when it opens a part, and reads less. */
export type Depth = 'start' | 'full';

/** History grows without a bound, so a check reads only about this many of its newest bytes. */
export const CHECKED_BYTES: Readonly<Record<Depth, number>> = { start: 16 * 1024 ** 2, full: 512 * 1024 ** 2 };

/** The paths of the entries of a folder that match. The folder may be missing. */
export function pathsIn(folder: string, pattern: RegExp): string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => pattern.test(name)).map((name) => join(folder, name));
}

/** The newest of these files, until they have {@link CHECKED_BYTES}. Missing ones are left out. */
export function newestOf(paths: readonly string[], depth: Depth): string[] {
  const files = paths.flatMap((path) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats === undefined ? [] : [{ path, stats }];
  });
  const newest: string[] = [];
  let bytes = 0;
  for (const { path, stats } of files.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs)) {
    if (bytes < CHECKED_BYTES[depth]) newest.push(path);
    bytes += stats.size;
  }
  return newest;
}

/** A message for each file that exists, and for which `isWhole` is false or throws. */
export function damagedAmong(
  paths: readonly string[],
  isWhole: (bytes: Buffer, path: string) => unknown,
  advice: string,
): string[] {
  return paths.flatMap((path) => {
    if (!existsSync(path)) return [];
    const bytes = readFileSync(path);
    try {
      if (isWhole(bytes, path)) return [];
    } catch (error) {
      // A parser refuses the file.
      if (isPqError(error, 'FILE_TEXT')) return `${error.message} If that does not help, ${path} is damaged. ${advice}`;
    }
    return `${path} is damaged. ${advice}`;
  });
}
