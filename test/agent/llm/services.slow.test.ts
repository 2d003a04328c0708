/** The request forms, answers and failures of language model servers, against local imitations of them. */
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { probabilityOfYes, writtenYes } from '../../../src/agent/llm/answer.ts';
import type { LLMModelConfig } from '../../../src/agent/llm/config.ts';
import { LLMModel } from '../../../src/agent/llm/llm-model.ts';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { type Request, startEndpoint } from './endpoint.ts';

const { APPROVE, REJECT, ABSTAIN } = VERDICT;
const PATIENT_MS = 30_000;
const note = (text: string) => recordData({ kind: 'note', data: { text } });
const modelAt = (url: string, rest: Partial<LLMModelConfig> = {}) =>
  new LLMModel({ url, model: 'any', question: 'Is it fraud?', kind: 'note', ...rest });
const choiceOf = (logprobs: Record<string, number | null>) => ({
  logprobs: { content: [{ top_logprobs: Object.entries(logprobs).map(([token, logprob]) => ({ token, logprob })) }] },
});
const has = ({ messages }: Request, word: string) => messages[1]!.content.includes(word);
const isWarmUp = (request: Request) => has(request, '<record>{}</record>');

function answer(response: ServerResponse, request: Request): void {
  const choice = choiceOf(has(request, 'fraud') ? { yes: -0.01, no: -5 } : { yes: -5, no: -0.01 });
  response.end(JSON.stringify({ choices: [choice] }));
}

function agentOf(model: LLMModel, timeoutPhase = PATIENT_MS) {
  const agent = new Agent();
  const told: string[] = [];
  agent.configure({ timeoutPhase });
  agent.addModel(model);
  agent.onProblem((message) => told.push(message));
  onTestFinished(() => agent.close());
  const vote = async (texts: readonly string[], totalMs = PATIENT_MS) => {
    const opinion = await agent.opine(texts.map(note), timeoutPhase, 0, totalMs);
    return opinion && [...opinion.verdicts];
  };
  return { agent, told, vote };
}

function setKey(value: string): void {
  vi.stubEnv('PQ_LLM_KEY_TEST', value);
  onTestFinished(() => void vi.unstubAllEnvs());
}

test('a trace of yes or no among unlikely tokens is no answer, and a short list counts for what it says', () => {
  const noAnswer = expect.objectContaining({ code: 'MODEL_NO_ANSWER' });
  expect(() => probabilityOfYes(choiceOf({ '<think>': 0, No: -18, The: -24 }))).toThrow(noAnswer);
  expect(() => probabilityOfYes({ finish_reason: 'content_filter' })).toThrow(noAnswer);
  expect(probabilityOfYes(choiceOf({ yes: 0 }))).toBe(1);
  expect(probabilityOfYes(choiceOf({ ĠNo: 1e-7, Yes: null }))).toBe(0);
  expect(probabilityOfYes(choiceOf({ No: Math.log(0.9) }))).toBeCloseTo(0.1, 9);
  expect(probabilityOfYes(choiceOf({ The: Math.log(0.5), Yes: Math.log(0.3), no: Math.log(0.1) }))).toBeCloseTo(0.75);
});

test('a written answer counts only if yes or no stands alone at its start', () => {
  const read = (content: unknown, finish_reason = 'stop') => {
    try {
      return writtenYes({ message: { content }, finish_reason }) > 0.5 ? 'yes' : 'no';
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  for (const text of ['yes', ' Yes.', '**YES**', '<think>no, wait</think>\nYes, it is']) expect(read(text)).toBe('yes');
  for (const text of ['No', '"no"', 'No\n\nThe sender is known']) expect(read(text)).toBe('no');
  for (const text of ['No doubt, this is fraud', 'Not sure', 'yes/no', '<think>no.', '', null])
    expect(read(text), String(text)).toBe('MODEL_NO_ANSWER');
  expect([read('No', 'length'), read('No. The', 'length')]).toEqual(['MODEL_NO_ANSWER', 'no']);
});

test('a model that thinks instead of answering abstains, says why, and lets no module approve', async () => {
  const thinks = choiceOf({ '<think>': 0, No: -18, The: -24 });
  const { url } = await startEndpoint((response) => response.end(JSON.stringify({ choices: [thinks] })));
  expect((await modelAt(url).score([note('hello')], PATIENT_MS))![0]).toBeNaN();
  const { agent, told, vote } = agentOf(modelAt(url));
  agent.addModule('eager', { verdict: 'approve', weight: 10 });
  expect(await vote(['hello'])).toEqual([ABSTAIN]);
  expect(told).toEqual([expect.stringContaining('neither yes nor no: it begins with "<think>"')]);
});

test('a record that is too long for the model is not approved, and its author is told', async () => {
  const { agent, vote } = agentOf(modelAt((await startEndpoint(answer)).url));
  expect(agent.unjudged(note('x'.repeat(8000)))).toContain('more than 8000 characters');
  agent.addModule('eager', { verdict: 'approve', weight: 10 });
  expect(await vote(['x'.repeat(8000), 'hello'])).toEqual([ABSTAIN, APPROVE]);
});

test('a service without log-probabilities votes and is calibrated by the text of its answers', async () => {
  const { url, requests } = await startEndpoint((response, request) => {
    response.end(JSON.stringify({ choices: [{ message: { content: has(request, 'fraud') ? 'Yes.' : 'No' } }] }));
  });
  await expect(modelAt(url).score([note('hello')], PATIENT_MS)).rejects.toThrow('"answer": "text"');
  const model = modelAt(url, { answer: 'text' });
  expect(await agentOf(model).vote(['fraud', 'hello'])).toEqual([REJECT, APPROVE]);
  expect(requests.at(-1)).not.toHaveProperty('logprobs');
  // One answer in five is wrong.
  const labelled = Array.from({ length: 100 }, (_, i) => {
    const isFraud = i % 2 === 0;
    return { input: note(isFraud === i % 10 < 8 ? 'fraud' : 'hello'), label: isFraud ? 'reject' : 'approve' } as const;
  });
  await model.calibrate(labelled);
  expect((await model.score([note('fraud')], PATIENT_MS))![0]).toBeCloseTo(0.8, 1);
});

test('the query of an address stays at its end, and the key goes into the header that the file names', async () => {
  setKey('sesame\n');
  const seen: unknown[] = [];
  const { url } = await startEndpoint((response, request) => {
    const { url: path, headers } = response.req;
    seen.push([path, headers['api-key'], headers.authorization]);
    answer(response, request);
  });
  const keyVariable = 'PQ_LLM_KEY_TEST';
  for (const model of [
    modelAt(`${url}/deployments/d/?api-version=2024-10-21`, { keyVariable, keyHeader: 'api-key' }),
    modelAt(`${url}/chat/completions`, { keyVariable }),
    modelAt(url.replace('//', '//me:p%40ss@')),
  ])
    await model.score([note('hello')], PATIENT_MS);
  expect(seen).toEqual([
    ['/v1/deployments/d/chat/completions?api-version=2024-10-21', 'sesame', undefined],
    ['/v1/chat/completions', undefined, 'Bearer sesame'],
    ['/v1/chat/completions', undefined, `Basic ${btoa('me:p@ss')}`],
  ]);
});

test('no error shows the key, the password or the query of the address', async () => {
  const { url } = await startEndpoint((response) => {
    response.writeHead(401).end(`${response.req.url} refuses ${response.req.headers['api-key']}`);
  });
  const config = { keyVariable: 'PQ_LLM_KEY_TEST', keyHeader: 'api-key' };
  const model = modelAt(`${url.replace('//', '//me:secret1@')}?code=secret2`, config);
  // The second key is no valid value of a header.
  for (const key of ['secret3', 'secret4\nsecret5']) {
    setKey(key);
    const error = await model.score([note('hello')], PATIENT_MS).catch((thrown) => thrown);
    expect(error.code).toBe('MODEL_ENDPOINT');
    expect(JSON.stringify([error.message, error.data, String(error.cause)])).not.toContain('secret');
  }
});

test('unknown fields, an answer without choices and a wrong field are each named', async () => {
  const { url } = await startEndpoint((response) => response.end('{"choices": []}'));
  const { agent, told } = agentOf(modelAt(url, { max_tokens: 5 } as never));
  await agent.warmUp();
  expect(told).toEqual([expect.stringMatching(/without "choices".*unknown field "max_tokens".*"body"/)]);
  const wrong = [{ body: [] }, { body: { messages: [] } }, { body: { stream: true } }, { answer: 'json' }];
  for (const fields of [...wrong, { keyHeader: 'a b' }, { url: 'http://[' }])
    expect(() => modelAt(url, fields as never)).toThrow(expect.objectContaining({ code: 'MODEL_CARD' }));
});

test.each([
  ['429 with Retry-After', (response: ServerResponse) => response.writeHead(429, { 'retry-after': '0' }).end()],
  [
    '503 with a date',
    (response: ServerResponse) => response.writeHead(503, { 'retry-after': new Date().toUTCString() }).end(),
  ],
  ['500', (response: ServerResponse) => response.writeHead(500).end()],
  ['a lost connection', (response: ServerResponse) => response.destroy()],
])('a call is repeated after %s', async (_, fail) => {
  const { url, requests } = await startEndpoint((response, request) =>
    requests.length <= 2 ? fail(response) : answer(response, request),
  );
  expect(await agentOf(modelAt(url)).vote(['fraud'])).toEqual([REJECT]);
  expect(requests).toHaveLength(3);
});

test('a rate limit that outlasts the voting window is obeyed, and causes no vote instead of an abstention', async () => {
  const { url, requests } = await startEndpoint((response) => response.writeHead(429, { 'retry-after': '30' }).end());
  const { vote } = agentOf(modelAt(url, { calls: 1 }), 3000);
  expect(await vote(['hello', 'hello'], 1000)).toBeNull();
  expect(await vote(['hello'], 100)).toBeNull();
  expect(requests.length).toBeLessThanOrEqual(1);
});

test.each([
  ['refuses', (response: ServerResponse) => response.writeHead(400).end('content_filter')],
  ['has no credit for', (response: ServerResponse) => response.writeHead(429).end('insufficient_quota')],
  ['fails on', (response: ServerResponse) => response.writeHead(500).end()],
  ['never answers', () => undefined],
])('a service that %s two records abstains on these alone', async (_, fail) => {
  const { url } = await startEndpoint((response, request) =>
    has(request, 'trap') ? fail(response) : answer(response, request),
  );
  const { vote } = agentOf(modelAt(url), 700);
  expect(await vote(['hello', 'trap', 'fraud', 'trap', 'hello'])).toEqual([APPROVE, ABSTAIN, REJECT, ABSTAIN, APPROVE]);
});

test('more records than fit into the voting window get no vote, and none abstains', async () => {
  const { url } = await startEndpoint((response, request) => void setTimeout(answer, 20, response, request));
  expect(await agentOf(modelAt(url, { calls: 1 })).vote(new Array(300).fill('hello'), 300)).toBeNull();
});

test('a late answer is followed by a call that is not cancelled, so that the server can load its model', async () => {
  const { promise: patient, resolve } = Promise.withResolvers<() => void>();
  let isLoaded = false;
  const { url } = await startEndpoint((response, request) => {
    if (isLoaded) answer(response, request);
    else if (isWarmUp(request)) resolve(() => answer(response, request));
  });
  const { agent, vote } = agentOf(modelAt(url), 100);
  expect(await vote(['hello'])).toEqual([ABSTAIN]);
  const finishLoading = await patient;
  const waiting = vote(['hello']);
  await new Promise((done) => setTimeout(done, 300));
  // The same call is still open, and no second one was made.
  const warm = agent.warmUp();
  isLoaded = true;
  finishLoading();
  await Promise.all([warm, waiting]);
  expect(await vote(['hello'])).toEqual([APPROVE]);
});

test('an agent asks a subclass through the score that it has overridden', async () => {
  class Redacting extends LLMModel {
    override score(items: readonly unknown[], deadlineMs: number) {
      return super.score(
        items.map(() => note('redacted')),
        deadlineMs,
      );
    }
  }
  const { url, requests } = await startEndpoint(answer);
  expect(await agentOf(new Redacting(modelAt(url).config)).vote(['secret'])).toEqual([APPROVE]);
  expect(JSON.stringify(requests)).not.toContain('secret');
});

test('a calibration counts only the records that got an answer', async () => {
  const { url } = await startEndpoint((response, request) =>
    has(request, 'limited')
      ? response.writeHead(429, { 'retry-after-ms': '0' }).end('slow down')
      : answer(response, request),
  );
  const texts = [...new Array(20).fill('fraud'), ...new Array(20).fill('hello'), 'limited', 'limited'];
  const labelled = texts.map(
    (text) => ({ input: note(text), label: text === 'fraud' ? 'reject' : 'approve' }) as const,
  );
  const reason = expect.stringContaining('429: slow down');
  expect(await modelAt(url).calibrate(labelled)).toEqual({ fitted: 40, unanswered: 2, reason });
});

test('a server that fails on probes is out, and is back without a record', async () => {
  let isDown = true;
  const { url } = await startEndpoint((response, request) =>
    isDown ? response.writeHead(401).end() : answer(response, request),
  );
  const { agent, vote } = agentOf(modelAt(url));
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  onTestFinished(() => clock.mockRestore());
  const isOut = () => {
    skippedMs += 1000;
    return agent.judgedKinds().get('note');
  };
  expect([await vote(['hello']), isOut()]).toEqual([[ABSTAIN], false]);
  await expect.poll(isOut, { timeout: PATIENT_MS }).toBe(true);
  isDown = false;
  await expect.poll(isOut, { timeout: PATIENT_MS }).toBe(false);
});

test.each([
  ['answers', answer],
  ['limits', (response: ServerResponse) => response.writeHead(429).end()],
])('a server that refuses every record, and %s a few probes, is not out', async (_, onProbe) => {
  const { url, requests } = await startEndpoint((response, request) =>
    isWarmUp(request) ? onProbe(response, request) : response.writeHead(400).end(),
  );
  const { agent, vote } = agentOf(modelAt(url));
  const now = performance.now.bind(performance);
  const probes = () => requests.filter(isWarmUp).length;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 1000 * requests.length);
  onTestFinished(() => clock.mockRestore());
  while (probes() < 5) expect([await vote(['bad']), agent.judgedKinds().get('note')]).toEqual([[ABSTAIN], false]);
});
