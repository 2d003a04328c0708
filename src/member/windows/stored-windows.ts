/** Reads the windows of a home without changing them, also while its validator runs. */
import { existsSync } from 'node:fs';
import { equalBytes, utf8 } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { ArchiveDirectory } from '../../store/archive-disk.ts';
import { openStoreToRead } from '../../store/read-only.ts';
import { RUNS_KEY, runListOf } from './pages/page-store.ts';
import { Run, runDamaged } from './pages/run.ts';

/** A merge may delete a run between the reading of the list and of its files. */
const MAX_TRIES = 8;
/** The head and the pages of format 1 have keys that begin with a small letter. */
const [FIRST_KEY, BEHIND_KEYS] = [utf8('a'), utf8('{')];

/** One state of the windows. */
export interface StoredWindows {
  /** The head, and then the pages of format 1. */
  readonly entries: Iterable<readonly [Buffer, Uint8Array]>;
  /** Their files are open, so they stay readable. */
  readonly runs: readonly Run[];
}

/** Throws `STORE_MISSING`, `STORE_CORRUPT`, `WINDOWS_DAMAGED`. */
export async function withStoredWindows(
  home: string,
  use: (stored: StoredWindows) => Promise<void> | void,
): Promise<void> {
  const { windows, windowPages } = homePaths(home);
  let failedList: Uint8Array = new Uint8Array(0);
  for (let tries = 1; ; tries++) {
    const { bytes, close } = await openStoreToRead(windows, { isShared: true });
    const files = existsSync(windowPages) ? new ArchiveDirectory(windowPages) : undefined;
    try {
      const list = bytes.get(RUNS_KEY);
      let runs: Run[];
      try {
        runs = runListOf(list).map((facts) => {
          if (files === undefined) throw runDamaged(facts);
          return new Run(files, facts);
        });
      } catch (error) {
        const isGone = isPqError(error) && tries < MAX_TRIES && !equalBytes(list!, failedList);
        if (!isGone) throw error;
        failedList = Uint8Array.from(list!);
        continue;
      }
      return await use({ entries: bytes.range(FIRST_KEY, BEHIND_KEYS), runs });
    } finally {
      files?.close();
      await close();
    }
  }
}
