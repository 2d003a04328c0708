import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths } from '../../disk/home-layout.ts';
import { contentOf } from '../../store/json-file.ts';
import { type Depth, damagedAmong, newestOf, pathsIn } from '../stored/damage.ts';
import type { Manifest } from './kept-models.ts';
import { isWholeVoteFile } from './vote-log.ts';

const ADVICE =
  'Some earlier votes may lack their reasons. Copy it back from the folder policies of a backup, or go on without these reasons.';
const LIST_ADVICE =
  'The entries of this held version stop no records. Mend the lists until the tests pass, and reload.';

export async function checkPolicyFiles(home: string, depth: Depth): Promise<string[]> {
  const { policies, givenPolicies } = homePaths(home);
  return [policies, givenPolicies].flatMap((folder) => problemsIn(folder, depth));
}

function problemsIn(policies: string, depth: Depth): string[] {
  const hashes = new Map<string, string>();
  const manifests = pathsIn(join(policies, 'models'), /^[0-9a-f]{32}$/).map((folder) => join(folder, 'model.json'));
  for (const path of newestOf(manifests, depth)) {
    for (const { name, sha256 } of contentOf<Manifest>(readFileSync(path))?.files ?? [])
      hashes.set(join(path, '../files', name), sha256);
  }
  return [
    ...[...manifests, ...hashes.keys()]
      .filter((path) => !existsSync(path))
      .map((path) => `${path} is missing. ${ADVICE}`),
    ...damagedAmong(
      newestOf([...pathsIn(policies, /\.(?:policy|reference)$/), ...manifests], depth),
      contentOf,
      ADVICE,
    ),
    ...damagedAmong(
      newestOf([...hashes.keys()], depth),
      (bytes, path) => hash('sha256', bytes) === hashes.get(path),
      ADVICE,
    ),
    ...damagedAmong(pathsIn(policies, /\.list$/), contentOf, LIST_ADVICE),
    ...damagedAmong(newestOf(pathsIn(policies, /\.votes$/), depth), isWholeVoteFile, ADVICE),
  ];
}
