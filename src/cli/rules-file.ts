/** The option `--rules` of commands that have no home. */
import { resolve } from 'node:path';
import type { RuleSettings } from '../library/rules.ts';
import { parseSettings, type Settings } from '../library/settings.ts';
import { UsageError } from './exit.ts';
import { fromFile } from './own/settings.ts';

export const RULES_OPTION = [
  '--rules <file>',
  'config.yaml, or another YAML file with the settings rules, lists and schemas (docs/rules.md)',
] as const;

/** The paths of its lists and schemas become absolute. Other settings are ignored. Throws `CONFIG_…` and the system's errors. */
export function readRulesFile(path: string): RuleSettings & Pick<Settings, 'schemas'> {
  const { rules: givenRules, lists: givenLists = {}, schemas: givenSchemas = {} } = fromFile(path);
  if (givenRules === undefined) {
    const message = `${path} has no setting rules: write rules: {card: [{when: amount > 100, verdict: reject}]}.`;
    throw new UsageError('CONFIG_FILE', message, { path });
  }
  const {
    rules = {},
    lists = {},
    schemas = {},
  } = parseSettings([
    { name: 'rules', values: [givenRules], source: path },
    { name: 'lists', values: [givenLists], source: path },
    { name: 'schemas', values: [givenSchemas], source: path },
  ]);
  const absolute = Object.entries(lists).map(([name, list]) => {
    if (typeof list === 'string') return [name, resolve(list)];
    return [name, 'file' in list ? { ...list, file: resolve(list.file) } : list];
  });
  const files = Object.entries(schemas).map(([kind, file]) => [kind, resolve(file)]);
  return {
    rules,
    lists: Object.fromEntries(absolute),
    ...(files.length > 0 && { schemas: Object.fromEntries(files) }),
  };
}
