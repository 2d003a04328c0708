/** Keeps a record that may have frozen or ended an earlier process out of reviews, trials, track records and explanations. */
import { isAsked } from '../../agent/modules.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import { judgesOf } from '../../records/proposals.ts';
import type { FeatureHost } from '../host.ts';
import type { Policies } from './policies.ts';

/** `asked`: the judges that would get the record. Default: all. */
export type IsWithheld = (decision: ArchivedDecision | undefined, asked?: 'all' | 'models') => boolean;

/**
 * A record is withheld if it expired before the start, and this member has never formed an opinion on it. But if the other members have
 * judged it, only the operator's own code is in doubt. So a validator without such code still judges the cases that it has missed.
 * `originalOf`: for a record that was proposed again after a ruling, the decision on which the models were asked.
 */
export function withholdingBy(
  { expired, consensus }: FeatureHost,
  policies: Policies | undefined,
  originalOf: (decision: ArchivedDecision) => ArchivedDecision,
): IsWithheld {
  return (given, asked = 'all') => {
    if (policies === undefined || given === undefined) return false;
    const decision = originalOf(given);
    if (!expired.has(decision.entry.expiryMs)) return false;
    const { decided, entry, kind } = decision;
    const { agent, votes } = policies;
    const models = [...judgesOf(agent.models(), kind), ...agent.shadowModels()].flatMap(singleModelsOf);
    const hasOwnCode =
      models.some(({ source, address }) => source === undefined && address === undefined) ||
      (asked === 'all' && agent.policy.modules.some((module) => !module.verdict && isAsked(module, kind)));
    if (decided.reason !== 'TIMEOUT' && !hasOwnCode) return false;
    const own = consensus.committee.validators[consensus.self ?? -1]?.name;
    if (decision.votes.some(({ validator }) => validator === own)) return false;
    const logged = votes.near(decided.id, entry.commit);
    return logged === undefined || logged.details?.check !== undefined;
  };
}
