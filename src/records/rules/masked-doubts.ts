/** Warns of rules that the pseudonyms of a masked kind make weaker than they seem. */
import { Column } from '../column.ts';
import type { Mask } from '../mask.ts';
import type { RecordSchema } from '../schema.ts';
import { converted, type Data } from '../values.ts';
import type { Window } from '../windows/window-set.ts';
import { type EntryList, type Lookup, RESPELT } from './entry-list.ts';
import { lookAlikeOf, misspeltEntryOf } from './look-alikes.ts';
import { exactAdvice, looseAllowLists, type Reads } from './masked-reads.ts';
import type { Push } from './pushes.ts';
import type { Lists } from './rewrite.ts';
import type { PolicyRule } from './rulebook.ts';
import { effectsOf } from './window-effects.ts';

/** Voters see only a pseudonym, and would take a look-alike for an allowed entry. So the owner checks the plain record. */
export interface LookAlikeGuard {
  readonly path: string;
  problemIn(data: Data): string | undefined;
}

export interface MaskedDoubts {
  readonly warnings: readonly string[];
  readonly guards: readonly LookAlikeGuard[];
}

/** `lookups`: the lists with their pseudonyms. Undefined for a veto that looks up plain values. */
export async function maskedDoubtsOf(
  rule: PolicyRule,
  { listed }: Reads,
  { mask, plain }: RecordSchema,
  { windows, stops }: { readonly windows: readonly Window[]; readonly stops: readonly Push[] },
  lists: ReadonlyMap<string, EntryList>,
  lookups: Lists | undefined,
): Promise<MaskedDoubts> {
  const { name, verdict } = rule;
  const warnings: string[] = [];
  const guards: LookAlikeGuard[] = [];
  const shared = lookups === undefined ? [] : listed.filter(({ path }) => mask!.modes.get(path) === 'shared');
  for (const { path, list, favours } of shared) {
    const { hasPatterns, match } = lists.get(list)!;
    if (hasPatterns && !(verdict === 'veto' && favours))
      warnings.push(
        `The rule ${name} misses the ranges and wildcards of the list ${list}, because ${path} is a pseudonym. Open the field, or stop such records by a veto.`,
      );
    const misspelt = mask!.isLoose(path) ? undefined : await misspeltEntryOf(plain!, path, lists.get(list)!);
    if (misspelt !== undefined && !(verdict === 'veto' && favours))
      warnings.push(
        `The rule ${name} misses entries of the list ${list} such as ${JSON.stringify(misspelt)}, because ${path} is exact, and its schema wants another spelling. Write the entries as records have them.`,
      );
    if (match === 'exact' && mask!.isLoose(path))
      warnings.push(
        `The rule ${name} finds other spellings in the list ${list}, because ${path} has one pseudonym for them. ${exactAdvice(path)}`,
      );
  }
  for (const { path, list } of verdict === 'veto' ? [] : looseAllowLists(shared, verdict, mask!)) {
    const way = await lookAlikeOf(plain!, path, lists.get(list)!);
    if (way === undefined) continue;
    warnings.push(
      `The rule ${name} lets ${path} in ${list} help to approve, but an id with ${way} gets the pseudonym of an entry. Your validator refuses such records of its own clients, and cannot notice those of others. ${exactAdvice(path)}`,
    );
    guards.push(guardOf(path, lists.get(list)!, lookups!.get(list)!.byField!.get(path)!, mask!));
  }
  for (const window of windows.filter((each) => stops.some(({ path }) => path === each.name))) {
    const mayHelp = effectsOf(window, stops).some((effect) => effect <= 0);
    const groups = mayHelp ? [...window.by, ...(window.for ?? [])] : [];
    for (const path of new Set([...groups, ...(window.measure === 'distinct' ? [window.field!] : [])])) {
      const way = mask!.isLoose(path) ? await lookAlikeOf(plain!, path) : undefined;
      if (way !== undefined)
        warnings.push(
          `The rule ${name} reads the window ${window.name}, in which a ${path} with ${way} inherits the history of another, because both get one pseudonym. ${exactAdvice(path)} Or let the schema allow only one spelling.`,
        );
    }
  }
  return { warnings, guards };
}

function guardOf(path: string, list: EntryList, pseudonyms: Lookup, mask: Mask): LookAlikeGuard {
  const column = new Column(path, 'id');
  return {
    path,
    problemIn(data) {
      const id = converted(column.find(data) ?? '', 'id');
      if (typeof id !== 'string' || pseudonyms.has(id) !== true) return undefined;
      // An entry may be a pseudonym itself.
      const isEntry = list.has(id) === true || list.has(mask.pseudonym('shared', path, id)) === true;
      return isEntry ? undefined : `${path} ${RESPELT.problem}`;
    },
  };
}
