/** Counts why records get no `YES`, as the first member would tell their senders. */
import { VERDICT } from '../../agent/opinion.ts';
import { causeAt } from '../../agent/vote/causes.ts';
import { causeText } from '../../common/cause.ts';
import type { Judged } from './answers.ts';
import type { Member } from './rehearsal.ts';

/** `verdicts`: those of `member`. Returns the number of records for the text of each cause. */
export function causesIn(
  judged: Judged,
  { agent }: Member,
  verdicts: Uint8Array,
  decisions: Uint8Array,
): Record<string, number> {
  const counts = new Map<string, number>();
  for (let i = 0; i < decisions.length; i++) {
    if (decisions[i] === VERDICT.APPROVE) continue;
    const text = causeText(causeAt(judged.answers.get(agent)!, i, verdicts[i]!, agent.policy) ?? { code: 'OUTVOTED' });
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return Object.fromEntries(counts);
}
