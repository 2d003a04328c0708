/** Finds the settings of a validator: in flags, in variables `PQ_…`, and in `config.yaml` of the home. The first of these that has one counts. */

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { parse, YAMLParseError } from 'yaml';
import { UsageError } from '../common/errors.ts';
import { spellingAdvice } from '../common/spelling.ts';
import { homePaths } from '../disk/home-layout.ts';
import { readTextSync } from '../disk/input-file.ts';
import { asText, requireRulesOf, withRulesFile } from './rules-option.ts';
import { resolveInHome } from './setting-files.ts';
import {
  type Given,
  LISTED_SETTINGS,
  POLICY_SETTINGS,
  parseSettings,
  SETTING_NAMES,
  SETTINGS,
  type Setting,
  type SettingName,
  type Settings,
} from './settings.ts';

export const dashed = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

export const flagOf = (name: SettingName): string => `--${dashed(name)}`;

export const variableOf = (name: SettingName): string => `PQ_${dashed(name).replaceAll('-', '_').toUpperCase()}`;

interface Reading {
  /** Reads a file of settings. */
  readonly read?: typeof readTextSync;
  /** The settings that matter to the command. The file of `--rules` is refused if it has one that would not count. Default: all. */
  readonly needed?: readonly SettingName[];
}

/** The settings, each from the first source that has it. Throws `CONFIG_FILE`, `CONFIG_UNKNOWN`, `CONFIG_VALUE`. */
export function givenSettings(
  home: string | undefined,
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
  { read = readTextSync, needed = SETTING_NAMES }: Reading = {},
): Given[] {
  const path = home === undefined ? '' : homePaths(home).config;
  const file = existsSync(path) ? fromFile(path, read) : {};
  const given = SETTING_NAMES.flatMap((name): Given[] => {
    const { shape }: Setting['read'] = SETTINGS[name].read;
    const from = (source: string, texts: readonly unknown[]): Given[] => {
      const values = texts.map((text) =>
        shape === 'nested' && typeof text === 'string' ? fromYaml(text, source, 'CONFIG_VALUE') : text,
      );
      return [{ name, values, source }];
    };
    if (options[name] !== undefined) return from(typedFlagOf(name, options), [options[name]].flat());
    const text = environment[variableOf(name)];
    if (text !== undefined) return from(variableOf(name), shape === 'list' ? text.split(',') : [text]);
    if (!Object.hasOwn(file, name)) return [];
    const values = shape === 'list' ? [file[name]].flat() : [file[name]];
    return [{ name, values: values.map(asText), source: path }];
  });
  const rules = given.find(({ name, source }) => name === 'rules' && source !== path);
  if (rules === undefined) return given;
  const [named, other] = rules.values;
  const config = { path, settings: file };
  if (typeof named !== 'string' || other !== undefined) {
    requireRulesOf(config, rules);
    return given;
  }
  if (!existsSync(named)) {
    const message = `${rules.source}: there is no file ${named}. Name a file, or write the rules as YAML.`;
    throw new UsageError('CONFIG_FILE', message, { path: named });
  }
  return withRulesFile(given, { path: named, settings: fromFile(named, read) }, config, needed);
}

/** The settings of a policy in a folder's config.yaml. Throws `HOME_MISSING` and `CONFIG_…`. */
export function readPolicyFolder(folder: string): Settings {
  if (!existsSync(homePaths(folder).config))
    throw new UsageError('HOME_MISSING', `${folder} is no folder with a config.yaml: name one.`, { home: folder });
  return parseSettings(givenSettings(folder, {}, {}).filter(({ name }) => POLICY_SETTINGS.includes(name)));
}

/** The spelling of a setting's flag that the command line has. */
function typedFlagOf(name: SettingName, options: Readonly<Record<string, unknown>>): string {
  const { alias }: Setting = SETTINGS[name];
  return Object.keys(options).some((each) => dashed(each) === alias) ? `--${alias}` : flagOf(name);
}

/** The settings of a YAML file, not yet parsed. */
export function fromFile(path: string, read = readTextSync): Readonly<Record<string, unknown>> {
  const content = fromYaml(read(path), path, 'CONFIG_FILE') ?? {};
  if (typeof content !== 'object' || Array.isArray(content)) {
    throw new UsageError('CONFIG_FILE', `${path} must have lines such as "api: 8080".`, { path });
  }
  resolveInHome(content, dirname(path));
  const name = Object.keys(content).find((key) => !Object.hasOwn(SETTINGS, key));
  if (name === undefined) return content as Record<string, unknown>;
  throw new UsageError(
    'CONFIG_UNKNOWN',
    `${path} has an unknown setting "${name}": ${spellingAdvice(name, LISTED_SETTINGS)}.`,
    { name, path },
  );
}

export function fromYaml(text: string, path: string, code: string): unknown {
  try {
    return parse(text);
  } catch (error) {
    // The latter for an alias that stands for nothing, such as `*.onnx`.
    if (!(error instanceof YAMLParseError || error instanceof ReferenceError)) throw error;
    const what = error.message.split('\n')[0]!.replace(/:$/, '.');
    const isRepeated = error instanceof YAMLParseError && error.code === 'DUPLICATE_KEY';
    const mend = isRepeated
      ? ` The name ${/^[^:\n]{0,64}/.exec(text.slice(error.pos[0]))![0]} is there twice: join the two.`
      : '';
    throw new UsageError(code, `${path} is not YAML: ${what}${mend}`, { path }, error);
  }
}
