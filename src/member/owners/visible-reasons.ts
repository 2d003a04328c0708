/** Takes the numbers out of a vote's reasons from which a window follows. A window may hold a field of a hidden record. */

import { modelsFor } from '../../agent/policy.ts';
import { WHOLE_RECORD } from '../../records/fields.ts';
import { windowReadBy } from '../../records/windows/computed-fields.ts';
import type { Policies } from '../policies/policies.ts';
import type { VoteReasons } from '../policies/vote-reasons.ts';

const HIDDEN =
  'Scores and the effects of fields are hidden from this client, because they depend on records outside its scope.';

export async function withoutWindows(policies: Policies, kind: string, whole: VoteReasons): Promise<VoteReasons> {
  const policy = whole.period?.policy ?? policies.agent.policy;
  const set = policy.windows?.find((each) => each.kind === kind);
  if (set === undefined || set.windows.length === 0) return whole;
  const { windows: _, forests, ...rest } = whole;
  const reasons: VoteReasons = {
    ...rest,
    // The text of a rule is fixed. A module's function may compute its weight and its reason from a window.
    modules: rest.modules.map(({ reason, ...each }) => ({
      ...each,
      weight: 0,
      ...(each.rule && reason && { reason }),
    })),
    // The message of a failure may quote a window.
    notes: rest.notes.filter((note) => !/\b\d/.test(note)),
  };
  const derived = set.fields?.filter((field) => windowReadBy(field, set) !== undefined) ?? [];
  const paths = [WHOLE_RECORD, ...[...set.windows, ...derived].map(({ name }) => name)];
  const mayRead = async ({ sha256 }: VoteReasons['models'][number]): Promise<boolean> => {
    const named = modelsFor(policy, kind).filter((each) => each.sha256 === sha256);
    const model = named.length === 1 ? await policies.model(named[0]!.key, named[0]!.name) : undefined;
    return model?.reader?.fields.some(({ path }) => paths.includes(path)) ?? true;
  };
  const readers = await policies.reading(() => Promise.all(whole.models.map(mayRead)));
  if (forests === undefined && !readers.includes(true)) return reasons;
  // Unless a model is linear, the effects of the record's own fields depend on its windows too.
  return {
    ...reasons,
    p: null,
    models: reasons.models.map(({ name, sha256 }) => ({ name, sha256, p: null })),
    fields: [],
    contributions: [],
    notes: [HIDDEN, ...reasons.notes],
  };
}
