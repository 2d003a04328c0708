import type { NodeEvent } from '../client/events.ts';
import { TOPICS, type Topic } from '../client/messages.ts';
import { PqError } from '../errors.ts';
import type { NodeService } from '../node/service/service.ts';
import { HEARTBEAT_MS, MAX_UNREAD_EVENTS } from './limits.ts';

/** Decisions, certificates, and warnings. */
const DEFAULT_TOPICS: readonly Topic[] = ['prism', 'horizon', 'alarm'];

export type FeedEvent = NodeEvent | { readonly type: 'heartbeat'; readonly atMs: number };

/** Throws `CLIENT_TOPIC`. */
export function topicsOf(names: readonly string[]): readonly Topic[] {
  if (names.length === 0) return DEFAULT_TOPICS;
  return names.map((name) => {
    const topic = TOPICS.find((known) => known === name);
    if (topic !== undefined) return topic;
    throw new PqError('CLIENT_TOPIC', `There is no topic ${JSON.stringify(name)}: choose from ${TOPICS.join(', ')}.`);
  });
}

/**
 * Events until `signal` aborts. A heartbeat comes at once, because some clients wait for a first message, and whenever nothing else came
 * for a while. Throws `READER_SLOW` when too many events are unread, because the node does not wait for slow readers.
 */
export async function* eventFeed(
  service: NodeService,
  topics: readonly Topic[],
  signal: AbortSignal,
): AsyncGenerator<FeedEvent> {
  let unread: NodeEvent[] = [];
  let isSlow = false;
  let wake = (): void => {};
  const unsubscribe = service.subscribe(topics, (event) => {
    if (unread.length >= MAX_UNREAD_EVENTS) {
      isSlow = true;
      unread = [];
      unsubscribe();
    } else unread.push(event);
    wake();
  });
  const onAbort = (): void => wake();
  signal.addEventListener('abort', onAbort);
  try {
    yield heartbeat();
    while (!signal.aborted) {
      if (isSlow)
        throw new PqError('READER_SLOW', `More than ${MAX_UNREAD_EVENTS} events were unread: take fewer topics.`);
      if (unread.length === 0) {
        const { promise, resolve } = Promise.withResolvers<void>();
        wake = resolve;
        const timer = setTimeout(resolve, HEARTBEAT_MS);
        await promise;
        clearTimeout(timer);
        if (unread.length === 0 && !isSlow && !signal.aborted) yield heartbeat();
      }
      const events = unread;
      unread = [];
      yield* events;
    }
  } finally {
    signal.removeEventListener('abort', onAbort);
    unsubscribe();
  }
}

function heartbeat(): FeedEvent {
  return { type: 'heartbeat', atMs: Date.now() };
}
