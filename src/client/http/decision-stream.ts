/** A stream of final decisions that outlives the nodes that it comes from, and one node that lies. It runs in a browser too. */

import { isPqError, PqError } from '../../common/errors.ts';
import { BEGINNING, parseCursor } from '../../protocol/cursor.ts';
import type { FinalOutcome } from '../outcome.ts';
import {
  cursorFrom,
  type DecisionSource,
  isTemporary,
  outOfOrder,
  proved,
  type SourceEvent,
  type StreamSource,
} from './decision-source.ts';
import type { FollowOptions } from './decisions.ts';
import { SILENCE_MS } from './http-node.ts';
import { backOff, REAL_CLOCK, type ReaderClock, within } from './reader-clock.ts';
import { Witness } from './witness.ts';

/** After so many milliseconds of waiting for a node, the witness is asked whether the node holds decisions back. */
const CHECK_MS = 5000;
/** Least time between two heartbeats that the witness is asked about, in milliseconds. */
const CLAIM_MS = 500;
/** With so many nodes, a stream waits for a witness. With fewer, the loss of one node would stop it. */
const NODES_TO_WAIT = 3;

export interface ReadingParts {
  /** The sources again, if they are different nodes whose rows are proved. Each then checks that another has left nothing out. */
  readonly witnesses?: readonly DecisionSource[] | undefined;
  readonly clock?: ReaderClock | undefined;
}

/** The state of one call of {@link followNodes}. */
interface Follower {
  readonly options: FollowOptions;
  readonly clock: ReaderClock;
  readonly witness: Witness | undefined;
  /** All decisions up to here were handed on. It is known from the start if there is a witness. */
  cursor: string | undefined;
}

/**
 * The decisions of one source after another, until the signal aborts. Throws only when all sources in a row have failed in a way that
 * does not pass.
 */
export async function* followNodes(
  sources: readonly StreamSource[],
  options: FollowOptions,
  { witnesses = [], clock = REAL_CLOCK }: ReadingParts = {},
): AsyncGenerator<FinalOutcome, void> {
  const { after, startMs, signal, onRetry, onWarning } = options;
  if (after !== undefined) parseCursor(after);
  const onFailed = (error: PqError): void => onRetry?.(error);
  const waits = witnesses.length >= NODES_TO_WAIT;
  const parts = { sources: witnesses, direction: 'after', clock, signal, waits, onFailed, onWarning } as const;
  const witness = witnesses.length > 1 ? new Witness(parts) : undefined;
  const follower: Follower = {
    options,
    clock,
    witness,
    cursor: after ?? (startMs === undefined ? undefined : BEGINNING),
  };
  try {
    if (follower.cursor === undefined && witness !== undefined) await advance(follower, await witness.start());
    for (let [turn, failures, refusals] = [0, 0, 0]; !signal?.aborted; turn++) {
      const steps = stepsOf(sources[turn % sources.length]!, follower);
      try {
        for (;;) {
          // An error of the program's own callback is no failure of a node.
          const step = await steps.next().then(({ value }) => value, nodeError);
          if (signal?.aborted) return;
          if (typeof step === 'string') await advance(follower, step);
          else if (step instanceof PqError) {
            refusals = isTemporary(step) ? 0 : refusals + 1;
            if (refusals >= sources.length) throw step;
            onRetry?.(step);
            break;
          } else {
            [follower.cursor, failures, refusals] = [step.cursor, 0, 0];
            yield step;
          }
        }
      } finally {
        await steps.return(undefined as never);
      }
      if (++failures % sources.length === 0) await backOff(clock, failures / sources.length - 1, signal);
    }
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
}

function nodeError(error: unknown): PqError {
  if (isPqError(error)) return error;
  throw error;
}

async function advance(follower: Follower, cursor: string): Promise<void> {
  follower.cursor = cursor;
  await follower.options.onProgress?.(cursor);
}

/** The next decisions of one node, and the cursors that the follower may move to without one. It ends with the reason to leave the node. */
async function* stepsOf(source: StreamSource, follower: Follower): AsyncGenerator<FinalOutcome | string, never> {
  const { witness, clock, options } = follower;
  /** The cursor of the newest heartbeat, and when the witness was last asked about one. */
  let [claimed, claimedMs] = ['', Number.NEGATIVE_INFINITY];
  let isFirst = true;
  for await (const event of eventsOf(source, follower)) {
    const { cursor } = follower;
    if (event.type === 'decision') {
      if (cursorFrom(source, event.outcome.cursor) <= (cursor ?? '')) throw outOfOrder(source);
      const outcome = await proved(source, event.outcome);
      const missed = await witness?.missedBefore(source, cursor, outcome, event.outcome.kind);
      yield missed ?? outcome;
      if (missed !== undefined) throw behind(source);
      continue;
    }
    if (event.type === 'heartbeat' && event.cursor !== undefined) claimed = cursorFrom(source, event.cursor);
    if (event.type === 'heartbeat' && event.warning !== undefined) options.onWarning?.(event.warning);
    if (claimed > (cursor ?? '') && (witness === undefined || clock.now() - claimedMs >= CLAIM_MS)) {
      const step = (await witness?.confirm(source, cursor!, claimed)) ?? claimed;
      claimedMs = clock.now();
      if (step !== cursor) yield step;
      if (typeof step !== 'string') throw behind(source);
    }
    if (event.type === 'check') {
      if (await witness?.isAhead(source, follower.cursor!)) throw behind(source);
      continue;
    }
    // A node that is cut off from the others is alive, and would send nothing for ever. It may still have older decisions to send.
    if (event.problem !== undefined && !isFirst)
      throw new PqError(event.problem, 'A node has a problem, and sends no decisions.');
    isFirst = false;
  }
  throw new PqError('API_UNREACHABLE', `${source.name} has ended its stream, or sends no events: is it still running?`);
}

/**
 * The events of a node, and a `check` after every {@link CHECK_MS} of waiting. It ends when the node sends no event for too long. Only
 * the time that is spent waiting for the node counts, because the program may be slow.
 */
async function* eventsOf(
  source: StreamSource,
  { cursor, clock, options: { signal } }: Follower,
): AsyncGenerator<SourceEvent | { readonly type: 'check' }, void> {
  const left = new AbortController();
  const until = AbortSignal.any([left.signal, ...(signal ? [signal] : [])]);
  const events = source.open(cursor, until)[Symbol.asyncIterator]();
  let next: Promise<IteratorResult<SourceEvent>> | undefined;
  try {
    for (let [silentMs, uncheckedMs] = [0, 0]; silentMs < SILENCE_MS;) {
      next ??= events.next();
      const startedMs = clock.now();
      const result = await within(clock, CHECK_MS - uncheckedMs, signal, next);
      if (result?.done) return;
      // A timer that comes late, as after a suspension of this process, says nothing about the node.
      const waitedMs = result === undefined ? CHECK_MS - uncheckedMs : clock.now() - startedMs;
      [silentMs, uncheckedMs] = [result === undefined ? silentMs + waitedMs : 0, uncheckedMs + waitedMs];
      if (result !== undefined) {
        next = undefined;
        yield result.value;
      }
      if (result !== undefined && uncheckedMs < CHECK_MS) continue;
      uncheckedMs = 0;
      yield { type: 'check' };
    }
  } finally {
    left.abort();
    // The node is left already, so the way in which its stream ends does not matter.
    void events.return?.().catch(() => undefined);
  }
}

function behind({ name }: StreamSource): PqError {
  return new PqError('NODE_BEHIND', `${name} has not sent a decision that another node has.`);
}
