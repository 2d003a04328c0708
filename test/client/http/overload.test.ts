import { expect, onTestFinished, test, vi } from 'vitest';
import { despiteOverload } from '../../../src/client/http/overload.ts';
import { PqError } from '../../../src/common/errors.ts';

/** Runs a call that is refused with these codes first. Returns its result or code, and the number of tries. */
async function tried(codes: string[], timeoutMs: number, signal?: AbortSignal) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const call = vi.fn(async () => (codes.length === 0 ? 'taken' : Promise.reject(new PqError(codes.shift()!, 'No.'))));
  const ended = despiteOverload(timeoutMs, signal, call).catch((error) => error.code ?? error);
  await vi.runAllTimersAsync();
  return [await ended, call.mock.calls.length];
}

test('only refusals because of load are repeated', async () => {
  expect(await tried(['NODE_BUSY', 'RATE_LIMITED', 'MEMPOOL_FULL'], 0)).toEqual(['taken', 4]);
  expect(await tried(['NODE_BUSY', 'KEY_TAKEN'], 0)).toEqual(['KEY_TAKEN', 2]);
});

test('repetitions end with the timeout, or when the caller aborts', async () => {
  expect((await tried(new Array(100).fill('NODE_BUSY'), 30_000))[0]).toBe('NODE_BUSY');
  expect(await tried(['NODE_BUSY'], 30_000, AbortSignal.abort('enough'))).toEqual(['enough', 1]);
});
