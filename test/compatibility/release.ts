import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** The releases with fixtures, the newest first. Only the newest runs beside today's code. `scripts/release.ts hold` adds a row. */
export const RELEASES: readonly Release[] = JSON.parse(readFileSync(new URL('releases.json', import.meta.url), 'utf8'));

/** The commit of the newest release. */
export const LAST_RELEASE = RELEASES[0]!.commit;

/** The release with this version, and all later ones. */
export function releasesFrom(oldest: string): Release[] {
  const index = RELEASES.findIndex(({ version }) => version === oldest);
  if (index < 0) throw new Error(`releases.json has no release ${oldest}.`);
  return RELEASES.slice(0, index + 1);
}

/** Readers of the files that the release with this commit wrote. */
export function filesOf(release: string) {
  const path = (name: string) => fileURLToPath(new URL(`fixtures/${release}/${name}`, import.meta.url));
  return {
    path,
    json: (name: string) => JSON.parse(readFileSync(path(name), 'utf8')),
    lines: (name: string) => readFileSync(path(name), 'utf8').trimEnd().split('\n'),
  };
}

export const { path: released, json: releasedJson } = filesOf('5bab973');
