/** A stream of final decisions that outlives the nodes that it comes from. It runs in a browser too. */
import type { DecisionEvent, Heartbeat } from '../api/event-feed.ts';
import { FIRST_TIME_MS, LAST_TIME_MS } from '../api/limits.ts';
import type { DecisionQuery, FinalOutcome } from '../api/outcome.ts';
import type { HttpNode } from '../client/http-node.ts';
import { isPqError, PqError } from '../errors.ts';
import { parseCursor } from '../protocol/cursor.ts';
import type { FollowOptions } from './decisions.ts';
import { eventsIn } from './event-stream.ts';
import type { JsonProposal } from './json-outcome.ts';
import { pause } from './overload.ts';

/** Codes after which the same node may deliver later. `API_ANSWER` is the error page of a proxy whose node is down. */
const TEMPORARY =
  /^(?:API_UNREACHABLE|API_ANSWER|NODE_|CLOCK_SKEW|HISTORY_PRUNED|SIGNER_|OWN_|ARCHIVE_DAMAGED|PROOF_NONE)/;

/** Opens the stream of one node. It ends only with an error. */
export type StreamSource = (after: string | undefined) => AsyncIterable<DecisionEvent | Heartbeat>;

/**
 * The decisions of one source after another, until the signal aborts. Throws only when all sources in a row have failed in a way that
 * does not pass.
 */
export async function* followNodes(
  sources: readonly StreamSource[],
  { after, signal, onRetry }: FollowOptions,
): AsyncGenerator<FinalOutcome, void> {
  if (after !== undefined) parseCursor(after);
  let cursor = after;
  /** The ids of the last commit. Most proofs show only the commit, so a node could repeat a decision under a later position. */
  let last = { commit: 0, ids: new Set<string>() };
  for (let [turn, failures, refusals] = [0, 0, 0]; !signal?.aborted; turn++) {
    try {
      let isFirst = true;
      for await (const event of sources[turn % sources.length]!(cursor)) {
        if (signal?.aborted) return;
        if (event.type === 'heartbeat') {
          // Only a decision moves a known cursor, because no proof covers a heartbeat.
          cursor ??= event.cursor;
          if (!isFirst) requireReady(event);
          isFirst = false;
          continue;
        }
        const { outcome } = event;
        if (outcome.cursor <= (cursor ?? '') || last.ids.has(outcome.id)) {
          throw new PqError('PROOF_MISMATCH', 'A node has sent a decision twice, or out of order: use another node.');
        }
        if (outcome.commit !== last.commit) last = { commit: outcome.commit, ids: new Set() };
        last.ids.add(outcome.id);
        [cursor, failures, refusals] = [outcome.cursor, 0, 0];
        yield outcome;
      }
    } catch (error) {
      if (signal?.aborted) return;
      if (!isPqError(error)) throw error;
      refusals = TEMPORARY.test(error.code) ? 0 : refusals + 1;
      if (refusals >= sources.length) throw error;
      onRetry?.(error);
    }
    if (++failures % sources.length === 0) await pause(failures / sources.length - 1, signal).catch(() => undefined);
  }
}

/** A node that is cut off from the others is alive, and would send nothing for ever. */
function requireReady({ problem }: Heartbeat): void {
  if (problem !== undefined) throw new PqError(problem, 'A node has a problem, and sends no decisions.');
}

/** The stream of a node's API. */
export function streamOf(
  node: HttpNode,
  query: FollowOptions,
  outcomeOf: (answer: JsonProposal) => Promise<FinalOutcome>,
): StreamSource {
  return async function* (after) {
    const fields = Object.entries(requestOf({ ...query, after })).map(([name, value]) => [name, String(value)]);
    const chunks = node.events({ topics: 'decision', ...Object.fromEntries(fields) }, query.signal);
    for await (const { type, data } of eventsIn(chunks)) {
      if (type === 'heartbeat') yield { ...(data as Heartbeat), type };
      else if (type === 'decision') yield { type, outcome: await outcomeOf(data as JsonProposal) };
    }
  };
}

/** The given fields of a query, as `List` and `Watch` take them. Throws `LIST_FILTER`. */
export function requestOf(query: DecisionQuery): Record<string, string | boolean> {
  const { kind, key, decision, proposer, after, votes, proof, startMs, endMs } = query;
  const fields = {
    kind,
    key,
    decision,
    proposer,
    after,
    votes,
    proof,
    startTime: timeOf(startMs),
    endTime: timeOf(endMs),
  };
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  // The API reads an empty field as one that was not given, and would answer with all decisions.
  const empty = given.find(([, value]) => value === '' || value === null)?.[0];
  if (empty === undefined) return Object.fromEntries(given) as Record<string, string | boolean>;
  throw new PqError('LIST_FILTER', `The field ${empty} is empty: give it a value, or leave it out.`);
}

function timeOf(ms: number | undefined): string | undefined {
  if (ms === undefined) return undefined;
  // No decision lies outside the years that the API can name, so the nearest of their moments selects the same ones.
  if (Number.isFinite(ms))
    return new Date(Math.min(Math.max(Math.ceil(ms), FIRST_TIME_MS), LAST_TIME_MS)).toISOString();
  throw new PqError('LIST_FILTER', 'A time is a number of milliseconds since 1970, such as Date.now().');
}
