/** The files that the settings name. Those inside a home travel with it, and its copy names them as `home:FILE`. */
import { existsSync, statSync, utimesSync } from 'node:fs';
import { dirname, extname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { parseDocument } from 'yaml';
import {
  cardPathsOf,
  likelyCardPathsOf,
  likelyCompanionsOf,
  modelFileOf,
  samplePathOf,
} from '../../agent/card-paths.ts';
import { isPqError } from '../../common/errors.ts';
import { checksumOf, copyFile, filesIn } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths, PLUGIN_DATA } from '../../disk/home-layout.ts';
import { readTextSync } from '../../disk/input-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { partOfFile } from '../../home/manifest.ts';
import { hasPolicyCopy } from '../../home/policy-note.ts';
import { givenSettings } from '../../validator/given-settings.ts';
import { filesNamedIn, IN_HOME } from '../../validator/setting-files.ts';
import type { Given } from '../../validator/settings.ts';

/** A backup is often kept where more people can read it. */
const SECRETS: readonly unknown[] = ['passwordFile', 'apiTokenFile', 'apiKey', 'signerTls'];
const MODELS: readonly unknown[] = ['models', 'shadowModels', 'review'];
/** Matches code that names a file beside its own. */
const USES_FILES = /['"]\.\.?\/|import\.meta\./;

export interface NamedFiles {
  /** Relative to the home. */
  readonly copied: readonly string[];
  /** The places where the copied models have or may get a card or a sample, relative to the home. */
  readonly cards: readonly string[];
  /** The paths are spelt as in the settings. */
  readonly leftOut: readonly string[];
  /** Warnings about relative paths whose folder is not certain, and about the plugins' data. */
  readonly doubts: readonly string[];
}

/** Copies the named files that lie inside a home, and lets the config.yaml of `to` name the copies. Throws `CONFIG_…`. */
export async function carryNamedFiles(
  home: string,
  to: string,
  withSecrets: boolean,
  flags: Readonly<Record<string, unknown>> = {},
): Promise<NamedFiles> {
  const given = givenSettings(resolve(home), flags, process.env, { needed: [] });
  // A backup and its restored home have a copy of the policy's folder.
  const own = hasPolicyCopy(to) || hasPolicyCopy(home) ? given.filter(({ name }) => name !== 'policy') : given;
  const files = await carry(home, to, own, { withSecrets, isOfManifest: (file) => partOfFile(file) !== undefined });
  const pluginData = join(home, PLUGIN_DATA);
  if (filesIn(pluginData).length === 0) return files;
  const doubt = `The plugins' data is not copied: copy ${pluginData} yourself, while the validator is stopped.`;
  return { ...files, doubts: [...files.doubts, doubt] };
}

interface Carrying {
  readonly withSecrets: boolean;
  /** True for a file that is copied or left out elsewhere. */
  readonly isOfManifest: (file: string) => boolean;
}

/** Copies the files that `given` names inside the folder `home`, which has a config.yaml. */
export async function carry(
  home: string,
  to: string,
  given: readonly Given[],
  { withSecrets, isOfManifest }: Carrying,
): Promise<NamedFiles> {
  const operators = given.flatMap(({ name, values }) => (name === 'allowOperator' ? values.map(String) : []));
  const [copied, leftOut, doubts] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const cards: string[] = [];
  const named = given.flatMap(({ name, values }) => values.flatMap((value) => filesNamedIn({ [name]: value })));
  for (const {
    keys: [setting],
    path,
  } of named) {
    const inside = placeIn(home, path);
    if (inside === HOME_LAYOUT.apiKey) continue;
    const staysBehind = !withSecrets && SECRETS.includes(setting);
    const doubt = staysBehind || inside !== undefined ? undefined : doubtAbout(home, path);
    if (doubt !== undefined) doubts.add(doubt);
    if (inside === undefined || staysBehind) {
      leftOut.add(path);
      continue;
    }
    const file = MODELS.includes(setting) ? modelFileOf(join(home, inside)) : join(home, inside);
    const files = statSync(file).isDirectory() ? filesIn(file).map((name) => join(file, name)) : [file];
    if (setting === 'plugins' && files[0] === file && USES_FILES.test(readTextSync(file)))
      doubts.add(
        `The plugin ${inside} is copied without the files that it uses: name its folder in the setting plugins.`,
      );
    if (MODELS.includes(setting)) {
      files.push(samplePathOf(file), ...(await companionsOf(file, operators)));
      cards.push(...[...likelyCardPathsOf(file), samplePathOf(file)].map((card) => withSlashes(relative(home, card))));
    }
    for (const each of files.map((one) => withSlashes(relative(home, one)))) {
      if (isOfManifest(each) || each.startsWith('../') || !existsSync(join(home, each))) continue;
      // A plugin's folder may link to the folders of packages.
      if (statSync(join(home, each)).isDirectory()) {
        leftOut.add(join(home, each));
        continue;
      }
      copyFile(join(home, each), join(to, each));
      copied.add(each);
    }
  }
  nameCopies(home, to);
  return { copied: [...copied], cards, leftOut: [...leftOut], doubts: [...doubts] };
}

function nameCopies(home: string, to: string): void {
  const { config } = homePaths(to);
  if (!existsSync(config)) return;
  const document = parseDocument(readTextSync(config));
  const inside = filesNamedIn(document.toJS() ?? {}).filter(
    ({ keys, path }) => placeIn(home, path) && document.hasIn(keys),
  );
  for (const { keys, path } of inside) document.setIn(keys, IN_HOME + placeIn(home, path));
  if (inside.length === 0) return;
  const { atime, mtime } = statSync(config);
  replaceFile(config, String(document));
  // The file keeps its time, because a hand-over that release 0.2.0 has begun reads a newer time as an edit.
  utimesSync(config, atime, mtime);
}

const withSlashes = (path: string): string => path.replaceAll(sep, '/');

/** The place of a file in a home; undefined if it is outside, or if the path fits different files. */
export function placeIn(home: string, path: string): string | undefined {
  const [file, ...others] = filesAt(home, path);
  const differs = (other: string): boolean => checksumOf(other) === '' || checksumOf(other) !== checksumOf(file!);
  const place = file === undefined || others.some(differs) ? '' : withSlashes(relative(home, file));
  return place === '' || /^\.\.(?:\/|$)/.test(place) || isAbsolute(place) ? undefined : place;
}

/** The files that a path may mean. The validator may run in another folder than this command. */
function filesAt(home: string, path: string): string[] {
  const all = ['.', home, dirname(resolve(home))].map((folder) => resolve(folder, path));
  return [...new Set(all)].filter((file) => existsSync(file));
}

/** A warning if a path that was not copied fits different files. */
function doubtAbout(home: string, path: string): string | undefined {
  const files = filesAt(home, path);
  if (files.length <= 1) return undefined;
  return `The settings name ${path}, which may be ${files.join(' or ')}, so none was copied. Write its whole path, or ${IN_HOME}FILE for a file in the home.`;
}

/** A model's card, external data and tokenizer. */
async function companionsOf(file: string, allowOperators: readonly string[]): Promise<string[]> {
  if (extname(file) === '.json') return cardPathsOf(file);
  const { loadOnnx } = await import('../../agent/onnx/load.ts');
  try {
    const { besides, cardSource } = await loadOnnx(file, { allowOperators, isForFields: true });
    return [
      ...(cardSource?.endsWith('.json') ? [cardSource] : []),
      ...besides.map((name) => join(dirname(file), name)),
    ];
  } catch (error) {
    // The file has trees in a format of their own, or a start will refuse it.
    if (isPqError(error)) return likelyCompanionsOf(file);
    throw error;
  }
}
