/** The upgrade steps of a home whose models now approve fewer records than with release 0.11.0. */
import { EachModel } from '../../agent/each-model.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import { TreeModel } from '../../agent/tree-model.ts';
import { sharedModelsIn } from '../../app/terms.ts';
import { knownTerms } from '../../home/known-terms.ts';
import { LearnedModel } from '../../member/learning/learned-model.ts';
import { entryFor } from '../../records/proposals.ts';
import type { LoadedHome } from './upgrade-steps.ts';

export function modelSteps({ home, genesis, agent }: LoadedHome): string[] {
  const models = agent.models().flatMap(singleModelsOf);
  const shared = sharedModelsIn(genesis && knownTerms(genesis, home));
  const steps: string[] = [];
  for (const [kind, own] of Map.groupBy(models, (model) => model.kind))
    if (own.length > 1 && entryFor(agent.config.combine ?? {}, kind) === undefined)
      steps.push(
        `An approval of ${kind} will need a score from each of its ${own.length} models, and none that would reject. If each judges only a part of these records, set combine: {"${kind}": mean}.`,
      );
  for (const model of models) {
    const inner = model instanceof EachModel ? model.inner : model;
    if ((inner instanceof TreeModel && !inner.sample) || inner instanceof LearnedModel)
      steps.push(
        `${model.name} will approve a record with a gap only if its training is known to have had that gap. If honest records have gaps, see docs/reference/features.md#absent-and-unusable-values.`,
      );
    if (inner instanceof TreeModel && inner.library === 'LightGBM' && inner.exampleCategories.size > 0)
      steps.push(
        `${model.name} will treat a new category as a gap. If honest records have new categories, see docs/reference/features.md#unknown-categories.`,
      );
    const beside = shared.find(({ kind }) => kind === model.kind);
    if (beside !== undefined && !(model instanceof LearnedModel && model.isFirstOf(beside)))
      steps.push(
        `The shared model ${beside.name} will approve only what ${model.name} approves. If pq status then says that it holds back many records, train or remove it.`,
      );
  }
  return steps;
}
