/** How often each rule and check fires in a rehearsal, and how often rightly. */
import { isAsked } from '../../agent/modules.ts';
import type { PolicyRule } from '../../records/rules/rulebook.ts';
import { conditionText } from '../../records/windows/declared-limits.ts';
import type { Judged } from './answers.ts';

export interface RuleFigures extends Omit<PolicyRule, 'kind'> {
  /** True for a check, whose `when` is empty. */
  readonly isCheck?: true;
  /** Records on which it fires, also if a stricter rule fires too. */
  readonly fired: number;
  /** How often it fired rightly: on a good record if its verdict is `approve`, and otherwise on a bad one. Absent without labels. */
  readonly rightly?: number;
  /** Records for which it cannot be computed. */
  readonly failed: number;
  readonly firstFailure?: { readonly line: number; readonly problem: string };
}

/** All members have the same rules. The figures are those of the first member, which proposes the records. */
export function ruleFigures({ kind: judgedKind, lines, hasLabels, isBad, answers }: Judged): RuleFigures[] {
  const [{ policy }, own] = answers.entries().next().value!;
  const rules = (policy.rules ?? []).flatMap((each) => {
    const { kind, limit: _, ...rule } = each;
    return kind === judgedKind ? { ...rule, when: conditionText(each) } : [];
  });
  const checks = policy.modules
    .filter((module) => module.isCheck && isAsked(module, judgedKind))
    .map(({ name }) => ({ name, when: '', verdict: 'reject', isCheck: true }) as const);
  return [...rules, ...checks].map((rule) => {
    const isCheck = 'isCheck' in rule;
    const isIn = (list: 'checks' | 'asking' | 'fired', i: number): boolean =>
      own.sums[i]!.rules?.[list]?.includes(rule.name) === true;
    const labels = isBad.filter((_, i) => (isCheck ? isIn('checks', i) || isIn('asking', i) : isIn('fired', i)));
    const onlyAsks = isCheck && labels.length > 0 && !lines.some((_, i) => isIn('checks', i));
    const failures = lines.flatMap((line, i) => {
      const failure = (isCheck ? own.sums[i]! : own.sums[i]!.rules)?.failed?.find(({ name }) => name === rule.name);
      return failure === undefined ? [] : { line, problem: failure.problem };
    });
    const rightly = labels.filter((bad) => bad !== (rule.verdict === 'approve')).length;
    return {
      ...rule,
      ...(onlyAsks && { verdict: 'review' as const }),
      fired: labels.length,
      ...(hasLabels && { rightly }),
      failed: failures.length,
      ...(failures[0] && { firstFailure: failures[0] }),
    };
  });
}
