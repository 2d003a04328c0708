/** Asks the members of a rehearsal. A window with `only` needs the decision on each row before the next row is judged. */
import type { Agent } from '../../agent/agent.ts';
import { MAX_TIMEOUT_PHASE_MS } from '../../agent/limits.ts';
import { type Opinion, VERDICT } from '../../agent/opinion.ts';
import type { Answers } from '../../agent/vote/answers.ts';
import { voteOn } from '../../agent/vote/ballot.ts';
import { PqError } from '../../common/errors.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { OPERATOR } from '../../records/budget.ts';
import type { ProposalData } from '../../records/proposals.ts';
import type { Outcome } from '../../records/windows/window-set.ts';
import { BATCH_MS } from '../model/file.ts';
import { decide, type Rule } from './count.ts';

export interface Network {
  /** Several members may share an agent. */
  readonly members: readonly { readonly agent: Agent }[];
  readonly committee: Committee;
  readonly ruleFor: (kind: string) => Rule;
}

/** Throws `MODEL_LATE`. */
export async function ask(agent: Agent, items: readonly ProposalData[]): Promise<Answers> {
  const asked = await agent.ask(items, MAX_TIMEOUT_PHASE_MS, OPERATOR, BATCH_MS);
  if (asked === null) throw new PqError('MODEL_LATE', 'The models are too slow for this table: use fewer rows.');
  return asked.answers;
}

/** Each member votes by its agent's thresholds. The first one sees `own`. Throws `MODEL_LATE`. */
export async function outcomeIn(
  network: Network,
  own: ProposalData,
  foreign: ProposalData,
): Promise<Outcome | undefined> {
  const agents = network.members.map(({ agent }) => agent);
  const byAgent = new Map<Agent, Opinion>();
  for (const agent of new Set(agents)) {
    const answers = await ask(agent, [agent === agents[0] ? own : foreign]);
    const opinion = voteOn(answers, agent.confidence, agent.configuredThresholds(own.kind));
    byAgent.set(agent, opinion);
  }
  const opinions = agents.map((agent) => byAgent.get(agent)!);
  const [verdict] = decide(network.ruleFor(own.kind), network.committee, opinions);
  if (verdict === VERDICT.ABSTAIN) return undefined;
  return verdict === VERDICT.APPROVE ? 'approved' : 'rejected';
}
