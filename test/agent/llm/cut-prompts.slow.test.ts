/** Records and contexts of any size, against servers that cut a long prompt and still answer. */
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { promptOf } from '../../../src/agent/llm/prompt.ts';
import { startService, written } from './endpoint.ts';
import { agentWith, call, judgeAt, QUESTION } from './judge.ts';

/** One token for each word, digit and mark. */
const countOf = (messages) => messages.flatMap(({ content }) => content.match(/ ?[a-z]+|./gis)).length;
/** The tokens that a server keeps of a prompt that is too long. */
const CUTS = {
  whole: (context) => context,
  'all but the answer': (context) => context - 4,
  half: (context) => Math.floor(context / 2) + 2,
};
/** The tokens that the test of a round count adds. */
const PADDING = 32;
const isRound = (count) => [500, 512].some((step) => Math.abs(count - step * Math.round(count / step)) <= 5);

async function startCutting() {
  let server = { context: 0, cut: 'whole' };
  const { url, requests } = await startService(({ messages }) => {
    const count = countOf(messages);
    const prompt_tokens = count > server.context ? CUTS[server.cut](server.context) : count;
    return { ...written('No'), usage: { prompt_tokens } };
  });
  const model = judgeAt(url, { maxCharacters: 1_000_000 });
  return async (context, cut, command) => {
    server = { context, cut };
    requests.length = 0;
    const [p] = await model.score([call(command)], 30_000);
    return { isAnswered: !Number.isNaN(p), calls: requests.length };
  };
}

const tokensOf = (command) => countOf(promptOf(QUESTION, call(command).text));
const cuts = fc.constantFrom(...Object.keys(CUTS));
const usualContexts = fc.tuple(fc.constantFrom(1000, 1024), fc.integer({ min: 1, max: 64 })).map(([a, b]) => a * b);
const commands = fc
  .tuple(fc.constantFrom('<', ' word', '7', '語'), fc.oneof(fc.nat(1000), fc.nat(70_000)))
  .map(([piece, count]) => piece.repeat(count));

test('with a context of a multiple of 1 000 or 1 024 tokens, no cut prompt is answered', async () => {
  const ask = await startCutting();
  await fc.assert(
    fc.property(usualContexts, cuts, commands, async (context, cut, command) => {
      const longer = command + '7'.repeat(Math.max(0, context + 1 - tokensOf(command)));
      expect((await ask(context, cut, longer)).isAnswered).toBe(false);
    }),
  );
});

test('with any context, a whole prompt is answered, and a cut stays unnoticed only if the kept count is not round', async () => {
  const ask = await startCutting();
  const contexts = fc.oneof(usualContexts, fc.integer({ min: 100, max: 70_000 }));
  await fc.assert(
    fc.property(contexts, cuts, commands, async (context, cut, command) => {
      const tokens = tokensOf(command);
      const { isAnswered, calls } = await ask(context, cut, command);
      if (tokens > context) expect(isAnswered).toBe(!isRound(CUTS[cut](context)));
      else if (tokens + PADDING <= context) expect(isAnswered).toBe(true);
      expect(calls).toBeLessThanOrEqual(2);
    }),
    { numRuns: 300 },
  );
});

test('a whole prompt with a round count is answered after one more call', async () => {
  const ask = await startCutting();
  const command = '7'.repeat(2050 - tokensOf(''));
  expect(await ask(8192, 'half', command)).toEqual({ isAnswered: true, calls: 2 });
});

test.each([
  ['approve', 'No', 'whole'],
  ['reject', 'Yes', 'whole'],
  ['abstain', 'No', 'cut'],
])(
  'a judge that needs most of its limit for each call gives %s for %s on a %s prompt',
  async (verdict, word, prompt) => {
    const { url, requests } = await startService((_, text) => {
      const prompt_tokens = prompt === 'whole' && text.endsWith(' x') ? 532 : 500;
      return sleep(1800, { ...written(word), usage: { prompt_tokens } });
    });
    expect(await agentWith(judgeAt(url), { timeoutPhase: 3000 }).verdictOn('ls')).toBe(verdict);
    expect(requests).toHaveLength(2);
  },
);

test('the test of a round count goes before the next record of a list', async () => {
  const { url, requests } = await startService((_, text) => ({
    ...written('No'),
    usage: { prompt_tokens: text.endsWith(' x') ? 532 : 500 },
  }));
  await judgeAt(url, { calls: 1 }).score([call('ls'), call('pwd')], 30_000);
  expect(requests.map(({ messages }) => /ls|pwd/.exec(messages[1].content)[0])).toEqual(['ls', 'ls', 'pwd', 'pwd']);
});
