import { afterEach, expect, test, vi } from 'vitest';
import { Retry } from '../../../src/agent/call-queue.ts';
import { ServerWatch } from '../../../src/agent/llm/server-watch.ts';

afterEach(() => vi.useRealTimers());

test('a server that answers new calls is back, although an earlier probe still hangs', async () => {
  vi.useFakeTimers();
  let probes = 0;
  const watch = new ServerWatch(() => (++probes === 1 ? new Promise(() => {}) : Promise.resolve()));
  const { signal } = new AbortController();
  watch.missed();
  const states = [];
  for (const waitMs of [29_000, 1000, 1000, 0]) {
    states.push(watch.isOut(signal));
    await vi.advanceTimersByTimeAsync(waitMs);
  }
  expect([states, probes]).toEqual([[false, false, true, false], 2]);
});

test('a server that only answers 429 is out after a minute, until it answers a record', async () => {
  vi.useFakeTimers();
  const watch = new ServerWatch(() => Promise.reject(new Retry(new Error('429'), 0, 'load')));
  const { signal } = new AbortController();
  watch.missed();
  for (let second = 0; second < 70; second++) {
    expect(watch.isOut(signal)).toBe(second >= 60);
    await vi.advanceTimersByTimeAsync(1000);
  }
  watch.answered();
  expect(watch.isOut(signal)).toBe(false);
});
