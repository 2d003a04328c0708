/** Finds the limits that cannot hold as they are written. Each message has the corrected rule or window. */

import { declaredAt } from './declared-fields.ts';
import type { PolicyReaders } from './kind-readers.ts';
import { areAlternatives, type Push } from './rules/pushes.ts';
import { type PolicyRule, RULE_VERDICTS, type Rulebook } from './rules/rulebook.ts';
import type { RecordSchema } from './schema.ts';
import { shortOfCalendar } from './windows/calendar.ts';
import { computedNamed } from './windows/computed-fields.ts';
import { effectsOf, TOTALS } from './windows/folding.ts';
import { durationText, summandsOf, type Window, type WindowSet } from './windows/window-set.ts';

/** The names in an expression. Texts and `has(…)` are matched as a whole, so that no name is found inside them. */
const NAMES = /data\[["'](\w+)["']\]|"[^"]*"|'[^']*'|\bhas\([^)]*\)|(?:data\.)?([\w.]+)/g;

export function openLimitsOf({
  windows,
  rulebook,
  schemas,
}: Pick<PolicyReaders, 'windows' | 'rulebook' | 'schemas'>): string[] {
  return windows.flatMap((set) => {
    const rules = rulebook.rules.filter(({ kind }) => kind === set.kind);
    const pushes = rules.flatMap((rule) => rulebook.stopsOf(rule));
    const capped = set.windows.filter(({ name }) => pushes.some(({ path, sign }) => path === name && sign > 0));
    const sums = capped.filter((window) => window.measure === 'sum' && !window.for);
    const mayStop = set.windows.some((window) => effectsOf(window, pushes).some((effect) => effect >= 0));
    return [
      ...rules.flatMap((rule) => [
        ...sums.flatMap((sum) => sumProblemOf(rule, sum, set, rulebook) ?? []),
        ...Array.from(new Set(rulebook.ownMaximaOf(rule)), (window) => ownMaximumText(rule, window, set)),
      ]),
      ...capped.flatMap((window) => twoUsesProblemOf(window, set, rulebook, schemas.get(set.kind)) ?? []),
      ...capped.flatMap((window) => shortOfCalendar(window, set) ?? []),
      ...(set.time !== undefined && set.late === undefined && mayStop ? [withoutLateText(set)] : []),
    ];
  });
}

/** A sum of approved records lacks the judged one, and a sum of all attempts has it. */
function sumProblemOf(rule: PolicyRule, sum: Window, set: WindowSet, rulebook: Rulebook): string | undefined {
  const summands = summandsOf(sum, set);
  const isSummand = ({ path }: Pick<Push, 'path'>): boolean => summands.includes(path);
  const capsIn = (each: PolicyRule): Push[] =>
    rulebook.stopsOf(each).filter(({ path, sign, comparison }) => path === sum.name && sign > 0 && comparison);
  const caps = capsIn(rule);
  // A rule that reads the fields of `where` in another way may be meant for the records that the window leaves out.
  const readsWhere = sum.where?.fields.some((own) => rulebook.fieldsOf(rule).some(({ path }) => path === own.path));
  if (caps.length === 0 || summands.length === 0 || (readsWhere && !repeatsWhere(rule, sum))) return undefined;
  if (sum.only === undefined) {
    const beside = rulebook.stopsOf(rule).filter((each) => caps.some((cap) => cap.comparison === each.comparison));
    const isAdded = beside.some(isSummand) && beside.filter(isSummand).every(({ sign }) => sign > 0);
    return isAdded ? doubledText(rule, sum) : undefined;
  }
  // A test for zero, or a limit of its own for one record, adds nothing to the sum.
  const dependsOnSummand = (cap: Push, each: PolicyRule): boolean => {
    const reads = rulebook.stopsOf(each).filter(isSummand);
    if (reads.length === 0) return rulebook.fieldsOf(each).some(isSummand);
    return reads.some((read) => read.comparison !== undefined && !areAlternatives(cap, read));
  };
  // Beside a whole limit that is at least as strict, a rule on the sum alone is an early warning.
  const isWholeLimit = (other: PolicyRule): boolean =>
    other.kind === rule.kind &&
    leniencyOf(other) <= leniencyOf(rule) &&
    capsIn(other).some((cap) => dependsOnSummand(cap, other));
  return sum.only === 'approved' && !rulebook.rules.some(isWholeLimit) ? lackingText(rule, sum, set) : undefined;
}

/** A limit must join the spellings of an id, and trust must keep them apart. One window cannot do both: see `folding.ts`. */
function twoUsesProblemOf(
  window: Window,
  set: WindowSet,
  rulebook: Rulebook,
  schema?: RecordSchema,
): string | undefined {
  const fields = (schema?.plain ?? schema)?.fields;
  const isText = (path: string): boolean => !fields || declaredAt(fields, path)?.types.includes('string') !== false;
  if (!TOTALS.includes(window.measure) || window.for || !window.by.some(isText)) return undefined;
  const rules = rulebook.rules.filter(({ kind }) => kind === set.kind);
  const effectOf = (push: Push): number | undefined => effectsOf(window, [push])[0];
  const helpsIn = (rule: PolicyRule): Push[] => rulebook.stopsOf(rule).filter((push) => effectOf(push)! <= 0);
  // A band or a ratio, such as `count > 5 && amount > total / count`, is no limit.
  const isCap = (push: Push, rule: PolicyRule): boolean =>
    push.comparison !== undefined && effectOf(push)! > 0 && helpsIn(rule).every((each) => areAlternatives(push, each));
  const limit = rules.find((rule) => rulebook.stopsOf(rule).some((push) => isCap(push, rule)));
  const other = rules.find((rule) => helpsIn(rule).length > 0);
  if (limit === undefined || other === undefined) return undefined;
  const { name, by } = window;
  return `The rule ${limit.name} limits ${name}, but in ${other.name} a higher ${name} can help a record. So other capitals in ${by.join(' or ')} would get a new limit. Where it can help, read a second window instead: ${windowText({ ...window, name: `${name}Exact` })}`;
}

/** A record that misses an approving rule is left to others, as after `review`. */
function leniencyOf({ verdict }: PolicyRule): number {
  return RULE_VERDICTS.indexOf(verdict === 'approve' ? 'review' : verdict);
}

function repeatsWhere({ when }: PolicyRule, { where }: Window): boolean {
  const bare = (text: string): string => text.replace(/\s/g, '').replaceAll('"', "'");
  return where === undefined || bare(when).includes(bare(where.text));
}

function lackingText(rule: PolicyRule, sum: Window, set: WindowSet): string {
  const own = repeatsWhere(rule, sum) ? fieldText(sum) : `(${sum.where!.text} ? ${fieldText(sum)} : 0)`;
  const correction = correctionOf(rule, sum, set, `${sum.name} + ${own}`);
  return `The rule ${rule.name} passes a first record of any size, because ${sum.name} lacks the record itself. Write ${correction}`;
}

function doubledText(rule: PolicyRule, sum: Window): string {
  return `The rule ${rule.name} counts ${sum.field} twice, because ${sum.name} has the record itself, and all rejected ones. Write the window as ${approvedText(sum)}`;
}

function ownMaximumText(rule: PolicyRule, window: Window, set: WindowSet): string {
  const { name, field } = window;
  const correction = correctionOf(rule, window, set, `has(${name}) ? ${name} : ${fieldText(window)}`);
  return `The rule ${rule.name} never finds ${field} too large, because ${name} has the record itself. Write the window as ${approvedText(window)}. It is then missing for a first record, so also write ${correction}`;
}

function withoutLateText({ kind }: WindowSet): string {
  return `A rule limits a window of ${kind}, but its windows take a record of any age. Each older date would get a new limit. Add "late": "10min" to their file, or "late": "any" while you replay old tables.`;
}

/** The rule with a term in place of the window. If it reads the window through a computed field, that field gets the term. */
function correctionOf({ when }: PolicyRule, { name }: Window, set: WindowSet, term: string): string {
  const isWindow = (...names: unknown[]): boolean => names.includes(name);
  const corrected = (text: string): string =>
    text.replace(NAMES, (match, quoted, plain, at) => {
      if (!isWindow(quoted, plain)) return match;
      const before = text.slice(0, at).trimEnd();
      const after = text.slice(at + match.length).trimStart();
      return /[-*/%]$/.test(before) || /^[*/%]/.test(after) || term.startsWith('has(') ? `(${term})` : term;
    });
  const behind = (text: string): string[] =>
    text.split(/\W+/).flatMap((word) => [word, ...(computedNamed(set, word)?.through ?? [])]);
  const field = set.fields?.find((each) => behind(when).includes(each.name) && corrected(each.text) !== each.text);
  return field === undefined || corrected(when) !== when
    ? `when: ${JSON.stringify(corrected(when))}`
    : `"${field.name}": ${JSON.stringify(corrected(field.text))}`;
}

function fieldText({ field = '' }: Window): string {
  return /^[A-Za-z_][\w.]*$/.test(field) ? field : `data['${field}']`;
}

function approvedText(window: Window): string {
  return windowText({ ...window, only: 'approved' });
}

/** A window as its file has it. */
function windowText({ name, by, for: lookups, overMs, measure, field, isOwn, where, only }: Window): string {
  const content = {
    by: by.length === 1 ? by[0] : by,
    for: lookups?.length === 1 ? lookups[0] : lookups,
    over: durationText(overMs),
    value: field === undefined ? measure : `${measure}(${field})`,
    from: isOwn ? 'own' : undefined,
    where: where?.text,
    only,
  };
  return `"${name}": ${JSON.stringify(content)}`;
}
