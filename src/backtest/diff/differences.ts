/** Compares the texts of two policies for one kind, because rows cannot show every difference. */
import { manifestOf } from '../../agent/policy.ts';
import { sortedJson } from '../../records/json-hash.ts';
import { addedChecksOf } from '../../records/kind-readers.ts';
import { parsed } from '../../records/rules/conditions.ts';
import { OTHERWISE, type PolicyRule, Rulebook } from '../../records/rules/rulebook.ts';
import type { Expr } from '../../records/rules/syntax.ts';
import { lateMsOf } from '../../records/windows/window-set.ts';
import type { OpenPolicy } from '../../validator/policy/equip.ts';
import { Implication } from './implication.ts';
import { isNarrower } from './narrower-schema.ts';

export type Differences = ReturnType<typeof differencesOf>;

export function differencesOf(oldPolicy: OpenPolicy, newPolicy: OpenPolicy, kind: string) {
  const old = partsOf(oldPolicy, kind);
  const next = partsOf(newPolicy, kind);
  const gone = old.rules.filter(({ meaning }) => !next.rules.some((rule) => rule.meaning === meaning));
  const added = next.rules.filter(({ meaning }) => !old.rules.some((rule) => rule.meaning === meaning));
  const implication = new Implication(next.names, old.names);
  const widens = (wanted: PolicyRule['verdict']): boolean =>
    added.some(
      ({ verdict, when }) =>
        verdict === wanted &&
        (when === OTHERWISE ||
          !conditionsOf(old.rules, wanted).some((each) => implication.follows([parsed(when)], each, true))),
    );
  const approvesMore = widens('approve');
  // A record passes only if every veto is false.
  const isKept = ({ when }: PolicyRule): boolean =>
    when !== OTHERWISE && implication.follows(conditionsOf(next.rules, 'veto'), parsed(when), false);
  const isSame = (part: keyof typeof old): boolean => sortedJson(old[part]) === sortedJson(next[part]);
  // A veto refuses an amount in a text, unless the schema declares it so.
  const newTexts = next.texts.difference(old.texts);
  const vetoes = old.rules.filter(
    (rule) =>
      rule.verdict === 'veto' &&
      ((gone.includes(rule) && !isKept(rule)) ||
        (rule.when === OTHERWISE && (approvesMore || widens('review'))) ||
        rule.numbers.some((path) => newTexts.has(path))),
  );
  const isLooser = old.schema !== undefined && !isSame('schema') && !isNarrower(next.document, old.document);
  // Only a rule without a name has a point in its name, and its number may have moved.
  const softened = vetoes.filter(({ name, when }) =>
    added.some(
      (rule) => (rule.when === when || (rule.name === name && !name.includes('.'))) && rule.verdict !== 'veto',
    ),
  );
  const narrowed = next.set?.windows.filter(
    ({ name, isOwn }) => isOwn && old.set?.windows.some((window) => window.name === name && !window.isOwn),
  );
  return {
    isSame,
    spelledOut: (text: string): string => `${old.names.spelledOut(text)} ${next.names.spelledOut(text)}`,
    newRules: next.rules,
    /** True if the new policy has only gained rules that stop records. Its schema may differ. */
    isStricter: isSame('scoring') && !approvesMore && gone.every(({ verdict }) => verdict === 'approve'),
    /** The parts of the old policy that may refuse more records than the new one does. */
    refusing: [
      ...vetoes.map(({ name }) => `the veto ${name}`),
      ...(isLooser ? ['the schema'] : old.checks.filter((check) => !next.checks.includes(check))),
    ],
    /** The changes whose effect no row shows. */
    unjudged: [
      ...(next.lateMs > old.lateMs ? ['"late", which admits older records'] : []),
      ...(['review', 'timeoutPhase'] as const).flatMap((part) => (isSame(part) ? [] : `the setting ${part}`)),
      ...(narrowed ?? []).map(({ name }) => `"from" of the window ${name}`),
      ...softened.map(({ name }) => `the former veto ${name}, which other members can outvote`),
    ],
  };
}

function conditionsOf(rules: readonly PolicyRule[], wanted: PolicyRule['verdict']): Expr[] {
  return rules.flatMap(({ verdict, when }) => (verdict === wanted && when !== OTHERWISE ? parsed(when) : []));
}

function partsOf({ agent: { policy, parts, readers }, settings }: OpenPolicy, kind: string) {
  const { schemas, rules = [], lists = [], ...scoring } = policy;
  const set = policy.windows?.find((each) => each.kind === kind);
  const schema = parts.schemas.get(kind)?.plain ?? parts.schemas.get(kind);
  const read = lists.filter(({ name }) => policy.windows?.some((each) => each.lists?.includes(name)));
  // Each of these can only name later ones. A window has the texts of its computed fields.
  const windows = set?.windows.map((window) => ({ ...window, time: set.time })) ?? [];
  const named = [...(set?.fields ?? []).toReversed(), ...windows, ...lists];
  const spelledOut = (when: string): string =>
    named.reduce((text, part) => (text.split(/\W+/).includes(part.name) ? text + sortedJson(part) : text), when);
  return {
    set,
    names: { spelledOut, lists: parts.rulebook.listsHeldWith(Rulebook.EMPTY) },
    /** `meaning` changes with each list, window and computed field that the rule reads. */
    rules: rules
      .filter((rule) => rule.kind === kind)
      .map((rule) => ({
        ...rule,
        meaning: `${rule.verdict} ${spelledOut(rule.when)}`,
        numbers: parts.rulebook.fieldsOf(rule).flatMap(({ path, wants }) => (wants === 'number' ? path : [])),
      })),
    /** Changes with every part that can change a score or its verdict. */
    scoring: [manifestOf({ ...scoring, lists: read }), settings.forests?.[kind]],
    schema: schema?.sha256,
    document: schema?.document,
    texts: new Set(schema?.fields.keys().filter((path) => schema.fields.get(path)!.types.includes('string'))),
    checks: addedChecksOf(readers.policy, kind),
    lateMs: (set && lateMsOf(set)) ?? Infinity,
    review: settings.review?.[kind] && { ...settings.review[kind], models: undefined },
    timeoutPhase: settings.timeoutPhase,
  };
}
