/**
 * The parameters and stakes that endanger a network. The protocol's bounds allow them, and must stay because released validators share them.
 * A change is itself a proposal, so a value under which no proposal is approved can never be undone.
 */
import { DEFAULT_AGENT_CONFIG } from '../../agent/config.ts';
import { DEFAULT_EXPIRY_MS } from '../../client/limits.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { loadKernels } from '../../kernels/load.ts';
import { namesOf, stakeOf } from '../../node/disaster/plan.ts';
import { longestTimeoutPhase } from '../../node/drive/time-limit.ts';
import { type Committee, committeeAfter } from '../../protocol/committee/committee.ts';
import type { Members } from '../../protocol/committee/members.ts';
import { Terminal } from '../ui/terminal.ts';

/** A node takes proposals that last up to half of `maxExpiryMs`. */
const CLIENTS_EXPIRY_MS = 2 * DEFAULT_EXPIRY_MS;
/** A change gets a third of `maxExpiryMs` to be decided. */
const LEAST_EXPIRY_MS = 6_000;
/** A validator gets half of `openMs` to look a change up in its approvals. */
const LEAST_OPEN_MS = 200;
const NO_WAY_BACK = 'A change back may expire too, and the network then stops for good.';

export interface Risk {
  readonly message: string;
  /** True if the network may be unable to undo the change. */
  readonly isFinal: boolean;
}

/** The risks that a change makes worse. `absent`: the names of the members that do not sign now, as far as known. */
export function risksOf(before: Committee, next: Members, absent: readonly string[] = []): Risk[] {
  const { maxExpiryMs, openMs, requiredVotesPerMille } = next.parameters;
  const risks = [
    maxExpiryMs < before.parameters.maxExpiryMs && shortLifetime(maxExpiryMs),
    openMs < before.parameters.openMs && shortWindow(openMs),
    requiredVotesPerMille > before.parameters.requiredVotesPerMille &&
      highShare(committeeAfter(loadKernels(), before, next, before.origin), absent),
    largeStakes(before, next),
  ];
  return risks.filter((risk) => risk !== false);
}

/** Prints the risks as warnings. Throws `COMMITTEE_PAUSE` for one that may be final, unless it `isAllowed`. */
export function reportRisks(risks: readonly Risk[], isAllowed: boolean): void {
  for (const { message, isFinal } of risks) {
    if (isFinal && !isAllowed) throw new UsageError('COMMITTEE_PAUSE', `${message} To risk that, give --allow-pause.`);
    const code = isFinal ? 'COMMITTEE_PAUSE' : 'UPGRADE_PARAMETERS';
    new Terminal(process.stderr, process.env).line(harmless(`warning ${code}: ${message}`));
  }
}

function shortLifetime(ms: number): Risk | false {
  if (ms >= CLIENTS_EXPIRY_MS) return false;
  const message = `With maxExpiryMs of ${ms} milliseconds, nodes refuse records that have the default expiry, which needs ${CLIENTS_EXPIRY_MS}.`;
  if (ms >= LEAST_EXPIRY_MS) return { message, isFinal: false };
  return { message: `${message} If you mean seconds, write maxExpiryMs=${ms}s. ${NO_WAY_BACK}`, isFinal: true };
}

function shortWindow(ms: number): Risk | false {
  const limit = longestTimeoutPhase(ms);
  if (limit >= DEFAULT_AGENT_CONFIG.timeoutPhase) return false;
  const message = `With openMs of ${ms} milliseconds, models get at most ${limit} for a record, which is less than the default timeoutPhase.`;
  if (ms >= LEAST_OPEN_MS) return { message, isFinal: false };
  return { message: `${message} If you mean seconds, write openMs=${ms}s. ${NO_WAY_BACK}`, isFinal: true };
}

/** The members without which nothing is approved. */
function vitalIn({ validators }: Members, perMille: number): Members['validators'] {
  const total = stakeOf(validators);
  return validators.filter(({ stake }) => 3 * stake >= total || 1000 * (total - stake) < perMille * total);
}

function largeStakes(before: Members, next: Members): Risk | false {
  const { requiredVotesPerMille: perMille } = before.parameters;
  const known = vitalIn(before, perMille).map(({ name }) => name);
  // A higher share of the votes has a warning of its own.
  const vital = vitalIn(next, Math.min(perMille, next.parameters.requiredVotesPerMille));
  if (known.length === before.validators.length || vital.every(({ name }) => known.includes(name))) return false;
  const message = `After this change, each of these stops all approvals by being down: ${namesOf(vital)}. To avoid that, spread the stake more evenly, or add a member.`;
  return { message, isFinal: false };
}

function highShare({ validators, total, quorum, requiredVotes }: Committee, absent: readonly string[]): Risk | false {
  const needs = `After this change, every record and every further change needs the approval of ${requiredVotes} of ${total} stake.`;
  const missing = validators.filter(({ name }) => absent.includes(name));
  const isNewlyNeeded = (stake: number): boolean => total - stake < requiredVotes && total - stake >= quorum;
  if (isNewlyNeeded(stakeOf(missing)))
    return { message: `${needs} Nothing is approved until these sign again: ${namesOf(missing)}.`, isFinal: true };
  const needed = validators.filter(({ stake }) => isNewlyNeeded(stake));
  if (needed.length === 0) return false;
  const message = `${needs} So each of these can stop all approvals by being down, and can prevent its own removal: ${namesOf(needed)}.`;
  return { message, isFinal: false };
}
