/** Counts the calls and tokens of language models in the metrics, by the member whose record has caused them. */
import type { Model } from '../../agent/model.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import { fileNameOf } from '../../client/file-names.ts';
import type { Feature } from '../../node/feature.ts';
import { OWN_CLIENTS } from '../../records/budget.ts';
import type { FeatureHost } from '../host.ts';

/** The label for calls that serve neither a vote nor a review's slow model. */
const NO_MEMBER = '(none)';

export function costsFeature(core: FeatureHost): Feature {
  const { agent, review = {} } = core.parts;
  const reviewers = Object.values(review).flatMap(({ models }) => models ?? []);
  const memberOf = (owner: number): string => {
    const { committee, self } = core.consensus;
    return committee.validators[owner === OWN_CLIENTS ? (self ?? owner) : owner]?.name ?? NO_MEMBER;
  };
  const meter = (model: Model): void =>
    model.onCost?.((cost, amount, owner) => {
      const labels = [fileNameOf(model.name), memberOf(owner)];
      if (cost === 'calls') core.metrics.count('llm_calls_total', labels, amount);
      else core.metrics.count('llm_tokens_total', [...labels, cost], amount);
    });
  const meterAll = (): void => {
    const models = [agent, ...reviewers].flatMap((each) => each.models?.() ?? []);
    for (const model of [...models, ...(agent.shadowModels?.() ?? [])].flatMap(singleModelsOf)) meter(model);
  };
  return {
    recovered() {
      for (const reviewer of reviewers) reviewer.onPolicy?.(meterAll);
      meterAll();
    },
    onPolicy: meterAll,
  };
}
