import { afterEach, expect, test, vi } from 'vitest';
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
