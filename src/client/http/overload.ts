/** Waiting for a node that refuses calls because of load, or because it is starting. */

import { isRetried } from '../../codes.ts';
import { isPqError } from '../../errors.ts';

/** A call goes on trying for this time at least, also if it does not wait for a decision. Milliseconds. */
export const TRY_MS = 10_000;
/** Pause before a call is repeated. It doubles up to the second value. Milliseconds. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 2_000;

/** True if a node has refused a record because of load. The record was not taken, and may be sent again. */
export function isOverload(error: unknown): boolean {
  return isPqError(error) && isRetried(error.code, 'load');
}

/** Milliseconds before repetition number `repeated`, from 0. `random`, from 0 to 1, keeps refused calls from coming back together. */
export function pauseMs(repeated: number, random: number): number {
  return Math.min(PAUSE_MIN_MS * 2 ** repeated, PAUSE_MAX_MS) * (1 - random / 2);
}

const jitters = new WeakMap<object, number>();

/** A random number for {@link pauseMs}. The records of one call get the same error, so they come back together and share a call again. */
export function jitterOf(error: unknown): number {
  if (!isPqError(error)) return Math.random();
  if (!jitters.has(error)) jitters.set(error, Math.random());
  return jitters.get(error)!;
}

/** Waits for {@link pauseMs}. */
export function pause(repeated: number, signal: AbortSignal | undefined, random = Math.random()): Promise<void> {
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, Math.round(pauseMs(repeated, random)));
  const onAbort = (): void => reject(signal?.reason);
  signal?.addEventListener('abort', onAbort);
  return promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', onAbort);
  });
}

/** Repeats `call` while it is refused because of load, for `timeoutMs` and at least {@link TRY_MS}. It gets the rest of `timeoutMs`. */
export function despiteOverload<Result>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  call: (leftMs: number) => Promise<Result>,
): Promise<Result> {
  const callWithRest = (passedMs: number): Promise<Result> => call(Math.max(0, timeoutMs - passedMs));
  return despite(isOverload, Math.max(timeoutMs, TRY_MS), signal, callWithRest);
}

/** Repeats `call` for `timeoutMs` while the node answers that it is starting. Its port opens before it has read its store. */
export function despiteStart<Result>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  call: () => Promise<Result>,
): Promise<Result> {
  return despite((error) => isPqError(error, 'NODE_STARTING'), timeoutMs, signal, call);
}

async function despite<Result>(
  isPassing: (error: unknown) => boolean,
  limitMs: number,
  signal: AbortSignal | undefined,
  call: (passedMs: number) => Promise<Result>,
): Promise<Result> {
  const startedMs = performance.now();
  for (let repeated = 0; ; repeated++) {
    try {
      return await call(Math.floor(performance.now() - startedMs));
    } catch (error) {
      if (!isPassing(error) || performance.now() - startedMs >= limitMs) throw error;
      await pause(repeated, signal);
    }
  }
}
