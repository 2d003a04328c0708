/** Slow and limited language model servers. The clock is virtual, with a time limit of 500 ms and a voting window of 2000 ms. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { LLMModel } from '../../../src/agent/llm/llm-model.ts';
import { recordData } from '../../../src/node/drive/described.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

const NO = JSON.stringify({ choices: [{ logprobs: { content: [{ top_logprobs: [{ token: 'no', logprob: 0 }] }] } }] });
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const times = (count: number, text: string) => new Array<string>(count).fill(text);
const isEmpty = (body: string) => body.includes('<record>{}</record>');

/** The first finishes its work in turn, also if the caller has left. The second divides its time among the callers that wait. */
const SERVERS = {
  serial: () => {
    let tail: Promise<unknown> = Promise.resolve();
    return (ms: number) => {
      tail = tail.then(() => sleep(ms));
      return tail;
    };
  },
  sharing: () => {
    let active = 0;
    return async (ms: number, signal: AbortSignal) => {
      active += 1;
      for (let left = ms; left > 0 && !signal.aborted; left -= 10 / active) await sleep(10);
      active -= 1;
    };
  },
};

/** Returns a function that gives the verdicts on some messages and a loan: `A`pprove or `-`; null for no vote. */
async function voterAt(work: (body: string, signal: AbortSignal) => Promise<unknown>, status = () => 200) {
  vi.stubGlobal('fetch', (_: URL, { body, signal }: { body: string; signal: AbortSignal }) => {
    const { promise, resolve, reject } = Promise.withResolvers();
    signal.addEventListener('abort', () => reject(signal.reason));
    void work(body, signal).then(() =>
      resolve({ ok: status() === 200, status: status(), headers: new Headers(), body: [Buffer.from(NO)] }),
    );
    return promise;
  });
  const agent = new Agent();
  agent.addModel(
    new LLMModel({ url: 'http://model.invalid/v1', model: 'any', kind: 'message', question: 'Is it bad?' }),
  );
  agent.addModule('loans', { verdict: 'approve', weight: 1 }, ['loan']);
  onTestFinished(() => agent.close());
  void agent.warmUp();
  await vi.advanceTimersByTimeAsync(100);
  return async (texts: readonly string[], waitMs = 2100) => {
    const messages = texts.map((text) => recordData({ kind: 'message', data: { text } }));
    const pending = agent.opine([...messages, recordData({ kind: 'loan', data: {} })]);
    await vi.advanceTimersByTimeAsync(waitMs);
    const opinion = await pending;
    return opinion && Array.from(opinion.verdicts, (verdict) => ' AR-'[verdict]).join('');
  };
}

test.each([1, 2, 3, 10])('%i slow messages do not cost the other records their votes', async (count) => {
  const vote = await voterAt((body) => sleep(body.includes('slow') ? 2000 : 30));
  for (let block = 0; block < 3; block++)
    expect(await vote(['hello', ...times(count, 'slow'), 'hello'])).toBe(`A${'-'.repeat(count)}AA`);
});

test.each(['serial', 'sharing'] as const)(
  'messages that are slow only together on a %s server never abstain',
  async (name) => {
    for (const ms of [150, 300, 450]) {
      const work = SERVERS[name]();
      const vote = await voterAt((body, signal) => work(isEmpty(body) ? 10 : ms, signal));
      for (let block = 0; block < 16; block++)
        expect((await vote(times([2, 4, 1, 10][block % 4]!, 'hello'))) ?? 'A').toMatch(/^A+$/);
    }
  },
);

test.each([700, 900, 1400, 3000, 9000])('a message that waits for one of %i ms never abstains', async (slowMs) => {
  const work = SERVERS.serial();
  const vote = await voterAt((body) => work(body.includes('slow') ? slowMs : isEmpty(body) ? 10 : 300));
  expect(await vote(['slow'], 560)).toBe('-A');
  for (let block = 0; block < 5; block++) expect((await vote(['hello'])) ?? 'AA').toBe('AA');
  expect(await vote(['hello'])).toBe('AA');
});

test.each([
  [429, null],
  [529, null],
  [503, '-A'],
])('after two minutes of status %i, the vote is %s', async (status, verdicts) => {
  const vote = await voterAt(
    () => sleep(10),
    () => status,
  );
  for (let ms = 0; ms < 120_000; ms += 2100) await vote(['hello']);
  expect(await vote(['hello'])).toBe(verdicts);
});
