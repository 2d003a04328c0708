/** Gives a backup the settings that its validator has run with: the policy's folder, the options of the API, and the named files. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isPqError } from '../../common/errors.ts';
import { copyFile } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { readTextSync } from '../../disk/input-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { markPolicyCopy, policyNoteOf } from '../../home/policy-note.ts';
import { givenSettings } from '../../validator/given-settings.ts';
import { filesNamedIn } from '../../validator/setting-files.ts';
import { POLICY_SETTINGS, parseSettings } from '../../validator/settings.ts';
import { withSettings } from '../commands/operator/init.ts';
import { carry, carryNamedFiles, type NamedFiles, placeIn } from './named-files.ts';

/** A message names so many files of the policy's folder. */
const MAX_NAMED = 10;

export interface Carried extends Pick<NamedFiles, 'leftOut' | 'doubts'> {
  /** Sentences on the content of the backup. */
  readonly lines: readonly string[];
}

/** The config.yaml of a last backup stays as it is, because the hand-over compares it. Throws `CONFIG_…`. */
export async function carrySettings(home: string, backup: string, isLast: boolean): Promise<Carried> {
  const policy = await carryPolicy(home, backup);
  const { api, parts = [] } = policyNoteOf(home) ?? {};
  const lines = [...policy.lines];
  const flags = isLast ? undefined : api;
  if (flags !== undefined) {
    const { config } = homePaths(backup);
    replaceFile(config, withSettings(existsSync(config) ? readTextSync(config) : '', flags), { isPrivate: true });
    lines.push(`Its config.yaml has these options of the last start: ${Object.keys(flags).join(', ')}.`);
  }
  if (parts.length > 0) {
    const sources = new Set(parts.map(({ source }) => source));
    lines.push(`It lacks the parts of the policy that came from ${[...sources].join(', ')}: keep them yourself.`);
  }
  const named = await carryNamedFiles(home, backup, false, flags);
  return { lines, leftOut: [...named.leftOut, ...policy.leftOut], doubts: [...named.doubts, ...policy.doubts] };
}

/** A folder may hold passwords, tables or other homes beside the policy. So only the files that its config.yaml names are copied. */
async function carryPolicy(home: string, backup: string): Promise<Carried> {
  const { policy } = parseSettings(givenSettings(resolve(home), {}, process.env, { needed: [] }));
  // A relative path in the settings begins where the validator runs, so only the note may find it.
  const folder = [policy, policyNoteOf(home)?.folder].find((each) => each && existsSync(homePaths(each).config));
  const none = { lines: [], leftOut: [], doubts: [] };
  if (folder === undefined || resolve(folder) === resolve(home)) return none;
  try {
    const given = givenSettings(resolve(folder), {}, {}).filter(({ name }) => POLICY_SETTINGS.includes(name));
    // A folder inside the home travels whole.
    if (placeIn(home, folder) !== undefined) {
      const paths = filesNamedIn(parseSettings(given)).map(({ path }) => path);
      return { ...none, leftOut: paths.filter((path) => placeIn(home, path) === undefined) };
    }
    const copy = homePaths(backup).policyCopy;
    rmSync(copy, { recursive: true, force: true });
    copyFile(homePaths(folder).config, homePaths(copy).config);
    const files = await carry(folder, copy, given, { withSecrets: false, isOfManifest: () => false });
    markPolicyCopy(backup);
    const others = readdirSync(folder).filter((name) => !existsSync(join(copy, name)));
    const names = [...others.slice(0, MAX_NAMED), ...(others.length > MAX_NAMED ? ['and more'] : [])];
    const without =
      others.length === 0 ? '' : ` It lacks the files that the policy does not name: ${names.join(', ')}.`;
    return { ...files, lines: [`Its folder ${HOME_LAYOUT.policyCopy} has the policy of ${folder}.${without}`] };
  } catch (error) {
    // A policy that somebody is editing must not prevent the backup of the keys.
    if (!isPqError(error) || !error.code.startsWith('CONFIG_')) throw error;
    return { ...none, doubts: [`The policy of ${folder} is not copied. ${error.message}`] };
  }
}
