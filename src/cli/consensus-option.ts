import { UsageError } from '../common/errors.ts';
import type { ConsensusRules } from '../home/new-genesis.ts';
import { MAX_LEADERS_PER_ROUND } from '../protocol/constants.ts';

/** The consensus rules of a new network: flags, help text and parser, as `Command.option` takes them. */
export const CONSENSUS_OPTION = [
  '--consensus <3|2>',
  `consensus rules of a new network; default: 3, or 2 with more than ${MAX_LEADERS_PER_ROUND} validators`,
  consensusRules,
] as const;

/** Throws `USAGE_CONSENSUS`. */
export function consensusRules(text: string): ConsensusRules {
  if (text === '2' || text === '3') return Number(text) as ConsensusRules;
  throw new UsageError('USAGE_CONSENSUS', `--consensus takes 3 or 2, not ${JSON.stringify(text)}.`);
}
