import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The commit of the newest release. */
export const LAST_RELEASE = '4aeb16b5';

/** Readers of the files that the release with this commit wrote. */
export function filesOf(release: string) {
  const path = (name: string) => fileURLToPath(new URL(`fixtures/${release}/${name}`, import.meta.url));
  return {
    path,
    json: (name: string) => JSON.parse(readFileSync(path(name), 'utf8')),
    lines: (name: string) => readFileSync(path(name), 'utf8').trimEnd().split('\n'),
  };
}

export const { path: released, json: releasedJson, lines: releasedLines } = filesOf('5bab973');
