/** The files that the settings name. Those inside a home travel with it, and its copy names them as `home:FILE`. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, extname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { parseDocument } from 'yaml';
import { copyFile, filesIn } from '../../disk/folders.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { isPqError } from '../../errors.ts';
import { partOfFile } from '../../node/home/manifest.ts';
import { readTextSync } from '../files.ts';
import { filesNamedIn, IN_HOME } from './setting-files.ts';
import { givenSettings } from './settings.ts';

/** A backup is often kept where more people can read it. */
const SECRETS: readonly unknown[] = ['passwordFile', 'apiTokenFile', 'apiKey', 'signerTls'];
const MODELS: readonly unknown[] = ['models', 'shadowModels', 'review'];

export interface NamedFiles {
  /** Relative to the home. */
  readonly copied: readonly string[];
  /** The paths are spelt as in the settings. */
  readonly leftOut: readonly string[];
}

/** Copies the named files that lie inside a home, and lets the config.yaml of `to` name the copies. Throws `CONFIG_…`. */
export async function carryNamedFiles(home: string, to: string, withSecrets: boolean): Promise<NamedFiles> {
  const given = givenSettings(home, {}, process.env);
  const operators = given.find(({ name }) => name === 'allowOperator')?.values.map(String) ?? [];
  const [copied, leftOut] = [new Set<string>(), new Set<string>()];
  const named = given.flatMap(({ name, values }) => values.flatMap((value) => filesNamedIn({ [name]: value })));
  for (const {
    keys: [setting],
    path,
  } of named) {
    const inside = placeIn(home, path);
    if (inside === undefined || (!withSecrets && SECRETS.includes(setting))) {
      leftOut.add(path);
      continue;
    }
    const file = join(home, inside);
    const files = statSync(file).isDirectory() ? filesIn(file).map((name) => join(file, name)) : [file];
    if (MODELS.includes(setting)) files.push(...(await companionsOf(file, operators)));
    for (const each of files.map((one) => withSlashes(relative(home, one)))) {
      // The manifest alone decides about its files.
      if (partOfFile(each) !== undefined || !existsSync(join(home, each))) continue;
      copyFile(join(home, each), join(to, each));
      copied.add(each);
    }
  }
  nameCopies(home, to);
  return { copied: [...copied], leftOut: [...leftOut] };
}

function nameCopies(home: string, to: string): void {
  const { config } = homePaths(to);
  if (!existsSync(config)) return;
  const document = parseDocument(readTextSync(config));
  const inside = filesNamedIn(document.toJS() ?? {}).filter(
    ({ keys, path }) => placeIn(home, path) && document.hasIn(keys),
  );
  for (const { keys, path } of inside) document.setIn(keys, IN_HOME + placeIn(home, path));
  if (inside.length > 0) replaceFile(config, String(document));
}

const withSlashes = (path: string): string => path.replaceAll(sep, '/');

/** The place of a file in a home; undefined if it is outside. The validator may run in another folder than this command. */
function placeIn(home: string, path: string): string | undefined {
  const inside = ['.', home, dirname(resolve(home))]
    .map((folder) => resolve(folder, path))
    .filter((file) => existsSync(file));
  const place = inside.length === 0 ? '' : withSlashes(relative(home, inside[0]!));
  return place === '' || /^\.\.(?:\/|$)/.test(place) || isAbsolute(place) ? undefined : place;
}

/** A model's card, external data and tokenizer. */
async function companionsOf(file: string, allowOperators: readonly string[]): Promise<string[]> {
  const cards = [`${file}.json`, join(dirname(file), `${basename(file, extname(file))}.json`)];
  if (extname(file) === '.json') return cards;
  const { loadOnnx } = await import('../../agent/onnx/load.ts');
  try {
    const { besides, cardSource } = await loadOnnx(file, { allowOperators });
    return [
      ...(cardSource?.endsWith('.json') ? [cardSource] : []),
      ...besides.map((name) => join(dirname(file), name)),
    ];
  } catch (error) {
    // The file has trees in a format of their own, or a start will refuse it.
    if (isPqError(error)) return cards;
    throw error;
  }
}
