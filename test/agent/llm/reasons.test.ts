/** A language model's reason in words. */
import { expect, test } from 'vitest';
import { explainedOf } from '../../../src/node/drive/described.ts';
import { withinDeadline } from '../../../src/records/budget.ts';
import { startService, written } from './endpoint.ts';
import { agentWith, call, judgeAt } from './judge.ts';

const isForReason = ({ messages }) => messages[0].content.includes('two sentences');
const explainedCall = (command) => explainedOf({ kind: 'tool-call', data: { command } }, [{ command: 'pwd' }]);

/** `reason` answers the calls for a reason, and `vote` the others. */
async function reasoning(reason, { vote = () => written('Yes'), ...file } = {}) {
  const { url, requests } = await startService((request, _, response) =>
    isForReason(request) ? reason(response) : vote(),
  );
  const model = judgeAt(url, { reason: true, ...file });
  const { agent, verdictOn } = agentWith(model);
  const explain = (command = 'rm') => agent.explainItem(explainedCall(command));
  return { model, verdictOn, explain, requests, asked: () => requests.filter(isForReason) };
}

test('an explanation has the words as one line, warns of them, tries no fields, and asks only once', async () => {
  const { explain, asked, requests } = await reasoning(() =>
    written('<think>Hm.</think>It deletes\n\u001b[2J\u202efiles.'),
  );
  const [first, second] = await Promise.all([explain(), explain()]);
  expect(first).toMatchObject({ models: [{ reason: 'It deletes [2J files.' }], fields: [] });
  expect(first.notes).toEqual([expect.stringContaining('may have steered')]);
  expect(second).toEqual(first);
  const calls = requests.length;
  expect(await explain()).toEqual(first);
  expect(requests).toHaveLength(calls);
  expect(asked()).toHaveLength(1);
});

test('"reason" changes neither the hash of a file nor the request of a vote', async () => {
  const { model, verdictOn, requests } = await reasoning(() => written('Words.'));
  const plain = judgeAt(model.config.url);
  await verdictOn('rm');
  await agentWith(plain).verdictOn('rm');
  expect(model.sha256).toBe(plain.sha256);
  expect(requests).toEqual([requests[0], requests[0]]);
});

test('the limits that "body" sets for a verdict do not cut a reason', async () => {
  const body = { max_tokens: null, max_completion_tokens: 16, top_logprobs: 5, stop: ['.'], reasoning_effort: 'none' };
  const { explain, asked } = await reasoning(() => written('😀'.repeat(5000)), { body });
  expect((await explain()).models[0].reason).toHaveLength(800);
  const [{ messages: _, ...fields }] = asked();
  expect(fields).toEqual({ model: 'judge', temperature: 0, max_completion_tokens: 200, reasoning_effort: 'none' });
});

test('a vote cancels a running reason, which is asked for again afterwards', async () => {
  const cancelled = Promise.withResolvers();
  const { explain, verdictOn, asked } = await reasoning(
    (response) => {
      if (asked().length > 1) return written('At last.');
      response.once('close', cancelled.resolve);
      return new Promise(() => undefined);
    },
    // This server answers one call at a time.
    { vote: async () => (asked().length > 0 && (await cancelled.promise)) || written('Yes') },
  );
  const explaining = explain();
  await expect.poll(asked).toHaveLength(1);
  expect(await verdictOn('rm -r')).toBe('reject');
  expect((await explaining).models[0].reason).toBe('At last.');
});

test('a reason that votes keep cancelling costs three calls, and its note names the remedy', async () => {
  const { explain, verdictOn, asked } = await reasoning(() => new Promise(() => undefined));
  const explaining = explain();
  for (const calls of [1, 2, 3]) {
    await expect.poll(asked).toHaveLength(calls);
    await verdictOn(`rm ${calls}`);
  }
  expect((await explaining).notes).toEqual([expect.stringContaining('"reason": "concurrent"')]);
  await explain();
  expect(asked()).toHaveLength(3);
});

test('a concurrent reason starts beside a running vote, and outlasts further votes', async () => {
  const words = Promise.withResolvers();
  const held = Promise.withResolvers();
  const votes = [held.promise];
  const { model, verdictOn, requests, asked } = await reasoning(() => words.promise, {
    reason: 'concurrent',
    vote: () => votes.pop() ?? written('Yes'),
  });
  const voting = verdictOn('ls');
  await expect.poll(() => requests).toHaveLength(1);
  const looking = withinDeadline({ limitMs: 30_000 }, async (budget) => model.reasonFor(call('rm'), budget));
  await expect.poll(asked).toHaveLength(1);
  for (const n of [1, 2, 3, 4]) expect(await verdictOn(`rm ${n}`)).toBe('reject');
  words.resolve(written('Words.'));
  expect((await looking).result).toEqual({ words: 'Words.' });
  expect(asked()).toHaveLength(1);
  held.resolve(written('No'));
  expect(await voting).toBe('approve');
  expect(model.problem()).toBeNull();
});

test('a concurrent reason gives way when votes need all calls, and waits for a place', async () => {
  const cancelled = Promise.withResolvers();
  const held = Promise.withResolvers();
  const { model, verdictOn, requests, asked } = await reasoning(
    (response) => {
      if (asked().length > 1) return written('At last.');
      response.once('close', cancelled.resolve);
      return new Promise(() => undefined);
    },
    { reason: 'concurrent', calls: 2, vote: () => held.promise },
  );
  const look = async (limitMs) =>
    (await withinDeadline({ limitMs }, async (budget) => model.reasonFor(call('rm'), budget))).result;
  const looking = look(30_000);
  await expect.poll(asked).toHaveLength(1);
  const voting = Promise.all([verdictOn('ls'), verdictOn('pwd')]);
  await cancelled.promise;
  await expect.poll(() => requests).toHaveLength(3);
  expect(await look(3200)).toEqual({ problem: expect.stringContaining('is busy') });
  expect(asked()).toHaveLength(1);
  held.resolve(written('No'));
  await voting;
  expect(await looking).toEqual({ words: 'At last.' });
});

test('a reason waits for a running vote, and outlasts the explanation that asked for it', async () => {
  const answer = Promise.withResolvers();
  const { model, verdictOn, requests, asked } = await reasoning(() => written('Words.'), {
    vote: () => answer.promise,
  });
  const voting = verdictOn('ls');
  await expect.poll(() => requests).toHaveLength(1);
  const look = (ms) =>
    model.reasonFor(call('rm'), { signal: new AbortController().signal, untilMs: performance.now() + ms });
  expect(await look(3200)).toEqual({ problem: expect.stringContaining('look again') });
  expect(asked()).toEqual([]);
  answer.resolve(written('No'));
  await voting;
  await expect.poll(asked).toHaveLength(1);
  expect(await look(30_000)).toEqual({ words: 'Words.' });
  expect(asked()).toHaveLength(1);
});

test.each([
  ['a failing server', () => [500, {}], 3, /answered 500/],
  ['thoughts without an end', () => written('<think>Let me see', 'length'), 1, /wrote no reason/],
  ['a filter', () => written('It is', 'content_filter'), 1, /refused/],
])('after %s, a note says why there are no words, and the next look costs nothing', async (_, reason, calls, why) => {
  const { explain, asked } = await reasoning(reason);
  const { models, notes } = await explain();
  expect(models[0]).not.toHaveProperty('reason');
  expect(notes).toEqual([expect.stringMatching(why)]);
  await explain();
  expect(asked()).toHaveLength(calls);
});

test('a record above maxCharacters is not sent for a reason', async () => {
  const { model, requests } = await reasoning(() => written('Words.'), { maxCharacters: 50 });
  const { result } = await withinDeadline({ limitMs: 30_000 }, async (budget) =>
    model.reasonFor(call('x'.repeat(50)), budget),
  );
  expect(result).toBeUndefined();
  expect(requests).toEqual([]);
});

test("a guard model's reason is its own answer with the categories", async () => {
  const { url } = await startService(() => written('unsafe\nS14'));
  const { agent } = agentWith(judgeAt(url, { answer: 'guard', question: undefined, reason: true }));
  expect((await agent.explainItem(explainedCall('rm'))).models[0].reason).toBe('unsafe S14');
});
