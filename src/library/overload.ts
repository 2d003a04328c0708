/** Waiting for a node that refuses records because of load. */
import { isPqError } from '../errors.ts';

/** A call goes on trying for this time at least, also if it does not wait for a decision. Milliseconds. */
export const TRY_MS = 10_000;
/** Pause before a call is repeated. It doubles up to the second value. Milliseconds. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 2_000;

/** True if a node has refused a record because of load. The record was not taken, and may be sent again. */
export function isOverload(error: unknown): boolean {
  return isPqError(error) && /^(?:NODE_BUSY|RATE_LIMITED|MEMPOOL_FULL)$/.test(error.code);
}

/** Waits before repetition number `repeated`, from 0. The time is partly random, so that refused calls do not come back together. */
export function pause(repeated: number, signal: AbortSignal | undefined): Promise<void> {
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const ms = Math.min(PAUSE_MIN_MS * 2 ** repeated, PAUSE_MAX_MS);
  const timer = setTimeout(resolve, ms * (1 - Math.random() / 2));
  const onAbort = (): void => reject(signal?.reason);
  signal?.addEventListener('abort', onAbort);
  return promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', onAbort);
  });
}
