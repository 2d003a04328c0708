import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { LLMModel } from '../src/agent/llm/llm-model.ts';
import { openModel } from '../src/agent/model-file.ts';
import { ModelServer } from '../src/agent/model-server.ts';
import { findTarget } from '../src/cli/propose/target.ts';
import { connect } from '../src/connect.ts';
import { Agent } from '../src/validator/agent.ts';
import { loadingOf } from '../src/validator/settings.ts';
import { temporaryDirectory } from './node/temporary.ts';

afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const JUDGE = { url: 'http://judge.example/v1', model: 'm', question: 'Is it bad?', keyVariable: 'PQ_LLM_KEY' };
const unencrypted = { code: 'MODEL_ENDPOINT', message: expect.stringContaining('unencrypted') };

/** The code of `connect`, whose calls all end in this test. */
async function codeOf(url, options) {
  const fetch = async () => new Response('{"message": "no"}', { status: 401, headers: { 'pq-code': 'API_TOKEN' } });
  return connect(url, { fetch, ...options }).catch(({ code }) => code);
}

test.each([
  'bank.example',
  '192.0.2.1',
  '[2001:db8::1]',
  'localhost.example',
  '127.0.0.1.example',
  'localhost@bank.example',
])('connect sends no token to http://%s without the switch', async (host) => {
  const url = `HTTP://${host}:8080`;
  expect(await codeOf(url, { token: 't' })).toBe('API_PLAIN_HTTP');
  expect(await codeOf(['http://localhost:1', url], { tokens: { [url]: 't' } })).toBe('API_PLAIN_HTTP');
  expect(await codeOf(url, {})).toBe('API_TOKEN');
  expect(await codeOf(url, { token: 't', plainHttp: true })).toBe('API_TOKEN');
  vi.stubEnv('PQ_PLAIN_HTTP', 'true');
  expect(await codeOf(url, { token: 't' })).toBe('API_TOKEN');
});

test.each(['https://bank.example', 'http://LOCALHOST:1', 'http://127.1:1', 'http://[::1]:1', 'http://0.0.0.0:1'])(
  'connect sends a token to %s',
  async (url) => expect(await codeOf(url, { token: 't' })).toBe('API_TOKEN'),
);

test('an address without a scheme means https for another machine', async () => {
  const urlsOf = async (...api) => (await findTarget({ api })).nodes.map(({ url }) => url);
  expect(await urlsOf('bank.example:8080', '8080', 'localhost:8080')).toEqual([
    'https://bank.example:8080',
    'http://127.0.0.1:8080',
    'http://localhost:8080',
  ]);
  vi.stubEnv('PQ_PLAIN_HTTP', '1');
  expect(await urlsOf('bank.example:8080')).toEqual(['http://bank.example:8080']);
});

test('a command with --home takes the switch from that home', async () => {
  const home = temporaryDirectory();
  const config = `api: bank.example:8080\napiTokenFile: home:token\n`;
  for (const [name, text] of Object.entries({ 'genesis.json': '{}', token: 't', 'config.yaml': config }))
    writeFileSync(join(home, name), text);
  await expect(findTarget({ api: [], home })).rejects.toMatchObject({ code: 'API_PLAIN_HTTP' });
  writeFileSync(join(home, 'config.yaml'), `${config}plainHttp: true`);
  expect((await findTarget({ api: [], home })).nodes[0].url).toBe('http://bank.example:8080');
  expect((await findTarget({ api: ['other.example:1'], home })).nodes[0].url).toBe('https://other.example:1');
});

test("a model with a key or a password for http:// loads only with the operator's switch", async () => {
  const file = join(temporaryDirectory(), 'judge.json');
  writeFileSync(file, JSON.stringify({ type: 'llm', ...JUDGE, plainHttp: true }));
  await expect(openModel(file)).resolves.toBeInstanceOf(LLMModel);
  expect(() => new LLMModel({ ...JUDGE, url: 'http://me:secret@judge.example' })).toThrow(/^(?!.*secret).*unencrypted/);
  vi.stubEnv('PQ_LLM_KEY', 'key');
  await expect(openModel(file)).rejects.toMatchObject(unencrypted);
  const agent = new Agent();
  await expect(agent.loadModel(file, loadingOf({ plainHttp: true }))).resolves.toBeInstanceOf(LLMModel);
  await agent.close();
  for (const options of [{ plainHttp: true }, { isForFields: true }])
    await expect(openModel(file, options)).resolves.toBeInstanceOf(LLMModel);
});

test('a key that is set after the model has loaded is not sent either', async () => {
  const fetch = vi.spyOn(globalThis, 'fetch').mockResolvedValue(new Response('answer'));
  const request = { path: String, maxBytes: 100, signal: new AbortController().signal, attempt: 0, explain: String };
  const server = new ModelServer(JUDGE, 'The server');
  vi.stubEnv('PQ_LLM_KEY', 'key');
  await expect(server.call(request)).rejects.toMatchObject(unencrypted);
  expect(fetch).not.toHaveBeenCalled();
  expect(await new ModelServer({ ...JUDGE, plainHttp: true }, 'The server').call(request)).toBe('answer');
});
