/** Carries files and folders as they are. */
import { type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import { copyFile, filesIn } from '../../disk/folders.ts';
import type { Carrier } from './part.ts';

/** Files that have the same place in a home and in a copy. */
export function plainFiles(...names: readonly string[]): Carrier {
  return {
    copy(from: string, to: string): void {
      for (const name of names) copyFile(join(from, name), join(to, name));
    },
  };
}

/** A folder of `data/`, which a copy has at `given`. `isNewer` decides about a file that both homes have. `isLog`: see `copyFile`. */
export function dataFolder(
  kept: string,
  given: string,
  isNewer: (theirs: Stats, own: Stats, name: string) => boolean,
  isLog = (_name: string): boolean => false,
): Carrier {
  const add = (from: string, to: string): void => {
    for (const name of filesIn(from).filter((each) => !each.includes('unfinished/'))) {
      const [theirs, own] = [from, to].map((folder) => statSync(join(folder, name), { throwIfNoEntry: false }));
      if (theirs && (!own?.size || isNewer(theirs, own, name)))
        copyFile(join(from, name), join(to, name), { isLog: isLog(name) });
    }
  };
  return {
    given,
    copy(from: string, to: string): void {
      for (const folder of [kept, given]) add(join(from, folder), join(to, given));
    },
    takeOver({ from, home }): void {
      for (const folder of from === home ? [given] : [kept, given]) add(join(from, folder), join(home, kept));
    },
  };
}
