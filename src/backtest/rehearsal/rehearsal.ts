/** The figures of a rehearsal: for each member, for both decision rules, with one member down, and for larger budgets. */
import type { Agent } from '../../agent/agent.ts';
import { takesWorst } from '../../agent/combine.ts';
import { type Opinion, VERDICT } from '../../agent/opinion.ts';
import type { Thresholds } from '../../agent/thresholds.ts';
import {
  type AlarmBudget,
  largerBudgets,
  outcomesOf,
  type Outcomes as Shares,
  thresholdChooser,
} from '../../agent/training/alarm-budget.ts';
import { voteOn } from '../../agent/vote/ballot.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import { type Amounts, amountsOf } from './amounts.ts';
import { type Judged, scoresOf } from './answers.ts';
import { causesIn } from './causes.ts';
import { decide, type Rule } from './count.ts';
import { independentMembers } from './independence.ts';
import type { Periods } from './periods.ts';
import type { RuleFigures } from './rules.ts';

export interface Member {
  readonly name: string;
  readonly agent: Agent;
}

export interface Plan {
  readonly members: readonly Member[];
  readonly committee: Committee;
  /** The rule for the rows of budgets, and for the decisions. */
  readonly rule: Rule;
  /** Null: the members vote as their models' files say. */
  readonly budget: AlarmBudget | null;
  /** Without periods, thresholds are chosen on the records that they are measured on. */
  readonly periods?: Periods | undefined;
}

export interface Outcomes extends Shares {
  /** With `--amount`. */
  readonly amounts?: Amounts;
}

interface RuleOutcomes extends Outcomes {
  /** Bad records that the network approves although exactly one member rejects them. */
  readonly overruled: number;
  /** The outcomes without the member whose absence leaves most records undecided. Null if the network needs every member. */
  readonly oneDown: Outcomes | null;
}

/** `pq rehearse --json` writes this. Shares are 0 … 1. */
export interface Rehearsal {
  /** `*` if the models judge every kind. */
  readonly kind: string;
  readonly records: number;
  readonly bad: number;
  /** With `--time`: the time at which these records begin, and the number of records before it. */
  readonly time?: { readonly from: string | number; readonly earlier: number };
  readonly rule: Rule;
  readonly members: readonly (Outcomes & { readonly name: string; readonly thresholds: Thresholds | null })[];
  /** The number of members with unrelated errors that these are worth, 1 … their number. Null if no member's errors vary. */
  readonly independentMembers: number | null;
  /** The records without `YES`, by the cause that the first member gives. */
  readonly causes: Readonly<Record<string, number>>;
  /** With `--rules`. */
  readonly rules?: readonly RuleFigures[];
  readonly quorum: RuleOutcomes;
  readonly pooled: RuleOutcomes;
  /** The network's outcomes if the members vote as their models' files say. */
  readonly unchanged: Outcomes;
  /** The chosen budget, then larger ones. */
  readonly budgets: readonly (AlarmBudget & Outcomes)[];
}

/** Returns the figures, and the decision on each record as a verdict. */
export function rehearse(judged: Judged, plan: Plan): { readonly figures: Rehearsal; readonly decisions: Uint8Array } {
  const { kind, isBad } = judged;
  const { members, committee, rule, budget, periods } = plan;
  const earlier = periods?.earlier ?? judged;
  const agents = budget === null ? [] : [...new Set(members.map(({ agent }) => agent))];
  const choosers = new Map(agents.map((agent) => [agent, thresholdChooser(scoresOf(earlier, agent), earlier.isBad)]));
  const thresholdsOf = ({ agent }: Member, chosen: AlarmBudget | null): Thresholds | undefined =>
    chosen === null ? agent.thresholdsFor(kind) : choosers.get(agent)!(chosen);
  const configuredOf = (member: Member, chosen: AlarmBudget | null): Thresholds | undefined =>
    chosen === null ? member.agent.configuredThresholds(kind) : thresholdsOf(member, chosen);
  const opinionsAt = (chosen: AlarmBudget | null): Opinion[] => {
    const byAgent = new Map<Agent, Opinion>();
    return members.map((member) =>
      byAgent.getOrInsertComputed(member.agent, (agent) =>
        voteOn(judged.answers.get(agent)!, agent.confidence, configuredOf(member, chosen)),
      ),
    );
  };
  const opinions = opinionsAt(budget);
  const decisions = decide(rule, committee, opinions);
  const outcomesAt = (chosen: AlarmBudget | null): Outcomes =>
    measure(chosen === budget ? decisions : decide(rule, committee, opinionsAt(chosen)), judged);
  const budgets = budget === null ? [] : [budget, ...largerBudgets(budget)];
  const figures = {
    kind: judged.isAnyKind ? ANY_KIND : kind,
    records: isBad.length,
    bad: isBad.filter(Boolean).length,
    ...(periods && { time: { from: periods.from, earlier: earlier.lines.length } }),
    rule,
    members: members.map((member, i) => ({
      name: member.name,
      thresholds:
        (takesWorst(member.agent.config.combine, kind)
          ? member.agent.configuredThresholds(kind)
          : thresholdsOf(member, budget)) ?? null,
      ...measure(opinions[i]!.verdicts, judged),
    })),
    independentMembers: independentMembers(opinions, isBad),
    causes: causesIn(judged, { members, opinions, configured: configuredOf(members[0]!, budget) }, decisions),
    quorum: ruleOutcomes('quorum', committee, opinions, judged),
    pooled: ruleOutcomes('pooled', committee, opinions, judged),
    unchanged: outcomesAt(null),
    budgets: budgets.map((each) => ({ ...each, ...outcomesAt(each) })),
  };
  return { figures, decisions };
}

function measure(verdicts: Uint8Array, { isBad, amounts }: Judged): Outcomes {
  return { ...outcomesOf(verdicts, isBad), ...(amounts && { amounts: amountsOf(verdicts, isBad, amounts) }) };
}

function ruleOutcomes(rule: Rule, committee: Committee, opinions: readonly Opinion[], judged: Judged): RuleOutcomes {
  const { isBad } = judged;
  const decisions = decide(rule, committee, opinions);
  const rejections = (i: number): number => opinions.filter(({ verdicts }) => verdicts[i] === VERDICT.REJECT).length;
  const overruled = isBad.filter((bad, i) => bad && decisions[i] === VERDICT.APPROVE && rejections(i) === 1).length;
  const absences = committee.stakes.flatMap((stake, down) => {
    if (stake > committee.faulty) return [];
    const present = opinions.map((opinion, member) => (member === down ? null : opinion));
    return [measure(decide(rule, committee, present), judged)];
  });
  const oneDown = absences.toSorted((a, b) => b.undecided - a.undecided)[0] ?? null;
  return { ...measure(decisions, judged), overruled, oneDown };
}
