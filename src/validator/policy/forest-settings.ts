/** Checks the setting `forests` against the other settings and the network. */
import { PqError } from '../../common/errors.ts';
import type { DecisionRules } from '../../protocol/types.ts';
import type { Settings } from '../settings.ts';

/** Returns warnings. `decide`: the decision rules of the genesis document. Throws `CONFIG_FORESTS`. */
export function checkForests({ forests = {}, privacy, review = {} }: Settings, decide: DecisionRules = {}): string[] {
  return Object.entries(forests).flatMap(([kind, { alone = 'review' }]) => {
    if (privacy !== undefined) {
      const message =
        'A forest has no differential privacy, and can reveal the records that the setting privacy protects: remove the setting forests.';
      throw new PqError('CONFIG_FORESTS', message, { kind });
    }
    if (alone === 'review' && decide[kind] === 'pooled') {
      const message = `Records of kind ${kind} are decided by pooled score, where an abstention can help to approve. Forests then need alone: reject, with which one lying member can have a chosen record rejected (docs/forests.md).`;
      throw new PqError('CONFIG_FORESTS', message, { kind });
    }
    if (alone === 'reject' || Object.hasOwn(review, kind)) return [];
    return `Records of kind ${kind} that only one member's forest stops need a review, or they expire: every member needs review: {${kind}: {}}.`;
  });
}
