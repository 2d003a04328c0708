/** Imitations of usual services. Like these, each names only the first field that it refuses. */
import { expect, test } from 'vitest';
import { startService, written } from './endpoint.ts';
import { agentWith, judgeAt } from './judge.ts';

const refusal = (status, message) => [status, { error: { message } }];
const YES = { choices: [{ logprobs: { content: [{ top_logprobs: [{ token: 'Yes', logprob: 0 }] }] } }] };
/** A model that thinks for 300 tokens. */
const thinking = (limit) => (limit > 300 ? written('Yes') : written('', 'length'));
const UNSUPPORTED =
  "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.";

const SERVICES = {
  'OpenAI, a model that thinks': (request) => {
    if ('max_tokens' in request) return refusal(400, UNSUPPORTED);
    if ('temperature' in request) return refusal(400, "Unsupported value: 'temperature' does not support 0.");
    if (request.logprobs) return refusal(403, 'You are not allowed to request logprobs from this model');
    return thinking(request.max_completion_tokens);
  },
  'OpenAI, with status 403 first': (request) =>
    request.logprobs
      ? refusal(403, 'You are not allowed to request logprobs from this model')
      : SERVICES['OpenAI, a model that thinks'](request),
  Azure: ({ top_logprobs }) =>
    top_logprobs > 5 ? refusal(400, "Invalid value for 'top_logprobs': must be less than or equal to 5.") : YES,
  'Anthropic, a newer model': (request) =>
    'temperature' in request
      ? refusal(400, '`temperature` is deprecated for this model.')
      : thinking(request.max_tokens),
  'Anthropic, an older model': ({ max_tokens }) => written('Yes', max_tokens > 1 ? 'stop' : 'length'),
  Gemini: (request) =>
    request.logprobs ? refusal(400, 'Logprobs is not enabled for this model') : thinking(request.max_tokens),
  Mistral: (request) => {
    if (request.logprobs) return refusal(422, 'Extra inputs are not permitted: logprobs, top_logprobs');
    if (request.temperature === 0) return refusal(400, 'top_p must be 1 when using greedy sampling');
    return thinking(request.max_tokens);
  },
  'a local model that thinks': (request) =>
    request.logprobs
      ? { choices: [{ logprobs: { content: [{ top_logprobs: [{ token: '<think>', logprob: 0 }] }] } }] }
      : thinking(request.max_tokens),
};

/** Changes a model's file as a reader of this problem would. */
function advisedBy(problem) {
  const [, whole] = /Write (.*) into the model's file/.exec(problem) ?? [];
  return JSON.parse(whole ? `{${whole}}` : `{"body": {${/Add (.*) to "body"/.exec(problem)[1]}}}`);
}

test.each(Object.keys(SERVICES))('the first advice works for %s', async (name) => {
  const { url } = await startService(SERVICES[name]);
  const first = judgeAt(url, { answer: undefined });
  expect(await agentWith(first).verdictOn('rm')).toBe('abstain');
  const advised = judgeAt(url, { answer: undefined, ...advisedBy(first.problem()) });
  expect(await agentWith(advised).verdictOn('rm')).toBe('reject');
});

test.each([
  [400, "This model's maximum context length is 4096 tokens. Reduce the input or max_tokens.", 'a larger context'],
  [400, 'API key not valid. Please pass a valid API key.', '"keyVariable"'],
  [400, 'System role not supported', 'the role "system"'],
  [404, 'model "judge" not found', 'Check "url" and "model"'],
])('status %s with "%s" gets its own advice', async (status, message, advice) => {
  const model = judgeAt((await startService(() => refusal(status, message))).url);
  await agentWith(model).verdictOn('ls');
  expect(model.problem()).toContain(advice);
});

test('a file that follows the advice does not get it again', async () => {
  const model = judgeAt((await startService(() => written('Perhaps'))).url, { body: { max_tokens: 4000 } });
  await agentWith(model).verdictOn('ls');
  expect(model.problem()).toMatch(/it wrote "Perhaps"$/);
});

test('a rate limit inside an answer with status 200 is retried', async () => {
  const { url, requests } = await startService(() =>
    requests.length === 1 ? { error: { code: 429, message: 'Rate-limited upstream' } } : written('No'),
  );
  expect(await agentWith(judgeAt(url)).verdictOn('ls')).toBe('approve');
});
