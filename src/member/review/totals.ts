/**
 * Tells a reviewer the windows by which a rule judges a case now. The reasons of the vote lack the cases that were approved since.
 * A window counts other clients' records too, so these sentences are added to single answers, and are never stored or logged.
 *
 * The cause of a rule or veto ends with the present values of its windows, unless the client's scope hides them. A total that has fallen
 * since the vote keeps its earlier value.
 *
 * A veto may have fired only because of records that were undecided at the vote. The total that it shows leaves those records out, so it
 * can be below the limit.
 */
import { OTHERWISE, type Rulebook } from '../../records/rules/rulebook.ts';
import { decimalSum } from '../../records/windows/decimal-sum.ts';
import type { Window, WindowSet } from '../../records/windows/window-set.ts';
import {
  assumedOf,
  decidedOf,
  looseOf,
  type PlainValue,
  type WindowValue,
} from '../../records/windows/window-values.ts';
import type { Named } from './causes.ts';

/** Returns the text of a cause with the windows that its rule reads. */
export type WithTotals = (text: string, rule: string | undefined) => string;

export const WITHOUT_TOTALS: WithTotals = (text) => text;

/** `valuesNow` gives the windows of one record. It is called at most once. */
export function totalsIn(set: WindowSet, rulebook: Rulebook, valuesNow: () => readonly WindowValue[]): WithTotals {
  const rules = rulebook.rules.filter(({ kind }) => kind === set.kind);
  let values: readonly WindowValue[] | undefined;
  return (text, name) => {
    const named = rules.filter((rule) => rule.name === name);
    // The rule `otherwise` fires because the other rules do not.
    const read = (named[0]?.when === OTHERWISE ? rules : named).flatMap((rule) => rulebook.fieldsOf(rule));
    const totals = set.windows.flatMap((window, place) => {
      if (!read.some(({ path }) => path === window.name)) return [];
      values ??= valuesNow();
      return { window, value: values[place] ?? 'unknown' };
    });
    if (totals.length === 0) return text;
    const exact = totals.map(({ window, value }) => totalText(window, value));
    const loose = totals.flatMap(({ window, value }) =>
      looseOf(value) === value ? [] : looseText(window, looseOf(value)),
    );
    return [`${text.replace(/[^.!?]$/, '$&.')} Now ${exact.join(', and ')}.`, ...loose].join(' ');
  };
}

/** Only the text changes, so the id for `overrule` stays while a total grows. */
export function toldWith(withTotals: WithTotals, objection: Named): Named {
  const { isRule, type, text, name } = objection;
  return isRule && type !== 'FAILURE' ? { ...objection, text: withTotals(text, name) } : objection;
}

function totalText({ name }: Window, value: WindowValue): string {
  const assumed = assumedOf(value);
  const ofFlight =
    assumed === decidedOf(value) ? '' : ` (${plainText(assumed)} with the records that are being decided)`;
  return `${name} is ${plainText(decidedOf(value))}${ofFlight}`;
}

function looseText(window: Window, value: WindowValue): string {
  const ids = (window.for ?? window.by).join(' and ');
  return `If records that spell ${ids} in another way count too, ${totalText(window, value)}.`;
}

function plainText(value: PlainValue): string {
  if (typeof value === 'number') return String(decimalSum(value));
  return value === null ? 'missing' : 'unknown';
}
