/** Time for `follow` and `list`. A simulator gives them a clock of its own. */
import { pauseMs } from './overload.ts';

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

/** Waits before repetition number `repeated`, from 0. Throws the reason of `signal`. */
export async function backOff(clock: ReaderClock, repeated: number, signal: AbortSignal | undefined): Promise<void> {
  await within(clock, pauseMs(repeated, clock.random()), signal);
}
