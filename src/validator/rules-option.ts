/** Joins the file of `--rules` with a member's other settings. It is refused if anything that either of them states would be lost. */
import { isDeepStrictEqual } from 'node:util';
import { UsageError } from '../common/errors.ts';
import { entryFor } from '../records/proposals.ts';
import { type Given, parseSettings, RULES_FILE_SETTINGS, type SettingName } from './settings.ts';

interface SettingsFile {
  readonly path: string;
  /** Not yet parsed. */
  readonly settings: Readonly<Record<string, unknown>>;
}

export const asText = (value: unknown): unknown => (typeof value === 'number' ? String(value) : value);

/** Options count before the file. `needed`: see `givenSettings`. Throws `CONFIG_FILE`, `CONFIG_VALUE`. */
export function withRulesFile(
  given: readonly Given[],
  file: SettingsFile,
  home: SettingsFile,
  needed: readonly SettingName[],
): Given[] {
  const { path, settings } = file;
  if (RULES_FILE_SETTINGS.every((name) => settings[name] === undefined))
    refuse(path, 'has no setting rules: write rules: {card: [{when: amount > 100, verdict: reject}]}.');
  const all = new Map(given.map((each) => [each.name, each]));
  all.set('rules', { name: 'rules', values: [settings.rules ?? {}], source: path });
  requireRulesOf(home, all.get('rules')!);
  const lost = needed.filter((name) => isLost(name, file, all.get(name), home));
  if (lost.length > 0) {
    const advice = 'Use it as the config.yaml of a home or of --policy FOLDER, or give them as options too.';
    refuse(path, `has settings that --rules does not take: ${lost.join(', ')}. ${advice}`);
  }
  requireSameValues(file, given, home);
  for (const name of RULES_FILE_SETTINGS) {
    if (name === 'rules' || settings[name] === undefined) continue;
    all.set(name, { name, values: [asText(settings[name]), ...(all.get(name)?.values ?? [])], source: path });
  }
  return [...all.values()];
}

/** The rules of an option replace all those of the home. Throws `CONFIG_FILE` if they lack one. */
export function requireRulesOf(home: SettingsFile, given: Given): void {
  const rulesOf = (each: Given): unknown[] =>
    Object.entries(parseSettings([each]).rules!).flatMap(([kind, rules]) => rules.map((rule) => [kind, rule]));
  const kept = rulesOf(given);
  const own = rulesOf({ name: 'rules', values: [home.settings.rules ?? {}], source: home.path });
  const lost = own.filter((rule) => !kept.some((each) => isDeepStrictEqual(each, rule))).length;
  if (lost > 0)
    refuse(
      given.source,
      `would replace the rules of ${home.path}, and lacks ${lost} of them: keep all rules in one file.`,
    );
}

/** A file of rules may come from another member, so it never loads code or models. An option may stand for such a setting. */
function isLost(name: SettingName, { settings }: SettingsFile, other: Given | undefined, home: SettingsFile): boolean {
  const count = [settings[name] ?? []].flat().filter((each) => each !== 'none').length;
  if (count === 0 || RULES_FILE_SETTINGS.includes(name)) return false;
  if (other?.source === home.path) return !isDeepStrictEqual(settings[name], home.settings[name]);
  return (other?.values.length ?? 0) < (name === 'models' || name === 'plugins' ? count : 1);
}

/** Only an option for the same kind or name replaces the file's value. */
function requireSameValues({ path, settings }: SettingsFile, given: readonly Given[], home: SettingsFile): void {
  const others = given.filter(({ name }) => name !== 'rules' && RULES_FILE_SETTINGS.includes(name));
  const own = parseSettings(others);
  const stated = RULES_FILE_SETTINGS.filter((name) => name !== 'rules' && settings[name] !== undefined);
  const theirs = parseSettings(stated.map((name) => ({ name, values: [asText(settings[name])], source: path })));
  const sourceOf = (name: SettingName): string | undefined => others.find((each) => each.name === name)?.source;
  const differ = (name: SettingName, place: string): never =>
    refuse(path, `and ${sourceOf(name)} differ in ${place}: state it in one place.`);
  for (const name of stated.filter((each) => sourceOf(each) === home.path)) {
    if (name === 'confidenceThreshold' && own[name] !== theirs[name]) differ(name, name);
    for (const [key, value] of Object.entries(own[name]!))
      if (!isDeepStrictEqual(value, Object(theirs[name])[key] ?? value)) differ(name, `${name}.${key}`);
  }
  const { thresholds = {}, confidenceThreshold: least = 0 } = own;
  for (const [kind, pair] of Object.entries(theirs.thresholds ?? {})) {
    const ownPair = entryFor(thresholds, kind);
    if (Object.hasOwn(thresholds, kind) || isDeepStrictEqual(ownPair, pair)) continue;
    if (ownPair !== undefined) differ('thresholds', `thresholds.${kind}`);
    // A member may keep `confidenceThreshold` for its other kinds, if the file's pair is no looser.
    if (least > 0 && (pair.approveBelow + least > 1 || pair.rejectAbove > least))
      differ('confidenceThreshold', `thresholds.${kind}`);
  }
}

function refuse(path: string, problem: string): never {
  throw new UsageError('CONFIG_FILE', `${path} ${problem}`, { path });
}
