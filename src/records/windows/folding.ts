/**
 * A client could get a new limit for each spelling of an id. So a window that rules only cap is **folded**: its groups ignore capitals and
 * blanks. Any other window keeps the spellings apart, because a look-alike must not inherit the trust that an id has earned.
 */
import type { Push } from '../rules/pushes.ts';
import type { Measure, Window } from './window-set.ts';

/** The direction in which a value moves if two groups are taken for one. The other measures grow. */
const WHEN_JOINED: Partial<Record<Measure, number>> = { since: -1, min: -1, mean: 0 };

/** These have a value for an empty group too. */
export const TOTALS: readonly Measure[] = ['count', 'sum', 'distinct'];

/** A window is a part of the policy's id, so it cannot hold what follows from the rules. */
const folded = new WeakSet<Window>();

/** For each place at which rules read a window: positive if further records can only stop the judged one, and negative if they can only help it. */
export function effectsOf({ name, measure }: Window, stops: readonly Push[]): number[] {
  const own = stops.filter(({ path, isTest }) => path === name && !(isTest && TOTALS.includes(measure)));
  // A missing value can only become a present one.
  return own.map(({ sign, isTest }) => sign * (isTest ? 1 : (WHEN_JOINED[measure] ?? 1)));
}

/** True if rules read the window, and joined groups can only make them stop more records. */
export function isOnlyCapped(window: Window, stops: readonly Push[]): boolean {
  const effects = effectsOf(window, stops);
  return effects.length > 0 && effects.every((effect) => effect > 0);
}

export function setFolded(window: Window, isFolded: boolean): void {
  if (isFolded) folded.add(window);
  else folded.delete(window);
}

export function isFolded(window: Window): boolean {
  return folded.has(window);
}

/** `assembly/window-sources.ts` does the same for ASCII. */
export function foldedId(id: string): string {
  return id.toLowerCase().toUpperCase().replace(/\s/g, '');
}
