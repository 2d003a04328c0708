/** Asks checks outside the vote. The calls bypass the queues of the vote, where one that hangs would count as load and delay other records. */
import { isFired, type NamedFunction, type NamedVerdict, shownVerdict } from '../../agent/modules.ts';
import type { Details } from '../../agent/reasons/grounds.ts';
import type { Clock } from '../../node/clock.ts';
import { type Failure, failureText } from '../../records/budget.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { copyOfItem } from '../../records/record-copy.ts';
import { MAX_NOTE_BYTES } from './limits.ts';

/** The answers in the form of a vote's details. Never rejects. */
export async function askChecks(
  checks: readonly NamedFunction[],
  item: ProposalData,
  deadlineMs: number,
  clock: Clock,
): Promise<Details> {
  const late = Promise.withResolvers<Failure>();
  const cancel = clock.after(deadlineMs, () => late.resolve({ cause: 'late' }));
  const ask = async ({ name, module }: NamedFunction): Promise<NamedVerdict | Failure> => {
    try {
      return { ...shownVerdict(name, await module(copyOfItem(item), { deadlineMs })), isCheck: true };
    } catch (error) {
      return { cause: 'error', error };
    }
  };
  const answers = await Promise.all(checks.map((check) => Promise.race([ask(check), late.promise])));
  cancel();
  const modules: NamedVerdict[] = [];
  const problems: string[] = [];
  for (const [i, answer] of answers.entries()) {
    if ('cause' in answer)
      problems.push(`The check "${checks[i]!.name}" ${failureText(answer, deadlineMs).slice(0, MAX_NOTE_BYTES)}.`);
    else if (isFired(answer, true)) modules.push(answer);
  }
  return { modules, ...(problems.length > 0 && { problem: problems.join(' ') }) };
}
