import { setTimeout as delay } from 'node:timers/promises';

/** For a machine that has other things to do. */
const DEADLINE_MS = 120_000;
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 2000;

/** A wrong answer. No later answer makes up for it, so {@link eventually} does not try again. */
export class Violation extends Error {}

/** Repeats `attempt` until it does not throw. After the deadline, it fails with `what` and the last error. */
export async function eventually<Result>(what: string, attempt: () => Promise<Result>): Promise<Result> {
  const endMs = performance.now() + DEADLINE_MS;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(1.5 * pauseMs, LONGEST_PAUSE_MS)) {
    try {
      return await attempt();
    } catch (cause) {
      const { message } = cause as Error;
      if (cause instanceof Violation) throw new Violation(`${what}: ${message}`, { cause });
      if (performance.now() > endMs) throw new Violation(`not within ${DEADLINE_MS / 1000} s: ${what}: ${message}`);
    }
    await delay(pauseMs);
  }
}
