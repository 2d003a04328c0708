/** Joins the values that several sources give for one setting of a policy. They add up, and none replaces another. */
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { UsageError } from '../common/errors.ts';
import { ANY_KIND } from '../records/proposals.ts';
import { type RuleSetting, readRules } from './policy/rule-settings.ts';

/** A parsed value. */
interface Sourced<Value = unknown> {
  readonly source: string;
  readonly value: Value;
}

type ByKey = Readonly<Record<string, unknown>>;

/** `shape`: that of the setting's reader. Throws `CONFIG_FILE` if two sources contradict each other, and `CONFIG_VALUE`. */
export function joined(name: string, shape: string | undefined, all: readonly Sourced[]): unknown {
  if (shape === 'list') return joinedLists(all.map(({ value }) => value as string[]));
  if (shape !== 'nested') return agreed(name, all);
  const maps = all as readonly Sourced<ByKey>[];
  const entries = Array.from(new Set(maps.flatMap(({ value }) => Object.keys(value))), (key) => {
    // An entry for one kind would displace another source's entry for every kind.
    const stated = maps.flatMap(({ source, value }) => {
      const own = [key, ANY_KIND].find((each) => Object.hasOwn(value, each));
      return own === undefined ? [] : { source, value: value[own] };
    });
    return [
      key,
      name === 'rules' ? joinedRules(key, stated as Sourced<RuleSetting[]>[]) : agreed(`${name}.${key}`, stated),
    ];
  });
  return Object.assign(Object.create(null), Object.fromEntries(entries));
}

/** A file that two sources name counts once. */
function joinedLists(lists: readonly (readonly string[])[]): string[] {
  const all: string[] = [];
  for (const list of lists) all.push(...list.filter((path) => !all.some((known) => resolve(known) === resolve(path))));
  return all;
}

function joinedRules(kind: string, stated: readonly Sourced<RuleSetting[]>[]): readonly RuleSetting[] {
  agreed(
    `the rule with otherwise for ${kind}`,
    stated.flatMap(({ source, value }) =>
      value.flatMap((rule) => ('otherwise' in rule ? { source, value: rule } : [])),
    ),
  );
  let all: readonly RuleSetting[] = [];
  for (const { value: rules } of stated) {
    const lacks = (some: readonly RuleSetting[]) => (rule: RuleSetting) =>
      !some.some((each) => isDeepStrictEqual(each, rule));
    // A source that has all earlier rules keeps its order, because a rule's place is its name.
    all = all.some(lacks(rules)) ? [...all, ...rules.filter(lacks(all))] : rules;
  }
  return readRules({ [kind]: all }, 'rules')[kind]!;
}

function agreed(place: string, stated: readonly Sourced[]): unknown {
  const [first] = stated;
  const other = stated.find(({ value }) => !isDeepStrictEqual(value, first!.value));
  if (other === undefined) return first?.value;
  const message = `${other.source} and ${first!.source} differ in ${place}: state it in one place.`;
  throw new UsageError('CONFIG_FILE', message, { path: other.source });
}
