import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isPqError, PqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { contentOf } from '../../store/json-file.ts';
import { checkLmdb } from '../../store/lmdb-check.ts';
import { readLog } from '../../store/log-reader.ts';
import { type Depth, damagedAmong, newestOf, pathsIn } from '../stored/damage.ts';
import { REBUILT, refuseWindows } from './damage.ts';
import { CALL_FILE, rowsIn } from './import-log.ts';
import { RunCursor } from './pages/run.ts';
import { withStoredWindows } from './stored-windows.ts';

/** Throws `WINDOWS_DAMAGED`. Call it before a copy, which would give changed values a valid checksum. */
export async function requireWholeWindows(home: string): Promise<void> {
  const { windows } = homePaths(home);
  const [loss] = lossIn(home);
  if (loss !== undefined) throw new PqError('WINDOWS_DAMAGED', loss, { path: windows });
  await checkLmdb(join(windows, 'lmdb')).catch((error: unknown) => refuseWindows(windows, error));
}

export async function checkWindows(home: string, depth: Depth): Promise<string[]> {
  const { windows, windowImports } = homePaths(home);
  const problems = damagedAmong(
    [windowImports],
    contentOf,
    'A start writes it again from the windows. Check the disk.',
  );
  if (depth === 'start') return [...problems, ...lossIn(home)];
  await requireWholeWindows(home);
  try {
    readLog(join(windows, 'log'), 0, () => undefined);
    await withStoredWindows(home, ({ runs }) => {
      for (const run of runs) for (const cursor = new RunCursor(run); !cursor.isDone;) cursor.skipChunk();
    });
  } catch (error) {
    if (!isPqError(error, 'STORE_MISSING')) refuseWindows(windows, error);
  }
  const calls = newestOf(pathsIn(homePaths(home).windowRows, CALL_FILE), 'start');
  const advice = 'New windows will lack its imported rows. Copy it from a backup, or delete it.';
  return [...problems, ...damagedAmong(calls, (file) => file.length === 0 || rowsIn(file), advice)];
}

export function hasDatabase(home: string): boolean {
  return Boolean(statSync(join(homePaths(home).windows, 'lmdb', 'data.mdb'), { throwIfNoEntry: false })?.size);
}

function lossIn(home: string): string[] {
  const { windows, windowImports } = homePaths(home);
  const file = join(windows, 'lmdb', 'data.mdb');
  const hasRun = existsSync(windowImports) || existsSync(join(windows, 'log'));
  return hasRun && !hasDatabase(home)
    ? [
        `${file} is empty or missing. ${REBUILT} If you no longer use windows, stop the validator, and run pq keys hand-over --accept-loss windows.`,
      ]
    : [];
}
