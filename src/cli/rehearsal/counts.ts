/** A rehearsal without labels: how often each rule fires, how the members vote, and what the network decides. */
import { VERDICT, type Verdict } from '../../agent/opinion.ts';
import { voteOn } from '../../agent/vote/ballot.ts';
import { type Judged, refusalsIn } from '../../backtest/rehearsal/answers.ts';
import { causesIn } from '../../backtest/rehearsal/causes.ts';
import { decide, type Rule } from '../../backtest/rehearsal/count.ts';
import type { Plan } from '../../backtest/rehearsal/rehearsal.ts';
import type { RuleFigures } from '../../backtest/rehearsal/rules.ts';
import { causeCountsText } from '../../common/cause.ts';
import { harmless, percent, plural } from '../../common/format.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import type { Terminal } from '../ui/terminal.ts';
import { showRules } from './rule-table.ts';

/** Numbers of records. Those that a veto refuses are not among them. */
interface Verdicts {
  readonly approved: number;
  readonly rejected: number;
  readonly undecided: number;
}

/** `pq rehearse --json` writes this for a table without labels. */
export interface Counts {
  readonly kind: string;
  readonly records: number;
  /** Records that a veto keeps out of the network. */
  readonly refused: number;
  readonly rule: Rule;
  readonly members: readonly (Verdicts & { readonly name: string })[];
  readonly network: Verdicts;
  /** The records without `YES`, by the cause that the first member gives. */
  readonly causes: Readonly<Record<string, number>>;
  readonly rules?: readonly RuleFigures[];
}

/** The members vote by their thresholds. Returns the figures, and the decision on each record as a verdict. */
export function countVotes(
  judged: Judged,
  { members, committee, rule }: Pick<Plan, 'members' | 'committee' | 'rule'>,
): { readonly figures: Counts; readonly decisions: Uint8Array } {
  const { kind, isAnyKind, lines, answers } = judged;
  const opinions = members.map(({ agent }) =>
    voteOn(answers.get(agent)!, agent.confidence, agent.configuredThresholds(kind)),
  );
  const decisions = decide(rule, committee, opinions);
  const refused = refusalsIn(judged);
  const counted = (verdicts: Uint8Array): Verdicts => {
    const countOf = (wanted: Verdict): number => verdicts.filter((each, i) => each === wanted && !refused[i]).length;
    return {
      approved: countOf(VERDICT.APPROVE),
      rejected: countOf(VERDICT.REJECT),
      undecided: countOf(VERDICT.ABSTAIN),
    };
  };
  const figures = {
    kind: isAnyKind ? ANY_KIND : kind,
    records: lines.length,
    refused: refused.filter(Boolean).length,
    rule,
    members: members.map(({ name }, i) => ({ name, ...counted(opinions[i]!.verdicts) })),
    network: counted(decisions),
    causes: causesIn(
      judged,
      { members, opinions, configured: members[0]!.agent.configuredThresholds(kind) },
      decisions,
    ),
  };
  return { figures, decisions };
}

export function showCounts(
  terminal: Terminal,
  { kind, records, refused, members, network, rules, causes }: Counts,
): void {
  const shareOf = (count: number): string => `${count} (${percent(count / records)})`;
  terminal.line(`${plural(records, 'record')}${kind === ANY_KIND ? '' : ` of kind ${kind}`}.\n`);
  if (rules !== undefined) showRules(terminal, rules, records);
  const cells = [...members, { ...network, name: 'network' }].map(({ name, approved, rejected, undecided }) => [
    harmless(name),
    ...[approved, rejected, undecided].map(shareOf),
  ]);
  terminal.table(['judge', 'approved', 'rejected', 'undecided'], cells);
  if (refused > 0) terminal.line(`\nRefused by a veto, before any vote: ${shareOf(refused)}.`);
  showCauses(terminal, causes);
}

export function showCauses(terminal: Terminal, causes: Counts['causes']): void {
  const text = causeCountsText(Object.entries(causes));
  if (text !== '') terminal.line(`Causes at the first member: ${harmless(text)}.`);
}
