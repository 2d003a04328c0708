import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseJson } from '../../common/json.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { contentOf } from '../../store/json-file.ts';
import { damagedAmong, pathsIn } from '../stored/damage.ts';
import { type Head, peerFile } from './stored.ts';

const ADVICE =
  'The validator trains or fetches this forest again, if it still has its table for learn. Check the disk.';

export async function checkForestFiles(home: string): Promise<string[]> {
  const { forests, givenForests } = homePaths(home);
  return [
    ...damagedAmong(
      [forests, givenForests].flatMap((folder) => pathsIn(folder, /\.(?:own|peer|json)$/)),
      (bytes, path) => (path.endsWith('.json') ? parseJson(bytes.toString()) : contentOf(bytes)),
      ADVICE,
    ),
    ...expectedIn(forests)
      .filter((path) => !existsSync(path))
      .map((path) => `${path} is missing. ${ADVICE}`),
  ];
}

/** The files that other files of the folder belong to, or name. */
function expectedIn(folder: string): string[] {
  const beside = /(?:\.[0-9a-f]{16}\.peer|\.json)$/;
  const peers = pathsIn(folder, /\.own$/).flatMap((path) =>
    (contentOf<Head>(readFileSync(path))?.peers ?? []).map((member) =>
      join(folder, peerFile(basename(path, '.own'), member)),
    ),
  );
  return [...new Set(pathsIn(folder, beside).map((path) => path.replace(beside, '.own'))), ...peers];
}
