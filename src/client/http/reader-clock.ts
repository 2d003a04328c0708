/** Time for calls that wait or repeat. A simulator gives `follow` and `list` a clock of its own. */

/** Pause before a call is repeated. It doubles up to the second value. Milliseconds. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 2_000;

export interface ReaderClock {
  /** Milliseconds that never go back. */
  now(): number;
  /** Calls `callback` after `ms`, unless the returned function is called first. */
  after(ms: number, callback: () => void): () => void;
  /** From 0 to 1. It spreads the retries of many clients. */
  random(): number;
}

export const REAL_CLOCK: ReaderClock = {
  now: () => performance.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
  random: () => Math.random(),
};

/** The result of `waiting`, or undefined after `ms`. Throws the reason of `signal`. */
export function within<Result>(
  clock: ReaderClock,
  ms: number,
  signal: AbortSignal | undefined,
  waiting?: Promise<Result>,
): Promise<Result | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<Result | undefined>();
  const cancel = clock.after(ms, () => resolve(undefined));
  const onAbort = (): void => reject(signal?.reason);
  if (signal?.aborted) onAbort();
  signal?.addEventListener('abort', onAbort);
  waiting?.then(resolve, reject);
  return promise.finally(() => {
    cancel();
    signal?.removeEventListener('abort', onAbort);
  });
}

/** Milliseconds before repetition number `repeated`, from 0. `random`, from 0 to 1, keeps refused calls from coming back together. */
export function pauseMs(repeated: number, random: number): number {
  return Math.min(PAUSE_MIN_MS * 2 ** repeated, PAUSE_MAX_MS) * (1 - random / 2);
}

/** Waits before repetition number `repeated`, from 0. Throws the reason of `signal`. */
export async function backOff(clock: ReaderClock, repeated: number, signal: AbortSignal | undefined): Promise<void> {
  await within(clock, pauseMs(repeated, clock.random()), signal);
}
