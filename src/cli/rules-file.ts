/** The option `--rules` of commands that have no home. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { RuleSettings } from '../library/rules.ts';
import { parseSettings, type Settings } from '../library/validator/settings.ts';
import { fromYaml, withRulesFiles } from './own/settings.ts';

export const RULES_OPTION = [
  '--rules <file|yaml>',
  'config.yaml, or another YAML file with the settings rules, lists and schemas, or the rules themselves (docs/rules.md)',
] as const;

/** The paths of its lists and schemas become absolute. Other settings are ignored. Throws `CONFIG_…` and the system's errors. */
export function readRulesFile(given: string): RuleSettings & Pick<Settings, 'schemas'> {
  const value = existsSync(given) ? given : fromYaml(given, '--rules', 'CONFIG_VALUE');
  const {
    rules = {},
    lists = {},
    schemas = {},
  } = parseSettings(withRulesFiles([{ name: 'rules', values: [value], source: '--rules' }]));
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
