/**
 * The newest terms that a home knows, for the checks that run before a start or beside it. A validator keeps the copy in `data/` current, and
 * a backup or a new home gets one from the command that makes it. Nothing is deleted or agreed by a copy, so a damaged one counts as absent.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { firstTerms, recordBytesIn, sharedModelsIn, type Terms } from '../app/terms.ts';
import { parseJson } from '../common/json.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceJsonFile } from '../disk/replace-file.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { memberIn } from './hand-over/previous-home.ts';

const FORMAT = 1;
const MAX_BYTES = 16 * 1024 * 1024;

export interface KnownTerms extends Terms {
  /**
   * True for a founder's home that has seen no amendment. Only then may a setting that does not fit the terms prevent a start: a newcomer
   * learns the terms by running, and no amendment may keep a member from restarting.
   */
  readonly isStrict: boolean;
}

/** Without a home, these are the first terms. */
export function knownTerms(genesis: Genesis, home?: string): KnownTerms {
  const copy = home === undefined ? undefined : newestCopy(home);
  if (copy !== undefined) return { ...copy, isStrict: false };
  return { ...firstTerms(genesis), isStrict: home !== undefined && isFounder(home, genesis) };
}

function isFounder(home: string, { validators }: Genesis): boolean {
  const key = memberIn(home)?.key;
  // The home of a development network has no entry.
  return key === undefined || validators.some(({ publicKey }) => publicKey.startsWith(key));
}

/** Keeps the terms of a running validator, unless the home has newer ones. Throws the errors of the disk. */
export function noteTerms(home: string, terms: Terms): void {
  const { terms: file } = homePaths(home);
  if (terms.count > (copyIn(file)?.count ?? 0)) write(file, terms);
}

/** Gives a backup or a new home the terms that `from` knows. */
export function giveTerms(from: string, to: string): void {
  const terms = newestCopy(from);
  if (terms !== undefined) write(homePaths(to).givenTerms, terms);
}

function write(file: string, terms: Terms): void {
  replaceJsonFile(file, { format: FORMAT, terms: { ...terms, parts: [] } });
}

function newestCopy(home: string): Terms | undefined {
  const { terms, givenTerms } = homePaths(home);
  return [terms, givenTerms].flatMap((file) => copyIn(file) ?? []).sort((a, b) => b.count - a.count)[0];
}

function copyIn(file: string): Terms | undefined {
  if (!existsSync(file) || statSync(file).size > MAX_BYTES) return undefined;
  try {
    const { format, terms } = parseJson(readFileSync(file, 'utf8')) as { format: unknown; terms: Terms };
    recordBytesIn(terms);
    sharedModelsIn(terms);
    const isWhole = terms.count > 0 && Array.isArray(terms.added) && Array.isArray(terms.retired);
    return format === FORMAT && isWhole ? terms : undefined;
  } catch {
    // The next start writes the file again.
    return undefined;
  }
}
