/**
 * Finds the settings of a validator: in flags, in variables `PQ_…`, in the folder of the policy, and in `config.yaml` of the home. For a
 * setting of the policy, they all count. For any other setting, the first one counts.
 */

import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parse, YAMLParseError } from 'yaml';
import { UsageError } from '../common/errors.ts';
import { spellingAdvice } from '../common/spelling.ts';
import { homePaths } from '../disk/home-layout.ts';
import { readTextSync } from '../disk/input-file.ts';
import { hasPolicyCopy, policyNoteOf, replaceAdvice } from '../home/policy-note.ts';
import { asText, givenInRulesFile } from './rules-option.ts';
import { IN_HOME, resolveInHome } from './setting-files.ts';
import {
  addsUp,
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
  /** The settings that matter to the command. The file of `--rules` is refused if it has one that would not count. With none, the folder of the policy is not read. Default: all. */
  readonly needed?: readonly SettingName[];
  /** The folder that a reload chooses. */
  readonly folder?: string | undefined;
}

/** Each setting with its sources, the one that counts most last. Throws `CONFIG_FILE`, `CONFIG_UNKNOWN`, `CONFIG_VALUE`. */
export function givenSettings(
  home: string | undefined,
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
  { read = readTextSync, needed = SETTING_NAMES, folder }: Reading = {},
): Given[] {
  const ofHome = home === undefined ? [] : givenInFolder(home, read);
  const ofFlags = SETTING_NAMES.flatMap((name): Given[] => {
    const { shape }: Setting['read'] = SETTINGS[name].read;
    const from = (source: string, texts: readonly unknown[]): Given => {
      const values = texts.map((text) =>
        shape === 'nested' && typeof text === 'string' ? fromYaml(text, source, 'CONFIG_VALUE') : text,
      );
      return { name, values, source };
    };
    const text = environment[variableOf(name)];
    const isOverridden = options[name] !== undefined && !addsUp(name) && name !== 'policy';
    return [
      ...(text === undefined || isOverridden
        ? []
        : [from(variableOf(name), shape === 'list' ? text.split(',') : [text])]),
      ...(options[name] === undefined ? [] : [from(typedFlagOf(name, options), [options[name]].flat())]),
    ];
  });
  const ofPolicy = policyFolderOf(home, [...ofHome, ...ofFlags], folder);
  const ofFolder = ofPolicy && needed.length > 0 ? givenInPolicy(String(ofPolicy.values[0]), read, home) : [];
  const sources = [...ofFolder, ...ofHome, ...ofFlags];
  const all = sources.flatMap((given): Given | Given[] => {
    if (given.name !== 'rules' || !ofFlags.includes(given)) return given;
    return given.values.flatMap((value) => {
      if (typeof value !== 'string') return { ...given, values: [value] };
      if (existsSync(value)) return givenInRulesFile(value, fromFile(value, read), sources, needed);
      const message = `${given.source}: there is no file ${value}. Name a file, or write the rules as YAML.`;
      throw new UsageError('CONFIG_FILE', message, { path: value });
    });
  });
  return SETTING_NAMES.flatMap((name) => {
    const own = name === 'policy' ? [ofPolicy ?? []].flat() : all.filter((each) => each.name === name);
    return addsUp(name) ? own : own.slice(-1);
  });
}

function givenInFolder(folder: string, read: typeof readTextSync): Given[] {
  const source = homePaths(folder).config;
  return Object.entries(existsSync(source) ? fromFile(source, read) : {}).map(([name, value]) => {
    const { shape }: Setting['read'] = SETTINGS[name as SettingName].read;
    return { name: name as SettingName, values: (shape === 'list' ? [value].flat() : [value]).map(asText), source };
  });
}

function givenInPolicy(folder: string, read: typeof readTextSync, home: string | undefined): Given[] {
  const refuse = (problem: string): never => {
    throw new UsageError('CONFIG_FILE', `The folder of the policy, ${folder}, ${problem}.`, { path: folder });
  };
  if (!existsSync(homePaths(folder).config)) {
    const note = home === undefined ? undefined : policyNoteOf(home);
    const advice = note?.folder && replaceAdvice(home!, note.folder);
    refuse(
      `has no config.yaml: correct its name, or put it back${advice ? `. To go on without its models, rules and checks, ${advice}` : ''}`,
    );
  }
  const given = givenInFolder(folder, read);
  const other = policyFolderOf(folder, given)?.values[0];
  if (other !== undefined && resolve(String(other)) !== resolve(folder))
    refuse(`takes its policy from ${other}: name that one`);
  return given.filter(({ name }) => POLICY_SETTINGS.includes(name));
}

/** The home's note counts while the settings name no folder, or the same one as when it was written. Its source is that note then. */
function policyFolderOf(home: string | undefined, given: readonly Given[], chosen?: string): Given | undefined {
  const named = given.filter(({ name }) => name === 'policy');
  const paths = named.flatMap((each) =>
    each.values.map((value) => parseSettings([{ ...each, values: [value] }]).policy!),
  );
  const other = paths.find((path) => resolve(path) !== resolve(paths[0]!));
  if (other !== undefined) {
    const message = `The settings name two folders of a policy, ${paths[0]} and ${other}: name one, in one place.`;
    throw new UsageError('CONFIG_FILE', message, { path: other });
  }
  if (home === undefined) return named.at(-1);
  const note = policyNoteOf(home);
  const pathOf = (noted: string): string =>
    resolve(noted.startsWith(IN_HOME) ? join(home, noted.slice(IN_HOME.length)) : noted);
  const { replacePolicy } = parseSettings(given.filter(({ name }) => name === 'replacePolicy'));
  const isAsNoted =
    paths.length === 0 || (note?.configured !== undefined && pathOf(note.configured) === resolve(paths[0]!));
  const isDropped =
    note?.folder !== undefined &&
    replaceAdvice(home, note.folder, replacePolicy) === undefined &&
    !existsSync(homePaths(pathOf(note.folder)).config);
  const noted = isAsNoted && !isDropped ? note?.folder : undefined;
  const usual = noted === undefined ? paths[0] : pathOf(noted);
  // A misspelt --policy must not stand for the backup's policy.
  const isOwnChoice = isAsNoted || named.every(({ source }) => source === homePaths(home).config);
  const isLost = isOwnChoice && usual !== undefined && !existsSync(homePaths(usual).config);
  const folder = chosen ?? (isLost && hasPolicyCopy(home) ? homePaths(home).policyCopy : noted);
  if (folder === undefined || (paths.length > 0 && pathOf(folder) === resolve(paths[0]!))) return named.at(-1);
  return { name: 'policy', values: [pathOf(folder)], source: homePaths(home).policyNote, insteadOf: paths[0] };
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
