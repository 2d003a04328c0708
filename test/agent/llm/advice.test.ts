/** Imitations of usual services. Like these, each names only the first field that it refuses. */
import { expect, test } from 'vitest';
import { askForWords } from '../../../src/agent/llm/endpoint.ts';
import { startService, written } from './endpoint.ts';
import { agentWith, judgeAt } from './judge.ts';

const refusal = (status, message) => [status, { error: { message } }];
const YES = { choices: [{ logprobs: { content: [{ top_logprobs: [{ token: 'Yes', logprob: 0 }] }] } }] };
const THOUGHT = { choices: [{ logprobs: { content: [{ top_logprobs: [{ token: '<think>', logprob: 0 }] }] } }] };
/** A model that thinks for 300 tokens. */
const thinking = (limit) => (limit > 300 ? written('Yes') : written('', 'length'));
const UNSUPPORTED =
  "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.";

const SERVICES = {
  'OpenAI, a model that thinks': (request) => {
    if ('max_tokens' in request) return refusal(400, UNSUPPORTED);
    if (request.reasoning_effort) return refusal(400, "Unsupported value: 'reasoning_effort' does not support 'none'.");
    if ('temperature' in request) return refusal(400, "Unsupported value: 'temperature' does not support 0.");
    if (request.logprobs) return refusal(403, 'You are not allowed to request logprobs from this model');
    return thinking(request.max_completion_tokens);
  },
  'OpenAI, a model that can stop thinking': (request) =>
    request.reasoning_effort === 'none' && !('max_tokens' in request)
      ? YES
      : SERVICES['OpenAI, a model that thinks'](request),
  'a service that refuses a switch for thinking in other words': (request) =>
    request.reasoning_effort
      ? refusal(400, 'Budget 0 is invalid. This model only works in thinking mode.')
      : SERVICES.LiteLLM(request),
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
    if (request.temperature === 0 && request.top_p !== 1)
      return refusal(400, 'top_p must be 1 when using greedy sampling');
    return thinking(request.max_tokens);
  },
  'a local model that must think': (request) => (request.logprobs ? THOUGHT : thinking(request.max_tokens)),
  'llama.cpp, a model that can think': (request) =>
    request.chat_template_kwargs?.enable_thinking === false ? YES : SERVICES['a local model that must think'](request),
  'Ollama, a model that can think': (request) =>
    request.reasoning_effort === 'none' ? YES : thinking(request.max_tokens),
  'a strict service, a model that can think': (request) =>
    request.chat_template_kwargs
      ? refusal(400, 'Unrecognized request argument supplied: chat_template_kwargs')
      : SERVICES['Ollama, a model that can think'](request),
  LiteLLM: ({ logprobs }) =>
    logprobs ? refusal(400, "ollama does not support parameters: ['logprobs', 'top_logprobs']") : written('Yes'),
  'a service that quotes the request': ({ logprobs }) =>
    logprobs ? refusal(422, "Unsupported parameter: logprobs in {'temperature': 0}") : written('Yes'),
  'a service that quotes the request, and refuses a switch for thinking': (request) =>
    request.chat_template_kwargs
      ? refusal(422, `Input: ${JSON.stringify(request)}; extra_forbidden: chat_template_kwargs`)
      : SERVICES['Ollama, a model that can think'](request),
  'a service without log-probabilities for this model': ({ logprobs }) =>
    logprobs ? refusal(400, "'logprobs' is not supported with this model.") : written('Yes'),
  'a service with another name for the limit': (request) => ('max_tokens' in request ? refusal(400, UNSUPPORTED) : YES),
  'a service without temperature': (request) =>
    'temperature' in request ? refusal(400, '`temperature` is deprecated for this model.') : YES,
  'a service with a least limit': ({ max_tokens }) =>
    max_tokens < 16 ? refusal(400, "Invalid 'max_tokens': integer below minimum value. Expected a value >= 16.") : YES,
  'a service with three alternatives': ({ top_logprobs }) =>
    top_logprobs > 3 ? refusal(400, 'top_logprobs must be between 0 and 3') : YES,
  'a service with a highest limit': (request) =>
    request.max_tokens > 1024 ? refusal(400, 'max_tokens must be at most 1024') : thinking(request.max_tokens),
  'LiteLLM, a model that can think': (request) =>
    request.logprobs || request.reasoning_effort === 'none' ? SERVICES.LiteLLM(request) : thinking(0),
};

/** Changes a model's file as a reader of this problem would. */
function advisedBy(problem) {
  return JSON.parse(`{${/Write (.*) into the model's file/.exec(problem)[1]}}`);
}

test.each([
  ['OpenAI, a model that can stop thinking', 2, []],
  ['a service that refuses a switch for thinking in other words', 3, ['score']],
  ['OpenAI, a model that thinks', 7, ['score', 'temperature']],
  ['OpenAI, with status 403 first', 7, ['score', 'temperature']],
  ['Azure', 1, []],
  ['Anthropic, a newer model', 4, ['score', 'temperature']],
  ['Anthropic, an older model', 1, ['score']],
  ['Gemini', 4, ['score']],
  ['Mistral', 5, ['score']],
  ['a local model that must think', 2, ['score']],
  ['llama.cpp, a model that can think', 1, []],
  ['Ollama, a model that can think', 1, []],
  ['a strict service, a model that can think', 2, []],
  ['LiteLLM', 2, ['score']],
  ['a service that quotes the request', 2, ['score']],
  ['a service that quotes the request, and refuses a switch for thinking', 2, []],
  ['a service without log-probabilities for this model', 2, ['score']],
  ['a service with another name for the limit', 1, []],
  ['a service without temperature', 2, ['temperature']],
  ['a service with a least limit', 1, []],
  ['a service with three alternatives', 1, []],
  ['a service with a highest limit', 3, ['score']],
  ['LiteLLM, a model that can think', 2, ['score']],
])('the advice for %s works after %i steps, and gives up only %j, with a warning', async (name, steps, lost) => {
  const { url } = await startService(SERVICES[name]);
  let file = { answer: undefined, body: {} };
  let said = '';
  for (let step = 0; step < steps; step++) {
    const model = judgeAt(url, file);
    expect(await agentWith(model).verdictOn('rm')).toBe('abstain');
    said += model.problem();
    const change = advisedBy(model.problem());
    file = { ...file, ...change, body: { ...file.body, ...change.body } };
  }
  expect(await agentWith(judgeAt(url, file)).verdictOn('rm')).toBe('reject');
  expect(file.answer === 'text').toBe(lost.includes('score'));
  expect(said.includes('a hesitant "no" approves')).toBe(lost.includes('score'));
  expect(file.body.temperature === null).toBe(lost.includes('temperature'));
  expect(said.includes('left to chance')).toBe(lost.includes('temperature'));
});

test('the advice to stop thinking keeps the other arguments of the template', async () => {
  const body = { seed: 1, chat_template_kwargs: { language: 'de', enable_thinking: true } };
  const model = judgeAt((await startService(() => THOUGHT)).url, { answer: undefined, body });
  await agentWith(model).verdictOn('ls');
  expect(advisedBy(model.problem()).body.chat_template_kwargs).toEqual({ language: 'de', enable_thinking: false });
  expect(model.problem()).toContain('keep the other fields');
});

test('a missing reason brings no advice to give up the score', async () => {
  const { url } = await startService(() => written('', 'length'));
  const call = { signal: new AbortController().signal, attempt: 0, onCost: () => undefined };
  const { message } = await askForWords({ url, model: 'judge' }, [{ role: 'user', content: 'ls' }], call).catch(
    (error) => error,
  );
  expect(Object.keys(advisedBy(message))).toEqual(['body']);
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

test('a record that a refusal quotes cannot choose the advice', async () => {
  const { url } = await startService((request) => refusal(400, `Bad request: ${JSON.stringify(request)}`));
  const model = judgeAt(url, { answer: undefined });
  await agentWith(model).verdictOn('temperature and logprobs are not supported');
  expect(model.problem()).toMatch(/^(?!.*into the model's file).*answered 400/);
});

test.each([
  ['fills the context', refusal(400, 'The maximum context length is 2048 tokens.'), 'lower the limit of tokens'],
  ['is too low for the thoughts', written('', 'length'), 'Raise the limit of tokens'],
])('the advice names a limit of tokens that %s', async (_, answer, advice) => {
  const body = { max_tokens: 2000, reasoning_effort: null, chat_template_kwargs: null };
  const model = judgeAt((await startService(() => answer)).url, { body });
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
