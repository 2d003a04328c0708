/** Waiting for a node that refuses calls because of load, because of a temporary veto, or because it is starting. */

import { isRetried } from '../../common/codes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Outcome } from '../outcome.ts';
import type { ProposeOptions } from './decisions.ts';
import { pauseMs, REAL_CLOCK, within } from './reader-clock.ts';

/** A call goes on trying for this time at least, also if it does not wait for a decision. Milliseconds. */
export const TRY_MS = 10_000;

/** True if a node has refused a record for now, because of load or a veto. The record was not taken, and may be sent again. */
export function isOverload(error: unknown): boolean {
  return isPqError(error) && (isRetried(error.code, 'load') || isTemporaryVeto(error));
}

/** True if the record competes with undecided ones, or the node lacks a window. Only the same node may get the record again. */
export function isTemporaryVeto(error: unknown): boolean {
  return isPqError(error, 'VETO_UNKNOWN') && (error.data.status === 503 || error.data.isTemporary === true);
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
  return within<void>(REAL_CLOCK, Math.round(pauseMs(repeated, random)), signal);
}

/** Repeats `call` while it is refused for now, for `timeoutMs` and at least {@link TRY_MS}. It gets the rest of `timeoutMs`. */
export function despiteOverload<Result>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  call: (leftMs: number) => Promise<Result>,
): Promise<Result> {
  const callWithRest = (passedMs: number): Promise<Result> => call(Math.max(0, timeoutMs - passedMs));
  return despite(isOverload, Math.max(timeoutMs, TRY_MS), signal, callWithRest);
}

/** True for a `NO` that comes only from other records in flight. It does not stand, so the same record is judged again. */
export function hasCompeted({ act, cause }: Outcome): boolean {
  return act === 'NO' && cause?.code === 'COMPETING';
}

/** Repeats `call` while {@link hasCompeted}. It gets the rest of `timeoutMs`. A chosen expiry may give the same id again, and is not repeated. */
export async function despiteRivals(
  timeoutMs: number,
  { signal, expiryMs }: Pick<ProposeOptions, 'signal' | 'expiryMs'>,
  call: (leftMs: number) => Promise<Outcome>,
): Promise<Outcome> {
  const endMs = performance.now() + timeoutMs;
  let outcome = await call(timeoutMs);
  for (let tries = 1; hasCompeted(outcome) && outcome.key !== undefined && expiryMs === undefined; tries++) {
    if (performance.now() + pauseMs(tries, 0) >= endMs) break;
    await pause(tries, signal);
    outcome = await call(Math.max(0, Math.ceil(endMs - performance.now())));
  }
  return outcome;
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
