/** The time that models get (`timeoutPhase`, a local setting) must fit into the voting window (`openMs`, agreed by all validators). */
import { LIMITS_PER_WINDOW } from '../../agent/limits.ts';
import { PqError } from '../../common/errors.ts';
import { DEFAULT_PARAMETERS } from '../../protocol/committee/genesis.ts';
import type { Log } from '../log.ts';

/** Some decisions wait for the end of the window, so it must end before a record with the default expiry does. Milliseconds. */
const LONGEST_USEFUL_OPEN_MS = 20_000;

/** The voting window for a new network whose models get `timeoutPhase`. Both are in milliseconds. */
export function openMsFor(timeoutPhase: number): number {
  const roomy = Math.min(LIMITS_PER_WINDOW * timeoutPhase, LONGEST_USEFUL_OPEN_MS);
  return Math.ceil(Math.max(DEFAULT_PARAMETERS.openMs, roomy, 2 * timeoutPhase));
}

/** The largest `timeoutPhase` for a voting window. With a larger one, votes on other validators' proposals would come too late. */
export function longestTimeoutPhase(openMs: number): number {
  return openMs / 2;
}

/** Throws `CONFIG_TIMEOUT_PHASE` if `timeoutPhase` does not fit into the voting window. */
export function checkTimeoutPhase(timeoutPhase: number, openMs: number): void {
  const limit = longestTimeoutPhase(openMs);
  if (timeoutPhase <= limit) return;
  const wanted = openMsFor(timeoutPhase);
  const message =
    `timeoutPhase is ${timeoutPhase} ms, but the network's voting window (openMs) of ${openMs} ms allows at most ${limit}. ` +
    `Lower timeoutPhase, or widen the window: --open-ms ${wanted} for a new network, ` +
    `pq committee propose --parameter openMs=${wanted} for one that runs.`;
  throw new PqError('CONFIG_TIMEOUT_PHASE', message, { timeoutPhase, limit, openMs });
}

/**
 * Returns a function that gives the time limit in force. An upgrade or `agent.configure` can make `timeoutPhase` too large while the node
 * runs. The limit is then lower than the setting, and the log says so once.
 */
export function timeLimitOf(timeoutPhase: () => number, openMs: () => number, log: Log): () => number {
  let warnedOf = 0;
  return () => {
    const [wanted, limit] = [timeoutPhase(), longestTimeoutPhase(openMs())];
    if (wanted <= limit) return wanted;
    if (warnedOf !== limit) {
      const message = `timeoutPhase is ${wanted} ms, but the voting window (openMs) of ${openMs()} ms allows the models only ${limit} ms.`;
      log({ level: 'warn', code: 'CONFIG_TIMEOUT_PHASE', message });
    }
    warnedOf = limit;
    return limit;
  };
}
