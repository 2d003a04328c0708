/** The sources of one validator's policy, from its start through its reloads. The home keeps a note of them. */
import { basename, isAbsolute, relative, resolve } from 'node:path';
import { PqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { keepPolicyNote, type PolicyNote, policyNoteOf, replaceAdvice } from '../../home/policy-note.ts';
import { isFlag } from '../rules-option.ts';
import { filesNamedIn, IN_HOME } from '../setting-files.ts';
import { addsUp, type Given, parseSettings, type SettingName } from '../settings.ts';

/** The source of a program's options. */
export const OF_PROGRAM = 'startNode';
/** Without these, no record is approved that was stopped before. */
const HARMLESS: readonly SettingName[] = ['shadowModels', 'allowOperator'];
const OF_API: readonly SettingName[] = [
  'api',
  'apiCert',
  'apiKey',
  'apiClientCa',
  'apiTokenFile',
  'apiOrigins',
  'openApi',
  'plainHttp',
];
/** A message names so many parts. */
const MAX_SHOWN = 50;

/** Throws `POLICY_PART_GONE` if the last start has got a part from flags that these settings lack. */
export function requireLastParts(home: string, given: readonly Given[]): void {
  const note = policyNoteOf(home);
  if (note === undefined) return;
  const present = given.flatMap(partsIn);
  // A file of rules and a program may be edited, as config.yaml may.
  const gone = note.parts.filter(
    ({ part, source }) =>
      present.every((each) => each.part !== part) &&
      (isFlag(source) || given.every((each) => placeOf(each.source) !== source)),
  );
  const names = gone.map(({ part, source }) => `${part} (from ${source})`);
  // The id covers the present parts too, because one of them may replace a missing one.
  const change = [names, present.map(({ part }) => part).sort()];
  const advice = replaceAdvice(home, change, parseSettings(given).replacePolicy);
  if (names.length === 0 || advice === undefined) return;
  throw new PqError('POLICY_PART_GONE', partsGoneText(names, advice), { home });
}

function partsGoneText(names: readonly string[], advice: string): string {
  const more = names.length > MAX_SHOWN ? `, and ${names.length - MAX_SHOWN} more` : '';
  return `The last start had parts of the policy that this one lacks: ${names.slice(0, MAX_SHOWN).join(', ')}${more}. Give their flags or variables again, or write the parts into config.yaml. To remove them on purpose, ${advice}.`;
}

/** Call it when the validator has taken the policy of these settings. */
export function notePolicy(home: string, given: readonly Given[], id: string): void {
  const { policy: folder } = parseSettings(given);
  const named = given.find(({ name }) => name === 'policy');
  const configured = named?.source === homePaths(home).policyNote ? named.insteadOf : folder;
  const files = [home, folder ?? home].map((each) => homePaths(each).config);
  const noted = (path: string): string => {
    const inside = relative(home, path);
    return inside.startsWith('..') || isAbsolute(inside) ? resolve(path) : IN_HOME + inside;
  };
  keepPolicyNote(home, {
    id: id.slice(0, 16),
    serial: (policyNoteOf(home)?.serial ?? 0) + 1,
    folder: folder && noted(folder),
    configured: configured === undefined ? folder && policyNoteOf(home)?.configured : noted(configured),
    parts: given.filter(({ source }) => !files.includes(source)).flatMap(partsIn),
    api: apiOfFlags(given),
  });
}

/** The settings as lines of a config.yaml, with whole paths. Undefined without an API. */
function apiOfFlags(given: readonly Given[]): PolicyNote['api'] {
  const flags = given.filter(({ name, source }) => OF_API.includes(name) && isFlag(source));
  if (flags.length === 0 || given.every(({ name }) => name !== 'api')) return undefined;
  const address = flags.find(({ name }) => name === 'api')?.values.at(-1);
  const settings = { ...parseSettings(flags), ...(address !== undefined && { api: address }) };
  for (const { keys, path } of filesNamedIn(settings)) Reflect.set(settings, keys[0]!, resolve(path));
  return settings;
}

/** A refused reload changes the id if it takes new entries of lists. */
export function noteId(home: string, id: string): void {
  const note = policyNoteOf(home);
  if (note !== undefined && !id.startsWith(note.id)) keepPolicyNote(home, { ...note, id: id.slice(0, 16) });
}

const placeOf = (source: string): string => (isFlag(source) || source === OF_PROGRAM ? source : resolve(source));

/** A file goes by its name, so it may move into a folder. */
function partsIn(given: Given): PolicyNote['parts'] {
  const { name, source } = given;
  if (!addsUp(name) || HARMLESS.includes(name)) return [];
  const settings = parseSettings([given]);
  const value = settings[name];
  const ofRules = Object.entries(settings.rules ?? {}).flatMap(([kind, rules]) =>
    rules.map(
      (rule) =>
        `the rule for ${kind} "${'otherwise' in rule ? `otherwise: ${rule.otherwise}` : `${rule.when}: ${rule.verdict}`}"`,
    ),
  );
  const keys = Array.isArray(value) ? value.map((path) => basename(path)) : Object.keys(value!);
  const others = typeof value === 'object' ? keys.map((key) => `${name}: ${key}`) : [name];
  return (name === 'rules' ? ofRules : others).map((part) => ({ part, source: placeOf(source) }));
}
