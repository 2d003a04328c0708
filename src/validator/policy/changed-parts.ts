/** Names the parts in which two policies differ, from their texts alone. */
import { basename } from 'node:path';
import type { Agent } from '../../agent/agent.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import { UNIT_MS } from '../../common/duration.ts';
import { isJsonObject } from '../../common/json.ts';
import { sortedJson } from '../../records/json-hash.ts';
import type { EntryList } from '../../records/rules/entry-list.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';
import type { Settings } from '../settings.ts';

/** Bounds of a description: the changed parts, the values or entries of each, and the characters of each value. */
const MAX_SHOWN = { parts: 50, values: 10, characters: 120 };
/** Hex digits. */
const SHOWN_HASH = 12;

interface Part {
  readonly part:
    | 'rule'
    | 'limit'
    | 'list'
    | 'window'
    | 'computed field'
    | 'schema'
    | 'model'
    | 'slow model'
    | 'module'
    | 'setting';
  readonly kind?: string;
  readonly name?: string;
  readonly values: unknown;
  readonly list?: EntryList;
}

export interface ChangedPart extends Pick<Part, 'part' | 'kind' | 'name'> {
  readonly change: 'added' | 'removed' | 'changed';
  /** Such as `over: 7d → 7h`. They may have control characters. */
  readonly details: readonly string[];
}

interface Compared {
  readonly agent: Agent;
  readonly settings: Pick<Settings, 'forests' | 'masks' | 'review' | 'timeoutPhase'>;
  readonly reviewers?: ReadonlyMap<string, Agent>;
}

export function partsChangedBetween(oldPolicy: Compared, newPolicy: Compared): ChangedPart[] {
  const old = partsOf(oldPolicy);
  const next = partsOf(newPolicy);
  const gone = lackingIn(next, old);
  const changes = lackingIn(old, next).map((part) => {
    const at = gone.findIndex((each) => titleOf(each) === titleOf(part));
    return changeOf(at < 0 ? undefined : gone.splice(at, 1)[0], part);
  });
  return [...gone.map((part) => changeOf(part, undefined)), ...changes];
}

/** `markOf` gives a further sentence on a part. */
export function changeLines<Each extends ChangedPart>(changes: readonly Each[], markOf = (_: Each) => ''): string[] {
  const lines = changes.slice(0, MAX_SHOWN.parts).flatMap((each) => {
    const sentence = `The ${titleOf(each)} is ${each.change}. ${markOf(each)}`;
    return [sentence.trimEnd(), ...each.details.map((detail) => `  ${detail}`)];
  });
  return changes.length > MAX_SHOWN.parts ? [...lines, `… and ${changes.length - MAX_SHOWN.parts} more.`] : lines;
}

function titleOf({ part, name, kind }: Omit<Part, 'values'>): string {
  return [part, name, kind && `of ${kind}`].filter(Boolean).join(' ');
}

/** The number of a rule without a name may have moved, and the name of a model's file changes no vote. */
function lackingIn(others: readonly Part[], parts: readonly Part[]): Part[] {
  const contentOf = ({ part, kind, name, values, list }: Part): string =>
    sortedJson([part, kind, part === 'model' || name?.startsWith(`${kind}.`) || name, values, list?.sha256]);
  const unmatched = Map.groupBy(others, contentOf);
  return parts.filter((part) => unmatched.get(contentOf(part))?.pop() === undefined);
}

function partsOf({ agent, settings: { forests, masks = {}, review = {}, timeoutPhase }, reviewers }: Compared): Part[] {
  const {
    rules = [],
    windows = [],
    modules,
    thresholds,
    combine,
    confidenceThreshold,
    tightens,
    plugins,
    ensembles,
  } = agent.policy;
  const parts: Part[] = [];
  for (const { kind, name, limit, ...values } of rules)
    parts.push({ part: limit ? 'limit' : 'rule', kind, name, values: limit ? { ...limit, name: undefined } : values });
  for (const [name, list] of agent.parts.rulebook.entryLists)
    parts.push({ part: 'list', name, values: { holds: list.holds, match: list.match, remark: list.remark }, list });
  parts.push(...windows.flatMap(windowParts));
  for (const [kind, { document, plain, mask }] of agent.parts.schemas) {
    parts.push({ part: 'schema', kind, values: plain?.document ?? document });
    const { exact, names } = masks[kind] ?? {};
    const values = mask && { fields: Object.fromEntries(mask.modes), key: mask.keyCircle, exact, names };
    if (values) parts.push({ part: 'setting', kind, name: 'masks', values });
  }
  parts.push(...modelParts('model', agent));
  for (const [kind, slow] of reviewers ?? [])
    parts.push(...modelParts('slow model', slow).map((each) => ({ ...each, kind })));
  for (const { name, sha256, ...values } of modules)
    parts.push({ part: 'module', name, values: { ...values, code: sha256?.slice(0, SHOWN_HASH) } });
  for (const [name, byKind] of Object.entries({ thresholds, combine, forests }))
    for (const [kind, values] of Object.entries(byKind ?? {})) parts.push({ part: 'setting', kind, name, values });
  for (const [kind, { models, ...values }] of Object.entries(review))
    parts.push({ part: 'setting', kind, name: 'review', values });
  for (const [name, values] of Object.entries({ confidenceThreshold, timeoutPhase, plugins, ensembles }))
    if (values !== undefined) parts.push({ part: 'setting', name, values });
  if (tightens) parts.push({ part: 'setting', name: 'confidenceThreshold tightens the thresholds', values: true });
  return parts;
}

/** The values have the names and forms of the file of windows. */
function windowParts({ kind, time, late, windows, fields = [], ofLimits = [] }: WindowSet): Part[] {
  const parts: Part[] = [
    { part: 'setting', kind, name: 'windows', values: { time, late: typeof late === 'number' ? spanOf(late) : late } },
    ...fields.map(({ name, text }): Part => ({ part: 'computed field', kind, name, values: text })),
    ...windows.map(({ name, by, overMs, measure, field, isOwn, where, only, for: lookedUp, match }): Part => {
      const value = field === undefined ? measure : `${measure}(${field})`;
      const values = { by, over: spanOf(overMs), value, from: isOwn ? 'own' : undefined, where: where?.text, only };
      return { part: 'window', kind, name, values: { ...values, for: lookedUp, match } };
    }),
  ];
  return parts.filter(({ name }) => !ofLimits.includes(name!));
}

function spanOf(ms: number): string {
  const [unit, unitMs] = Object.entries(UNIT_MS).findLast(([, each]) => ms % each === 0) ?? ['ms', 1];
  return `${ms / unitMs}${unit === 'm' ? 'min' : unit}`;
}

function modelParts(part: Part['part'], agent: Agent): Part[] {
  return agent.models().flatMap((outer) =>
    singleModelsOf(outer).map(({ name, sha256, thresholds, question, source, sample }) => {
      const values = { sha256: sha256.slice(0, SHOWN_HASH), thresholds, question: question?.text };
      const { facts, ...entries } = source?.card ?? {};
      const card = facts && { ...facts, ...entries, sha256: undefined, thresholds: undefined };
      return { part, kind: outer.kind, name: basename(name), values: { ...values, required: sample?.required, card } };
    }),
  );
}

function changeOf(old: Part | undefined, next: Part | undefined): ChangedPart {
  const { values, list, ...named } = (next ?? old)!;
  const details = old && next ? detailsOf(old.values, next.values, '') : valuesOf(values);
  const before = new Set(old?.list?.entries());
  const after = new Set(next?.list?.entries());
  for (const [word, entries] of Object.entries({
    removed: before.difference(after),
    added: after.difference(before),
  })) {
    const shown = [...entries.values().take(MAX_SHOWN.values + 1)].map((entry) => cut(entry));
    if (entries.size > 0) details.push(`${entries.size} ${word}: ${bounded(shown).join(', ')}`);
  }
  return { ...named, change: old === undefined ? 'added' : next ? 'changed' : 'removed', details: bounded(details) };
}

function valuesOf(values: unknown): string[] {
  const textOf = (value: unknown): string => cut(typeof value === 'string' ? value : sortedJson(value));
  if (!isJsonObject(values)) return [textOf(values)];
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : `${cut(name)}: ${textOf(value)}`,
  );
}

/** The recursion is as deep as the operator's schema or card. */
function detailsOf(old: unknown, next: unknown, path: string): string[] {
  if (sortedJson(old) === sortedJson(next)) return [];
  if (isJsonObject(old) && isJsonObject(next))
    return Object.keys({ ...old, ...next }).flatMap((name) =>
      detailsOf(old[name], next[name], path === '' ? name : `${path}.${name}`),
    );
  // Quotes tell the text "5" from the number.
  const isPlain = [old, next].every((each) => each === undefined || typeof each === 'string');
  const [before = 'none', after = 'none'] = [old, next].map((each) => (isPlain ? (each as string) : sortedJson(each)));
  // Long texts are shown from just before their first difference.
  const same = before.split('').findIndex((letter, i) => letter !== after[i]);
  const from = Math.max(0, (same < 0 ? before.length : same) - MAX_SHOWN.characters / 2);
  return [`${path && `${cut(path)}: `}${cut(before, from)} → ${cut(after, from)}`];
}

function cut(text: string, from = 0): string {
  const end = from + MAX_SHOWN.characters;
  return `${from > 0 ? '…' : ''}${text.slice(from, end)}${text.length > end ? '…' : ''}`;
}

function bounded(texts: readonly string[]): readonly string[] {
  return texts.length > MAX_SHOWN.values ? [...texts.slice(0, MAX_SHOWN.values), '…'] : texts;
}
