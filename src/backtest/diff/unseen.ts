/**
 * Finds the rows that may be newly approved, although the two results do not show it.
 *
 * Only a network has forests, shared models and the slow models of reviews, so a row that they may now decide otherwise is unknown. So is a
 * row that the new policy stops for a missing column.
 */
import { sharedModelsIn } from '../../app/terms.ts';
import { fieldsOf } from '../../member/learning/source-reader.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import type { Table } from '../../tables/table.ts';
import type { OpenPolicy } from '../../validator/policy/equip.ts';
import { fieldsWithoutColumn } from '../model/columns.ts';
import type { Differences } from './differences.ts';
import type { Result, Side } from './side.ts';

/** Undefined if the two results tell whether the row is newly approved. */
type Unseen = (before: Result, after: Result) => Pick<Result, 'cause' | 'detail'> | undefined;

export function unseenBetween(old: Side, next: Side, table: Table, differences: Differences): Unseen {
  const { kind } = next;
  const { isSame, isStricter, newRules } = differences;
  const learning = learningJudgeOf(old.whole, kind, table) ?? learningJudgeOf(next.whole, kind, table);
  const scoresAlike = isSame('scoring');
  const reviewer = next.whole.reviewers.get(kind);
  const reviewsAlike = scoresAlike && reviewer?.policy.id === old.whole.reviewers.get(kind)?.policy.id;
  const namesLacking = (text: string): boolean => next.lacking.some((path) => text.includes(path.split('.')[0]!));
  const blind = newRules.filter(({ meaning }) => namesLacking(meaning)).map(({ name }) => name);
  const lacksColumn = ({ cause, detail, isRuled, rules }: Result): boolean => {
    if (cause === 'the schema') return namesLacking(String(detail));
    if (!isRuled) return next.lacking.some((path) => !old.lacking.includes(path));
    return rules?.[0] !== undefined && rules.every((name) => blind.includes(name));
  };
  return (before, after) => {
    // Whatever the new policy says, this row may count wrongly in the windows of later ones.
    if (before.verdict === 'unjudged') return before;
    if (isNewlyApproved(before, after)) return undefined;
    const mayPass =
      before.verdict !== 'approved' && (!isStricter || (before.cause === 'the schema' && !isSame('schema')));
    if (mayPass && lacksColumn(after))
      return { cause: `the table has no column ${[...new Set(next.lacking)].join(', ')}`, detail: 'Add or rename it.' };
    if (after.isRuled) return undefined;
    if (learning !== undefined && (before.isRuled || !scoresAlike)) return { cause: learning };
    if (before.verdict === 'approved') return undefined;
    if (after.verdict === 'unjudged' || after.verdict === 'unreadable') return after;
    const isSameCase = reviewsAlike && before.verdict === 'undecided' && !before.isRuled;
    return reviewer && after.verdict === 'undecided' && !isSameCase
      ? { cause: 'the slow models of reviews' }
      : undefined;
  };
}

export function isNewlyApproved(before: Result, after: Result): boolean {
  return after.verdict === 'approved' && before.verdict !== 'approved' && before.verdict !== 'unjudged';
}

/** Only a running network has the state of forests and shared models. */
function learningJudgeOf({ settings, terms, agent }: OpenPolicy, kind: string, table: Table): string | undefined {
  if (Object.hasOwn(settings.forests ?? {}, kind)) return 'the forests, which only a network has';
  const ofTerms = sharedModelsIn(terms).filter(
    (spec) => spec.kind === kind || (spec.kind === ANY_KIND && !fieldsWithoutColumn(table, fieldsOf(spec.features))[0]),
  );
  const [shared] = [...ofTerms, ...agent.untrainedModels().filter((model) => [kind, ANY_KIND].includes(model.kind))];
  return shared && `the shared model ${shared.name}, which only a network has`;
}
