/** The file of `--rules` is one more source of settings. It is refused if anything that it states would be lost. */
import { isDeepStrictEqual } from 'node:util';
import { UsageError } from '../common/errors.ts';
import { type Given, RULES_FILE_SETTINGS, type SettingName } from './settings.ts';

export const asText = (value: unknown): unknown => (typeof value === 'number' ? String(value) : value);

/** `settings`: those of the file, not yet parsed. `others`: those of all other sources. `needed`: see `givenSettings`. Throws `CONFIG_FILE`. */
export function givenInRulesFile(
  path: string,
  settings: Readonly<Record<string, unknown>>,
  others: readonly Given[],
  needed: readonly SettingName[],
): Given[] {
  const stated = RULES_FILE_SETTINGS.filter((name) => settings[name] !== undefined);
  if (stated.length === 0)
    refuse(path, 'has no setting rules: write rules: {card: [{when: amount > 100, verdict: reject}]}.');
  const lost = needed.filter((name) => isLost(name, settings[name], others));
  if (lost.length > 0) {
    const advice = 'Use it as the config.yaml of a home or of --policy FOLDER, or give them as options too.';
    refuse(path, `has settings that --rules does not take: ${lost.join(', ')}. ${advice}`);
  }
  const all = new Set<SettingName>(['rules', ...stated]);
  return Array.from(all, (name) => ({ name, values: [asText(settings[name] ?? {})], source: path }));
}

/** True for a flag or a variable. Other sources are files, or the text of a program. */
export const isFlag = (source: string): boolean => /^(?:--[a-z-]+|PQ_[A-Z_]+)$/.test(source);

/** A file of rules may come from another member, so it never loads code or models. An option may stand for such a setting. */
function isLost(name: SettingName, value: unknown, others: readonly Given[]): boolean {
  const stated = [value ?? []].flat().map(asText);
  const count = stated.filter((each) => each !== 'none').length;
  if (count === 0 || RULES_FILE_SETTINGS.includes(name)) return false;
  const same = others.filter((each) => each.name === name);
  if (same.some(({ values }) => isDeepStrictEqual(values, stated))) return false;
  const ofFlags = same.flatMap(({ source, values }) => (isFlag(source) ? values : []));
  return ofFlags.length < (name === 'models' || name === 'plugins' ? count : 1);
}

function refuse(path: string, problem: string): never {
  throw new UsageError('CONFIG_FILE', `${path} ${problem}`, { path });
}
