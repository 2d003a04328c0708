/** Remarks on the modules and checks that have not judged a table as their author may expect. */

import type { Agent } from '../../agent/agent.ts';
import { isAsked } from '../../agent/modules.ts';
import { modelsFor } from '../../agent/policy.ts';
import type { Answers } from '../../agent/vote/answers.ts';
import { plural, shellWord } from '../../common/format.ts';

/** Names those for a kind that no model or rule knows, because that kind may be misspelt. */
export function unaskedNotes({ policy, readers }: Agent, kind: string): string[] {
  const { models, rulebook, reserved = [] } = readers.policy;
  const known = [kind, ...models.map((model) => model.kind), ...rulebook.kinds, ...reserved];
  return policy.modules
    .filter((module) => !known.some((each) => isAsked(module, each)))
    .map(
      ({ name, kinds, isCheck }) =>
        `The ${isCheck ? 'check' : 'module'} ${name} is not asked: it is for ${kinds}, and these records are of kind ${kind}.`,
    );
}

export function unapprovedNotes({ policy }: Agent, kind: string): string[] {
  const asked = policy.modules.filter((module) => isAsked(module, kind));
  const hasOthers = modelsFor(policy, kind).length > 0 || policy.rules?.some(({ verdict }) => verdict === 'approve');
  if (hasOthers || asked.length === 0 || asked.some(({ isCheck }) => !isCheck)) return [];
  const rules = shellWord(`{${JSON.stringify(kind)}: [{otherwise: approve}]}`);
  return [`Checks approve nothing, so the records that pass stay undecided. Give --member, or --rules ${rules}.`];
}

/** One remark for each that has failed. `lines`: the line of each record. */
export function failureNotes({ sums }: Answers, lines: readonly number[]): string[] {
  const failures = sums.flatMap(({ failed = [] }, i) => failed.map((each) => ({ ...each, line: lines[i] })));
  return Array.from(Map.groupBy(failures, ({ name }) => name).values(), (own) => {
    const { problem, line } = own[0]!;
    return `${problem} It fails on ${plural(own.length, 'record')}, first in line ${line}. No member approves these.`;
  });
}
