/** A home remembers the limits of its block log, so that a start which forgets them deletes nothing. */
import { existsSync, readFileSync } from 'node:fs';
import { PqError } from '../common/errors.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile } from '../disk/replace-file.ts';
import { contentOf, jsonFileOf } from '../store/json-file.ts';

interface LogLimits {
  readonly retain?: number | 'all';
  readonly retainBytes?: number | 'all';
}

/** The noted limits that count beside the given ones. `retain: all` lifts a noted limit in bytes. Throws `CONFIG_RETENTION`. */
export function notedRetention(home: string, given: LogLimits): LogLimits {
  const file = homePaths(home).retention;
  if (given.retain === 'all' || !existsSync(file)) return {};
  const noted = contentOf<LogLimits>(readFileSync(file));
  if (noted !== undefined) return Object.fromEntries(Object.entries(noted).filter(([name]) => !(name in given)));
  const message = `${file} is damaged. It has the limits of the block log: set retain and retainBytes again, and delete that file.`;
  throw new PqError('CONFIG_RETENTION', message, { file });
}

export function noteRetention(home: string, { retain, retainBytes }: LogLimits): void {
  if ((retain ?? retainBytes) !== undefined)
    replaceFile(homePaths(home).retention, jsonFileOf({ retain, retainBytes }));
}
