import { readFileSync } from 'node:fs';
import { parseJson } from '../common/json.ts';

let version: string | undefined;

/** The version in package.json, which is two folders up from both src/node/version.ts and build/node/version.js. */
export function packageVersion(): string {
  version ??= (parseJson(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as { version: string })
    .version;
  return version;
}
