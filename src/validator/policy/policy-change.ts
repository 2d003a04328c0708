/** Compares a new policy with the one that the validator has judged by. */

import { basename } from 'node:path';
import type { Agent } from '../../agent/agent.ts';
import { modelsFor, type Policy, singleModelsOf } from '../../agent/policy.ts';
import { PqError, type Refuse, throwAtOnce } from '../../common/errors.ts';
import { type Field, fieldValue } from '../../records/fields.ts';
import { sortedJson } from '../../records/json-hash.ts';
import { judgedFieldsOf, type PolicyReaders } from '../../records/kind-readers.ts';
import { kindsRefusedByMasks } from '../../records/policy-check.ts';
import { judgesOf, type ProposalData } from '../../records/proposals.ts';
import { OTHERWISE, type Rulebook } from '../../records/rules/rulebook.ts';
import { computedNamed, windowsBehind } from '../../records/windows/computed-fields.ts';
import { addedNamesOf, type WindowSet } from '../../records/windows/window-set.ts';
import type { Settings } from '../settings.ts';
import { sourcesOfList } from './rule-settings.ts';

/** People edit a shorter list by hand, and may well empty it. */
const MIN_GUARDED_ENTRIES = 10;

/** Throws `CONFIG_LIST_SHRUNK` if the file of a list has lost most of its entries, as after a failed download. */
export function requireWholeLists(
  before: Policy,
  { lists }: Pick<Rulebook, 'lists'>,
  settings: Pick<Settings, 'lists'>,
  refuse: Refuse = throwAtOnce,
): void {
  for (const { name, entries } of lists) {
    const setting = settings.lists![name]!;
    const { files } = sourcesOfList(setting);
    const old = before.lists?.find((list) => list.name === name);
    const isGuarded = files.length > 0 && !files.some(({ mayShrink }) => mayShrink);
    const earlier = old?.entries ?? 0;
    if (!isGuarded || earlier < MIN_GUARDED_ENTRIES || 2 * entries >= earlier) continue;
    const message = `The list ${name} had ${earlier} entries, and its file has only ${entries}. Fetch the file again. For a list that may lose most entries, write {file: FILE, holds: TYPE, mayShrink: true}.`;
    refuse(new PqError('CONFIG_LIST_SHRUNK', message, { name, earlier }));
  }
}

/** Throws `MODEL_UNREADABLE` if a model stays, and a window or computed field that it reads has another meaning. */
export function requireSameInputs(before: Policy, after: Agent, advice = '', refuse: Refuse = throwAtOnce): void {
  for (const set of after.parts.windows) {
    const old = before.windows?.find(({ kind }) => kind === set.kind);
    const earlier = modelsFor(before, set.kind).map(({ sha256 }) => sha256);
    for (const { name, sha256, reader } of judgesOf(after.models(), set.kind).flatMap(singleModelsOf)) {
      if (old === undefined || !earlier.includes(sha256)) continue;
      const isChanged = ({ path }: Field): boolean =>
        addedNamesOf(old).includes(path) && meaningOf(old, path) !== meaningOf(set, path);
      const path = [...new Set(reader?.fields.filter(isChanged).map((field) => field.path))].join(', ');
      if (path === '') continue;
      const message = `The definition of ${path} has changed, but the model ${basename(name)} was made for the former one. Undo that change, and give the new definition another name. Or train the model again.${advice}`;
      refuse(new PqError('MODEL_UNREADABLE', message, { name }));
    }
  }
}

/** The parts of a set on which a model's value of this name depends. `late` and `match` change no value that a model gets. */
function meaningOf(set: WindowSet, path: string): string {
  const field = computedNamed(set, path);
  const texts = [path, ...(field?.through ?? [])].map((each) => computedNamed(set, each)?.text);
  const windows = windowsBehind([path], set).toSorted();
  const parts = windows.map((name) => {
    const { match, where, ...window } = set.windows.find((each) => each.name === name)!;
    return { ...window, where: where?.text, time: set.time };
  });
  return sortedJson([texts, parts]);
}

/**
 * Throws `POLICY_APPROVES_NOTHING` if no record of a kind in use could be approved any more. `isJudged`: true for a kind that a module, a
 * forest or a shared model judges.
 */
export function requireApprovals(
  before: PolicyReaders,
  after: PolicyReaders,
  recent: readonly ProposalData[],
  isJudged: (kind: string) => boolean,
  refuse: Refuse = throwAtOnce,
): void {
  for (const refused of new Set(kindsRefusedByMasks(after)).difference(new Set(kindsRefusedByMasks(before)))) {
    const message = `The new policy would refuse your clients' records of ${refused}, because a validator with masks takes only kinds that have a schema. Write one with pq schema.`;
    refuse(new PqError('POLICY_APPROVES_NOTHING', message, { kind: refused }));
  }
  const obstacleIn = (policy: PolicyReaders, kind: string): string | undefined => {
    if (!isJudged(kind) && !isSettled(policy, kind)) return 'no model or rule approves them';
    return misfitOf(
      policy,
      kind,
      recent.filter((item) => item.kind === kind),
    );
  };
  const kinds = recent.length > 0 ? recent.map(({ kind }) => kind) : before.rulebook.kinds;
  for (const kind of new Set(kinds)) {
    // The agent itself refuses to lose the last model of a kind, also by force.
    if (judgesOf(before.models, kind).length > 0 && judgesOf(after.models, kind).length === 0) continue;
    const obstacle = obstacleIn(after, kind);
    if (obstacle === undefined || obstacleIn(before, kind) !== undefined) continue;
    const message = `The new policy could approve no records of kind ${kind}, because ${obstacle}.`;
    refuse(new PqError('POLICY_APPROVES_NOTHING', message, { kind }));
  }
}

/** An operator who writes `otherwise: reject` means to stop records, and that must never be held up. */
function isSettled({ models, rulebook }: PolicyReaders, kind: string): boolean {
  const rules = rulebook.rules.filter((rule) => rule.kind === kind);
  return (
    judgesOf(models, kind).length > 0 || rules.some(({ when, verdict }) => verdict === 'approve' || when === OTHERWISE)
  );
}

/** Says why the schema or the windows fit none of these records. */
function misfitOf(policy: PolicyReaders, kind: string, records: readonly ProposalData[]): string | undefined {
  if (records.length === 0) return undefined;
  const breaches = records.map(({ data }) => policy.schemas.get(kind)?.breachOf(data));
  if (!breaches.includes(undefined)) return `its schema refuses all recent ones: ${breaches[0]}`;
  const read = judgedFieldsOf(policy, kind);
  const set = policy.windows.find((each) => each.kind === kind);
  // A rule may ask whether a record has a field that clients do not send yet.
  const isLacking = (path: string): boolean =>
    !read.some((field) => field.path === path && field.isOptional) &&
    records.every((item) => fieldValue(item, path) === undefined);
  for (const { name, by } of set?.windows ?? []) {
    if (!read.some(({ path, isOptional }) => path === name && !isOptional)) continue;
    const absent = by
      .flatMap((path) => computedNamed(set, path)?.reads.flatMap((each) => (each.isOptional ? [] : each.path)) ?? path)
      .concat(set?.time ?? [])
      .find(isLacking);
    if (absent !== undefined) return `the window ${name} needs ${absent}, which no recent one has`;
  }
  return undefined;
}
