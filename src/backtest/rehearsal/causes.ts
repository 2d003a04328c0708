/** Counts why records get no `YES`, as the first member would tell their senders. */
import { type Opinion, VERDICT } from '../../agent/opinion.ts';
import type { Thresholds } from '../../agent/thresholds.ts';
import { causeAt } from '../../agent/vote/causes.ts';
import { type Cause, causeText } from '../../common/cause.ts';
import type { Judged } from './answers.ts';
import type { Member } from './rehearsal.ts';

/** `opinions`: one for each member. `configured`: the thresholds with which the first member has voted. */
interface Votes {
  readonly members: readonly Member[];
  readonly opinions: readonly Opinion[];
  readonly configured: Thresholds | undefined;
}

/** Returns the number of records for the text of each cause. */
export function causesIn(
  judged: Judged,
  { members, opinions, configured }: Votes,
  decisions: Uint8Array,
): Record<string, number> {
  const { agent } = members[0]!;
  const weighing = { policy: agent.policy, kind: judged.kind, configured };
  // A member's name goes on with its models.
  const names = members.map(({ name }) => name.split(': ')[0]!);
  const causeOf = (i: number): Cause => {
    const verdict = opinions[0]!.verdicts[i]!;
    if (verdict !== VERDICT.APPROVE) return causeAt(judged.answers.get(agent)!, i, verdict, weighing);
    return { code: 'OUTVOTED', members: names.filter((_, each) => opinions[each]!.verdicts[i] !== VERDICT.APPROVE) };
  };
  const counts = new Map<string, number>();
  for (let i = 0; i < decisions.length; i++) {
    if (decisions[i] === VERDICT.APPROVE) continue;
    const text = causeText(causeOf(i));
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return Object.fromEntries(counts);
}
