import { afterEach, describe, expect, it, vi } from 'vitest';
import { eventFeed } from '../../src/api/event-feed.ts';
import type { NodeEvent } from '../../src/client/events.ts';
import { HEARTBEAT_MS, MAX_UNREAD_EVENTS } from '../../src/client/limits.ts';
import type { NodeService } from '../../src/service/service.ts';

const EVENT: NodeEvent = { type: 'peer', atMs: 1, validator: 2, up: true };

function openFeed() {
  const listeners = new Set<(event: NodeEvent) => void>();
  const subscribe = (_: unknown, listener: (event: NodeEvent) => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const abort = new AbortController();
  const feed = eventFeed(
    { events: { subscribe }, status: () => ({ problem: null }) } as unknown as NodeService,
    ['peer'],
    abort.signal,
  );
  const emit = (): void => listeners.forEach((listener) => void listener(EVENT));
  return { feed, listeners, emit, abort };
}

afterEach(() => void vi.useRealTimers());

describe('a feed of events', () => {
  it('begins with a heartbeat, and beats while nothing happens', async () => {
    vi.useFakeTimers();
    const { feed, emit } = openFeed();
    expect((await feed.next()).value).toMatchObject({ type: 'heartbeat' });
    const second = feed.next();
    await vi.advanceTimersByTimeAsync(HEARTBEAT_MS);
    expect((await second).value).toMatchObject({ type: 'heartbeat' });
    const third = feed.next();
    emit();
    expect((await third).value).toEqual(EVENT);
  });

  it('cuts off a reader that leaves too much unread, and keeps nothing for it', async () => {
    const { feed, emit, listeners } = openFeed();
    await feed.next();
    for (let i = 0; i < MAX_UNREAD_EVENTS; i++) emit();
    expect(listeners.size).toBe(1);
    emit();
    expect(listeners.size).toBe(0);
    await expect(feed.next()).rejects.toMatchObject({ code: 'READER_SLOW' });
  });

  it('ends when the reader is gone', async () => {
    const { feed, listeners, abort } = openFeed();
    await feed.next();
    const next = feed.next();
    abort.abort();
    expect(await next).toEqual({ done: true, value: undefined });
    expect(listeners.size).toBe(0);
  });
});
