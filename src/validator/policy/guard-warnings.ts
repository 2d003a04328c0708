/** Finds settings with which a model cannot stop a record, although the operator has written `combine: worst`. */

import { takesWorst } from '../../agent/combine.ts';
import type { AgentConfig } from '../../agent/config.ts';
import type { Model } from '../../agent/model.ts';
import type { Thresholds } from '../../agent/thresholds.ts';
import { ANY_KIND, entryFor } from '../../records/proposals.ts';

export function guardWarnings(
  { combine = {}, thresholds = {} }: Partial<AgentConfig>,
  models: readonly Model[],
): string[] {
  const byKind = Map.groupBy(models, ({ kind }) => kind);
  const unused = Object.keys(combine).find((kind) => kind !== ANY_KIND && !byKind.has(kind));
  // A card with the kind `*` says that the model is meant for the other kinds.
  const kindless = byKind.get(ANY_KIND)?.find(({ source }) => source?.card?.kind !== ANY_KIND);
  byKind.delete(ANY_KIND);
  return [...byKind].flatMap(([kind, own]) => {
    if (unused !== undefined && own.length > 1 && entryFor(combine, kind) === undefined)
      return `The setting combine names the kind ${unused}, which has no model, and not ${kind}: check the spelling.`;
    if (!takesWorst(combine, kind)) return [];
    const loosened = own.length > 1 && own.find((model) => isLooser(entryFor(thresholds, kind), model.thresholds));
    return [
      loosened &&
        `The setting thresholds replaces the stricter ones of the model ${loosened.name}. With combine: worst, put each model's thresholds into its card, and remove the setting for ${kind}.`,
      kindless &&
        `The model ${kindless.name} is not asked about ${kind}, which has its own models. If it must approve too, give it "kind": "${kind}" in its card.`,
    ].filter((warning) => typeof warning === 'string');
  });
}

function isLooser(set: Thresholds | undefined, stated: Thresholds | undefined): boolean {
  return set !== undefined && stated !== undefined && set.approveBelow > stated.approveBelow;
}
