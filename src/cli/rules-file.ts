/** The option `--rules` of commands that have no home. */

import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { VOTE_SETTINGS, type VoteSettings } from '../agent/config.ts';
import type { RuleSettings } from '../validator/policy/rules.ts';
import { filesNamedIn } from '../validator/setting-files.ts';
import { POLICY_SETTINGS, parseSettings, picked, RULES_FILE_SETTINGS, type Settings } from '../validator/settings.ts';
import { noteRules } from './devnet/testnet-layout.ts';
import { UsageError } from './exit.ts';
import { fromFile, fromYaml, withRulesFiles } from './operator/settings.ts';
import { shellWord } from './ui/format.ts';

export const RULES_OPTION = [
  '--rules <file|yaml>',
  'config.yaml, or another YAML file with the settings rules, lists, schemas and masks, or the rules themselves (docs/rules.md)',
] as const;

function settingsIn(given: string): Settings {
  const value = existsSync(given) ? given : fromYaml(given, '--rules', 'CONFIG_VALUE');
  return parseSettings(withRulesFiles([{ name: 'rules', values: [value], source: '--rules' }]));
}

/**
 * The paths of its lists and schemas become absolute. Other settings and the secrets of masks are ignored. The flag `schema` serves
 * a mask whose schema the file lacks. Throws `CONFIG_…` and the system's errors.
 */
export function readRulesFile(
  given: string,
  flags: { readonly kind?: string; readonly schema?: string } = {},
): RuleSettings & Pick<Settings, 'schemas' | 'masks'> {
  const { rules = {}, lists = {}, schemas = {}, masks = {} } = settingsIn(given);
  const named = { lists: structuredClone(lists) };
  for (const { keys, path, holder } of filesNamedIn(named)) Reflect.set(holder, keys.at(-1)!, resolve(path));
  const files = Object.entries(schemas).map(([kind, file]) => [kind, resolve(file)]);
  const [chosen, other] = Object.keys(masks).filter((kind) => kind === (flags.kind ?? kind));
  if (flags.schema !== undefined && chosen !== undefined && other === undefined && !Object.hasOwn(schemas, chosen))
    files.push([chosen, resolve(flags.schema)]);
  const masked = Object.entries(masks).map(([kind, { secret, sharedSecret, ...fields }]) => [kind, fields]);
  return {
    rules,
    lists: named.lists,
    ...(files.length > 0 && { schemas: Object.fromEntries(files) }),
    ...(masked.length > 0 && { masks: Object.fromEntries(masked) }),
  };
}

/** The setting `lists` of a file, which need not have rules. Throws `CONFIG_…` and the system's errors. */
export function readLists(file: string): NonNullable<RuleSettings['lists']> {
  const { lists } = fromFile(file);
  return (lists !== undefined && parseSettings([{ name: 'lists', values: [lists], source: file }]).lists) || {};
}

/** As {@link readRulesFile}. The nodes of a test network also vote by the file's thresholds. */
export function readTestnetRules(given: string): RuleSettings & VoteSettings {
  return { ...readRulesFile(given), ...readThresholds(given) };
}

/** The thresholds and `combine` in the file of `--rules`, if it has any. Throws `CONFIG_…`, `THRESHOLDS_INVALID`. */
export function readThresholds(given: string): VoteSettings {
  return picked(settingsIn(given), ...VOTE_SETTINGS);
}

/** A file of rules may come from another member, so it never loads code. `loaded`: the plugins of the command's flags. */
export function unloadedPlugins(given: string | undefined, loaded: readonly string[]): string[] {
  const named = given !== undefined && existsSync(given) ? [fromFile(given).plugins ?? []].flat() : [];
  return named.length > loaded.length
    ? [`--rules does not load the plugins of ${given}: name each with --plugin. Or give --policy FOLDER.`]
    : [];
}

/** Names the settings of a policy that `--rules` does not take from its file, apart from plugins. `ofFlags`: the values that other flags give for settings. */
export function leftOutOfRules(given: string | undefined, ofFlags: { [Name in keyof Settings]?: unknown }): string[] {
  const file = given !== undefined && existsSync(given) ? fromFile(given) : {};
  const has = (value: unknown): boolean => [value ?? []].flat().length > 0;
  const names = POLICY_SETTINGS.filter(
    (name) => has(file[name]) && name !== 'plugins' && !RULES_FILE_SETTINGS.includes(name) && !has(ofFlags[name]),
  );
  if (names.length === 0) return [];
  const folder = basename(given!) === 'config.yaml' ? shellWord(dirname(given!)) : 'FOLDER';
  const others = has(ofFlags.models)
    ? ' It replaces the other options, so that file must then name the models too.'
    : '';
  return [
    `--rules leaves out these settings of ${given}: ${names.join(', ')}. --policy ${folder} takes a folder's whole config.yaml.${others}`,
  ];
}

/** The flags of a test network's node, with the rules, lists and thresholds that the file has now. Throws `CONFIG_FILE` if it is gone. */
export function withTestnetRules<Flags extends object>(flags: Flags, file: string | undefined): Flags {
  if (file === undefined) return flags;
  if (!existsSync(file))
    throw new UsageError('CONFIG_FILE', `${file} is gone: put it back, or start the network with other --rules.`, {
      path: file,
    });
  const read = readTestnetRules(file);
  noteRules(file, read);
  // The network keeps the schemas and masks of its start, with secrets of its own.
  const names = RULES_FILE_SETTINGS.filter((name) => name !== 'schemas' && name !== 'masks');
  const texts = names.map((name) => {
    const value = (read as Settings)[name];
    return [name, value === undefined ? undefined : [JSON.stringify(value)]];
  });
  return { ...flags, ...Object.fromEntries(texts) };
}
