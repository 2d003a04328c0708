/** Tells whether a condition can be computed on a masked record. */

import type { Mask } from '../mask.ts';
import type { RecordSchema } from '../schema.ts';
import type { Window } from '../windows/window-set.ts';
import type { EntryList } from './entry-list.ts';
import { lookAlikeOf, secondSpellingOf } from './look-alikes.ts';
import type { Rewriter } from './rewrite.ts';
import type { RuleVerdict } from './rulebook.ts';
import { callOf, type Expr } from './syntax.ts';

/** The ways in which a condition uses fields. */
export interface Reads {
  /** The fields that stand in `has`. */
  readonly tested: readonly string[];
  /** Each `FIELD in LIST`. A match can only push the condition towards `favours`, unless that is undefined. */
  readonly listed: readonly { readonly path: string; readonly list: string; readonly favours: boolean | undefined }[];
  /** The fields that are used in any other way. */
  readonly computed: readonly string[];
}

/** `root`: the condition that `rewriter` has rewritten. */
export function readsOf(root: Expr, { uses, fieldLookups, computed }: Rewriter): Reads {
  const favoured = new Map([[root, true]]);
  // The loop also visits the entries that are added while it runs.
  for (const [expr, result] of favoured) {
    const { function: name = '', args = [] } = callOf(expr) ?? {};
    if (name === '!_') favoured.set(args[0]!, !result);
    if (['_&&_', '_||_', '_?_:_'].includes(name))
      for (const part of args.slice(name === '_?_:_' ? 1 : 0)) favoured.set(part, result);
  }
  return {
    tested: uses.flatMap(({ path, isTest }) => (isTest ? path : [])),
    listed: fieldLookups.map(({ expr, path, list }) => ({ path, list, favours: favoured.get(expr) })),
    computed: [...computed],
  };
}

/** Says why a rule needs the plain record, in words that continue its name. Undefined if the masked record is enough. */
export async function plainNeedOf(
  { tested, listed, computed }: Reads,
  verdict: RuleVerdict,
  { mask, plain }: RecordSchema,
  windows: readonly Window[],
  lists: ReadonlyMap<string, EntryList>,
): Promise<string | undefined> {
  const isClosed = (path: string): boolean => !mask!.isOpen(path) && !windows.some(({ name }) => name === path);
  const isShared = (path: string): boolean => mask!.modes.get(path) === 'shared';
  const unshared = [...tested, ...listed.map(({ path }) => path)].filter((path) => !isShared(path));
  const hidden = [...computed, ...unshared].find(isClosed);
  if (hidden !== undefined && !plain!.fields.has(hidden.split('.')[0]!))
    return `reads ${hidden}, which the schema of ${mask!.kind} does not have. If it is a window or a computed field, give the file of windows too`;
  if (hidden !== undefined) {
    const remedy = isShared(hidden)
      ? `Use it only as has(${hidden}) or ${hidden} in LIST`
      : 'Read open fields and windows';
    return `reads ${hidden}, which the mask of ${mask!.kind} hides from the voters. ${remedy}, or write verdict: veto`;
  }
  for (const { path, list } of looseAllowLists(listed, verdict, mask!)) {
    const entries = lists.get(list)!;
    // A veto can use the plain record, so it does at any doubt. Another rule is then only warned of.
    const way =
      (await secondSpellingOf(plain!, path, entries)) ??
      (verdict === 'veto' ? await lookAlikeOf(plain!, path, entries) : undefined);
    if (way !== undefined)
      return `lets ${path} in ${list} help to approve, but the schema also allows an entry with ${way}, and both get one pseudonym. ${exactAdvice(path)} Or make ${path} an integer with "minimum": 0, or give it a pattern or an enum that allows one spelling`;
  }
  return undefined;
}

/** The look-ups of loose pseudonyms whose match may help to approve. */
export function looseAllowLists(listed: Reads['listed'], verdict: RuleVerdict, mask: Mask): Reads['listed'] {
  return listed.filter(({ path, favours }) => mask.isLoose(path) && favours !== (verdict !== 'approve'));
}

export function exactAdvice(path: string): string {
  return `Give the mask exact: [${path}], in a new kind if this one has records.`;
}
