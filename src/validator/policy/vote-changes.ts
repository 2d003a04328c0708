/** Tells how many recent records a new policy would judge otherwise. A retrained model or swapped classes show here at once. */
import type { Agent } from '../../agent/agent.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import type { Explanation } from '../../agent/reasons/explanation.ts';
import { errorText } from '../../records/budget.ts';
import { fieldValue } from '../../records/fields.ts';
import { judgedFieldsOf, type KindReaders } from '../../records/kind-readers.ts';
import { judgesOf, type ProposalData } from '../../records/proposals.ts';
import { Unusable } from '../../records/values.ts';

/** Time for one policy to judge the records. The model that a reload replaces may be hanging. Milliseconds. */
const TRIAL_MS = 3000;

/** The vote on a record, or the reason why there is none to compare. */
interface TrialVote {
  readonly kind: string;
  readonly result: Explanation['verdict'] | keyof typeof OBSTACLES;
}

const OBSTACLES = {
  server: 'a reload sends no records to the server of a model',
  windows: 'their windows at the time of the vote are not known',
  late: 'the models were too slow',
} as const;

/**
 * Call it before a change of the policy, and its result afterwards, or with a twin that has the new policy. That gives sentences for the operator. `recent` gives the same records
 * each time. A failure costs only the comparison, never the reload.
 */
export async function compareVotes(
  agent: Agent,
  recent: (readers: KindReaders) => ProposalData[],
): Promise<(next?: Agent) => Promise<string[]>> {
  const { id } = agent.policy;
  const votes = async (voter: Agent): Promise<TrialVote[]> => trialVotes(voter, recent(voter.readers));
  const before = votes(agent);
  await Promise.allSettled([before]);
  return async (next = agent) => {
    try {
      return next.policy.id === id ? [] : voteChangesText(await before, await votes(next));
    } catch (error) {
      return [`The votes on recent records were not compared. ${errorText(error)}`];
    }
  };
}

/** The votes of the agent's present policy. `items` have the windows of their first votes. */
async function trialVotes(agent: Agent, items: readonly ProposalData[]): Promise<TrialVote[]> {
  const { policy } = agent.readers;
  const results = new Map<ProposalData, TrialVote['result']>();
  for (const [kind, own] of Map.groupBy(items, (item) => item.kind)) {
    const isServed = judgesOf(agent.models(), kind)
      .flatMap(singleModelsOf)
      .some((model) => model.isServerOut);
    const read = judgedFieldsOf(policy, kind);
    const windows = policy.windows.find((set) => set.kind === kind)?.windows ?? [];
    const needed = windows.filter(({ name }) => read.some(({ path }) => path === name));
    for (const item of own) {
      if (isServed) results.set(item, 'server');
      else if (needed.some(({ name }) => fieldValue(item, name) instanceof Unusable)) results.set(item, 'windows');
    }
  }
  const judged = items.filter((item) => !results.has(item));
  const verdicts = await agent.tryOn(judged, TRIAL_MS);
  for (const [i, item] of judged.entries()) results.set(item, verdicts[i] ?? 'late');
  return items.map((item) => ({ kind: item.kind, result: results.get(item)! }));
}

/** Sentences for each kind. Both lists are about the same records. */
function voteChangesText(before: readonly TrialVote[], after: readonly TrialVote[]): string[] {
  const pairs = before.map(({ kind, result }, i) => ({ kind, from: result, to: after[i]!.result }));
  return Array.from(Map.groupBy(pairs, ({ kind }) => kind)).flatMap(([kind, own]) => {
    const obstacles = own.map(
      ({ from, to }) => [to, from].find((each) => each in OBSTACLES) as keyof typeof OBSTACLES | undefined,
    );
    const compared = own.filter((_, i) => obstacles[i] === undefined);
    const changed = compared.filter(({ from, to }) => from !== to);
    const ways = Array.from(Map.groupBy(changed, ({ from, to }) => `from ${from} to ${to}`))
      .sort(([, a], [, b]) => b.length - a.length)
      .map(([way, { length }]) => `${length} ${way}`);
    const count = `Recent records of ${kind} that would get another vote: ${changed.length} of ${compared.length}`;
    const obstacle = obstacles.find((each) => each !== undefined);
    return [
      ...(compared.length === 0 ? [] : [ways.length === 0 ? `${count}.` : `${count} (${ways.join(', ')}).`]),
      ...(obstacle === undefined
        ? []
        : [
            `Recent records of ${kind} that were not compared: ${own.length - compared.length}, because ${OBSTACLES[obstacle]}.`,
          ]),
    ];
  });
}
