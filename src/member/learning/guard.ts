/**
 * One liar can plant a back door in a shared model, and a marked record's score then outweighs the mean with other models. A guard is a
 * part of the vote that the shared model cannot outvote: forests, or a model of the member's own with `combine: worst`.
 */
import type { Agent } from '../../agent/agent.ts';
import { takesWorst } from '../../agent/combine.ts';
import type { Model } from '../../agent/model.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import { UntrainedModel } from '../../agent/untrained-model.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import type { DecisionRules } from '../../protocol/types.ts';
import { ANY_KIND, judgesOf } from '../../records/proposals.ts';
import { LearnedModel } from './learned-model.ts';

export interface GuardFacts {
  readonly agent: Pick<Agent, 'models' | 'config' | 'isSharing'>;
  /** The kinds in the setting `forests`. */
  readonly forestKinds: readonly string[];
  /** The settings of these names. */
  readonly learn?: string | undefined;
  readonly privacy?: unknown;
  readonly decide: DecisionRules | undefined;
}

/** A warning if the member's votes rest on this shared model, or are set up to, and it has no guard. */
export function unguardedWarning(spec: SharedModelSpec, facts: GuardFacts): string | undefined {
  const { agent, forestKinds, learn, privacy, decide } = facts;
  const { name, kind } = spec;
  const standsIn = (model: Model): boolean =>
    singleModelsOf(model).some(
      (each) => each instanceof UntrainedModel || (each instanceof LearnedModel && each.isFirstOf(spec)),
    );
  const models = judgesOf(agent.models(), kind);
  // With forests, the table may be of another kind.
  const restsOnIt = models.some(standsIn) || (learn !== undefined && forestKinds.length === 0) || agent.isSharing(kind);
  const hasForests = forestKinds.some((each) => kind === each || kind === ANY_KIND) && !readsOnlyText(spec);
  const hasOwnModel = takesWorst(agent.config.combine, kind) && !models.every(standsIn);
  if (!restsOnIt || hasForests || hasOwnModel) return undefined;
  const { needsOwnModel, lines } = guardFor(spec, privacy === undefined && decide?.[kind] !== 'pooled');
  const advice = [...(needsOwnModel ? ['a model of your own'] : []), ...lines].join(' and ');
  return `One lying member can make the shared model ${name} approve bad records, and this validator has no guard against that. Add ${advice} (docs/learning.md#one-liar-can-plant-a-back-door).`;
}

/** The guard that suits a model, with its lines of `config.yaml`. `unused`: columns of the table that live records may lack. */
export function guardFor(
  spec: SharedModelSpec,
  mayUseForests: boolean,
  unused: readonly string[] = [],
): { needsOwnModel: boolean; lines: string[] } {
  const { kind } = spec;
  const ignore = unused.length === 0 ? '' : `ignore: ${JSON.stringify(unused)}`;
  if (mayUseForests && kind !== ANY_KIND && !readsOnlyText(spec))
    return { needsOwnModel: false, lines: [`forests: {${kind}: {${ignore}}}`, `review: {${kind}: {}}`] };
  return { needsOwnModel: true, lines: [`combine: {${kind === ANY_KIND ? "'*'" : kind}: worst}`] };
}

/** Forests read no free text. */
function readsOnlyText({ features }: SharedModelSpec): boolean {
  return (features.type === 'joined' ? features.parts : [features]).every(({ type }) => type === 'ngrams');
}
