import { consensusRules } from '../../src/cli/consensus-option.ts';
import type { ConsensusRules } from '../../src/home/new-genesis.ts';
import { MAX_LEADERS_PER_ROUND } from '../../src/protocol/constants.ts';

/** The consensus rules of a benchmark's network. The environment chooses them, because all of its processes must agree. */
export function consensusFor(validators: number): ConsensusRules {
  return consensusRules(process.env.BENCH_CONSENSUS ?? (validators <= MAX_LEADERS_PER_ROUND ? '3' : '2'));
}
