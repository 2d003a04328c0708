import type { Committee } from '../protocol/committee/committee.ts';
import { MAX_LEADERS_PER_ROUND } from '../protocol/constants.ts';
import { UsageError } from './exit.ts';

export type ConsensusRules = Committee['rules'];

/** The consensus rules of a new network: flags, help text and parser, as `Command.option` takes them. */
export const CONSENSUS_OPTION = [
  '--consensus <3|2>',
  `consensus rules of a new network; 3 answers sooner, with at most ${MAX_LEADERS_PER_ROUND} validators; default: 2`,
  consensusRules,
] as const;

/** Throws `USAGE_CONSENSUS`. */
export function consensusRules(text: string): ConsensusRules {
  if (text === '2' || text === '3') return Number(text) as ConsensusRules;
  throw new UsageError('USAGE_CONSENSUS', `--consensus takes 3 or 2, not ${JSON.stringify(text)}.`);
}
