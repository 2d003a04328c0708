import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Heartbeat, NodeEvent } from '../client/events.ts';
import { HEARTBEAT_MS, MAX_UNREAD_EVENTS, PROGRESS_MS } from '../client/limits.ts';
import { type NodeProblem, TOPICS, type Topic } from '../client/messages.ts';
import { isInConsensus } from '../client/node-problems.ts';
import type { DecisionQuery, FinalOutcome } from '../client/outcome.ts';
import { PqError } from '../common/errors.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { NodeService } from '../service/service.ts';
import type { WatchRequest } from './gen/pq/v1/pq_pb.ts';
import { queryOf } from './messages.ts';

/** Decisions, certificates, and warnings. */
const DEFAULT_TOPICS: readonly Topic[] = ['prism', 'horizon', 'alarm'];
/** The topic whose events come from the archive. */
const DECISION = 'decision';

export interface DecisionEvent {
  readonly type: typeof DECISION;
  readonly outcome: FinalOutcome;
}

export type FeedEvent = NodeEvent | Heartbeat | DecisionEvent;

/** The arguments of {@link eventFeed}. Throws `CLIENT_TOPIC`. */
export function feedRequestOf(request: WatchRequest): { topics: readonly Topic[]; decisions?: DecisionQuery } {
  const names = request.topics.filter((name) => name !== DECISION);
  const topics = names.map((name) => {
    const topic = TOPICS.find((known) => known === name);
    if (topic !== undefined) return topic;
    const known = [DECISION, ...TOPICS].join(', ');
    throw new PqError('CLIENT_TOPIC', `There is no topic ${JSON.stringify(name)}: choose from ${known}.`);
  });
  const decisions = queryOf(request);
  if (names.length < request.topics.length) return { topics, decisions };
  if (Object.values(decisions).some(Boolean)) {
    throw new PqError('CLIENT_TOPIC', `Only the topic "${DECISION}" takes a cursor or a filter: add it to the topics.`);
  }
  return { topics: topics.length === 0 ? DEFAULT_TOPICS : topics };
}

/**
 * Events until `signal` aborts. A heartbeat comes at once, because some clients wait for a first message, and whenever nothing else came
 * for a while. Throws `READER_SLOW` when too many events of `topics` are unread, because the node does not wait for slow readers.
 *
 * `decisions` adds the final decisions that match. They are read from the archive at the reader's speed. A query that cannot be
 * answered throws before the first heartbeat: see `DecisionFinder.read`. No event tells of a record that `visibility` hides.
 */
export async function* eventFeed(
  service: NodeService,
  topics: readonly Topic[],
  signal: AbortSignal,
  decisions?: DecisionQuery,
  visibility?: Visibility,
): AsyncGenerator<FeedEvent> {
  if (signal.aborted) return;
  let cursor = decisions && service.finder.startOf(decisions);
  let batch = decisions && service.finder.read(decisions, cursor!, visibility);
  let warning = decisions && service.finder.warningFor({ ...decisions, after: cursor });
  let unread: NodeEvent[] = [];
  let isSlow = false;
  let isArchiveUnread = false;
  let wake = (): void => {};
  const unsubscribe = service.events.subscribe(
    topics,
    (event) => {
      if (unread.length >= MAX_UNREAD_EVENTS) {
        isSlow = true;
        unread = [];
        unsubscribe();
      } else unread.push(event);
      wake();
    },
    visibility,
  );
  const unfollow =
    decisions &&
    service.archive.onFinal(() => {
      isArchiveUnread = true;
      wake();
    });
  const onAbort = (): void => wake();
  signal.addEventListener('abort', onAbort);
  try {
    for (let [dueMs, progressDueMs] = [0, Number.POSITIVE_INFINITY]; !signal.aborted;) {
      if (isSlow)
        throw new PqError('READER_SLOW', `More than ${MAX_UNREAD_EVENTS} events were unread: take fewer topics.`);
      const events: FeedEvent[] = [];
      const nowMs = performance.now();
      if (nowMs >= Math.min(dueMs, progressDueMs)) {
        // A problem would make a follower leave this node, although it still gets on.
        const problem = nowMs >= dueMs && problemOf(service, cursor);
        const notes = { ...(cursor && { cursor }), ...(problem && { problem }), ...(warning && { warning }) };
        events.push({ type: 'heartbeat', atMs: Date.now(), ...notes });
        [warning, progressDueMs] = [undefined, Number.POSITIVE_INFINITY];
      }
      events.push(...unread, ...(batch?.outcomes.map((outcome) => ({ type: DECISION, outcome }) as const) ?? []));
      unread = [];
      if (events.length > 0) dueMs = performance.now() + HEARTBEAT_MS;
      for (const event of events) if (!signal.aborted) yield event;
      // The index of a key reads none of the decisions that it passes over.
      const hasPassed = decisions?.key !== undefined && batch !== undefined && batch.cursor !== cursor;
      cursor = batch?.cursor ?? cursor;
      // The decisions that the filter has left out will be deleted one day. The reader's cursor must have passed them by then.
      if (hasPassed || (batch !== undefined && batch.scanned > batch.outcomes.length))
        progressDueMs = Math.min(progressDueMs, performance.now() + PROGRESS_MS);
      isArchiveUnread ||= batch?.hasMore === true;
      if (!isArchiveUnread && unread.length === 0 && !isSlow && !signal.aborted) {
        const { promise, resolve } = Promise.withResolvers<void>();
        wake = resolve;
        const isBehind = visibility !== undefined && cursor !== undefined && service.finder.isBehind(cursor);
        const waitMs = Math.max(0, Math.min(dueMs, progressDueMs) - performance.now());
        const timer = setTimeout(resolve, isBehind ? Math.min(waitMs, PROGRESS_MS) : waitMs);
        await promise;
        isArchiveUnread ||= isBehind;
        clearTimeout(timer);
      }
      // A long history must not keep the node from its other work.
      if (isArchiveUnread) await nextTurn();
      batch = isArchiveUnread && !signal.aborted ? service.finder.read(decisions!, cursor!, visibility) : undefined;
      isArchiveUnread = false;
    }
  } finally {
    signal.removeEventListener('abort', onAbort);
    unsubscribe();
    unfollow?.();
  }
}

function problemOf(service: NodeService, cursor: string | undefined): NodeProblem | null {
  const isBehind = cursor !== undefined && service.finder.isAhead(cursor);
  const { problem } = service.status();
  if (!isInConsensus(problem)) return problem;
  return isBehind ? 'NODE_BEHIND' : null;
}
