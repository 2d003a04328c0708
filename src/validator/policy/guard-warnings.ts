/** Finds settings with which a model cannot stop a record, or approves one past the other parts. */

import type { AgentConfig } from '../../agent/config.ts';
import type { Model } from '../../agent/model.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import { ANY_KIND, entryFor } from '../../records/proposals.ts';

/** For a rehearsal without a policy's folder. A validator refuses a misspelt kind. */
export function guardWarnings({ combine = {} }: Partial<AgentConfig>, models: readonly Model[]): string[] {
  const byKind = Map.groupBy(models, ({ kind }) => kind);
  const unused = Object.keys(combine).find((kind) => kind !== ANY_KIND && !byKind.has(kind));
  byKind.delete(ANY_KIND);
  return [...byKind].flatMap(([kind, own]) => {
    if (unused !== undefined && own.length > 1 && entryFor(combine, kind) === undefined)
      return `The setting combine names the kind ${unused}, which has no model, and not ${kind}: check the spelling.`;
    return [];
  });
}

/** A model without a kind approves a misspelt kind past the parts of the right one. `guarded`: the kinds of the parts that can stop a record. */
export function kindlessFaults(models: readonly Model[], guarded: readonly string[]): string[] {
  // A development network adds its model of payments unasked.
  const ofModels = models.map(({ kind }) => kind).filter((kind) => kind !== PAYMENT_DATA);
  const named = [...guarded, ...ofModels].find((kind) => kind !== ANY_KIND);
  const general = named === undefined ? [] : models.filter(({ kind }) => kind === ANY_KIND).flatMap(singleModelsOf);
  return general
    .filter((model) => model.isKindless)
    .map(
      ({ name }) =>
        `The model ${name} names no kind, so it would approve a record with a misspelt kind past all that guards ${named}. Write "kind": "${named}" into its card, or "kind": "*" if it is meant for all other kinds.`,
    );
}
