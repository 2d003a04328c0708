/** Reads the lapsed proposals of several nodes. Each node knows only those that it has accepted. It runs in a browser too. */

import { isPqError } from '../../common/errors.ts';
import type { FinalOutcome, LapsedPage } from '../outcome.ts';
import { isTemporary } from './decision-source.ts';
import type { LapsedOptions } from './decisions.ts';
import type { HttpNode } from './http-node.ts';
import type { JsonProposal } from './json-outcome.ts';
import { REAL_CLOCK, within } from './reader-clock.ts';

/** Milliseconds between two rounds of a follower. */
const POLL_MS = 1000;

type LapsedSource = (after: string) => Promise<LapsedPage>;

interface JsonPage extends Partial<Omit<LapsedPage, 'outcomes'>> {
  readonly proposals?: readonly JsonProposal[];
}

export async function* lapsedOf(
  sources: readonly LapsedSource[],
  { after = '', follow = false, signal, onRetry }: LapsedOptions,
): AsyncGenerator<FinalOutcome, void> {
  let cursor = after;
  const failed = (error: unknown): undefined => {
    if (!follow || !isPqError(error) || !isTemporary(error)) throw error;
    onRetry?.(error);
  };
  try {
    for (let hasMore = true; hasMore || follow;) {
      if (!hasMore) await within(REAL_CLOCK, POLL_MS, signal);
      hasMore = false;
      for (const source of sources) {
        signal?.throwIfAborted();
        const page = await source(cursor).catch(failed);
        if (page === undefined) continue;
        yield* page.outcomes;
        cursor = page.cursor;
        hasMore ||= page.hasMore;
      }
    }
  } catch (error) {
    if (!follow || !signal?.aborted) throw error;
  }
}

/** No proof covers a lapse. So only its id, time and cursor are taken from the node, which cannot make it say `YES`. */
export function lapsedSourceOf(node: Pick<HttpNode, 'call'>, signal: AbortSignal | undefined): LapsedSource {
  return async (after) => {
    const page = await node.call<JsonPage>('ListLapsed', { after }, 0, signal);
    const outcomes = (page.proposals ?? []).map(
      ({ id, decideTime = '', cursor = after }): FinalOutcome => ({
        id,
        state: 'FINAL',
        act: 'NO',
        accepted: false,
        decision: 'EXPIRED',
        reason: 'TIMEOUT',
        confidence: 0,
        commit: 0,
        decidedMs: Date.parse(decideTime),
        cursor,
        verified: false,
      }),
    );
    return { outcomes, cursor: page.cursor ?? after, hasMore: page.hasMore === true };
  };
}
