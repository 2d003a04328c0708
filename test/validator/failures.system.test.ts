/** The votes that a slow or failing model costs in a real network. */
import { expect, onTestFinished, test } from 'vitest';
import { Agent, LLMModel, type Model, SimpleModel, startNode } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { startEndpoint } from '../agent/llm/endpoint.ts';

const LOANS = SimpleModel.of({ kind: 'loan', input: ['amount'], weights: [1], bias: -50 });
const loan = (amount: number) => ({ kind: 'loan', data: { amount } });
const MESSAGE = { kind: 'message', data: { text: 'hello' } };
const NO = JSON.stringify({ choices: [{ logprobs: { content: [{ top_logprobs: [{ token: 'no', logprob: 0 }] }] } }] });
const languageModel = (url: string) => new LLMModel({ url, model: 'any', kind: 'message', question: 'Is it fraud?' });

function agentOf(...models: Model[]) {
  const agent = new Agent();
  for (const model of models) agent.addModel(model);
  return agent;
}

test('a message that its language model never answers expires, and the loans beside it are approved', async () => {
  const { url } = await startEndpoint((response, { messages }) => {
    if (!messages[1]!.content.includes('hello')) response.end(NO);
  });
  const logged: string[] = [];
  const network = await startTestNetwork({
    consensus: 3,
    openMs: 10_000,
    agent: () => agentOf(LOANS, languageModel(url)),
    log: ({ message }) => logged.push(message),
  });
  onTestFinished(() => network.stop());
  const records = [MESSAGE, ...Array.from({ length: 10 }, (_, i) => loan(i))];
  const [message, ...loans] = await Promise.all(records.map((record) => network.propose(record)));
  expect(message).toMatchObject({ decision: 'EXPIRED', reason: 'SPLIT' });
  expect(loans.map(({ decision }) => decision)).toEqual(new Array(10).fill('APPROVED'));
  expect(logged).toContainEqual(expect.stringContaining('needed more than 500 ms (timeoutPhase)'));
});

test('two failed models of four do not make up the quorum of a pooled score', async () => {
  const broken: Model = { name: 'broken', kind: 'loan', sha256: '00', score: () => Promise.reject(new Error('no')) };
  const network = await startTestNetwork({
    consensus: 3,
    decide: { loan: 'pooled' },
    openMs: 4000,
    agent: (validator) => {
      const agent = agentOf(validator < 2 ? LOANS : broken);
      agent.addModule('orders', { verdict: 'approve', weight: 1 }, ['order']);
      return agent;
    },
    log: () => undefined,
  });
  onTestFinished(() => network.stop());
  const outcomes = await Promise.all([loan(1), { kind: 'order', data: {} }].map((record) => network.propose(record)));
  expect(outcomes).toMatchObject([{ decision: 'EXPIRED', reason: 'TIMEOUT' }, { decision: 'APPROVED' }]);
  const { votes } = await network.get(outcomes[0]!.id, { votes: true });
  expect(votes?.map(({ validator }) => validator)).toEqual(['node-1', 'node-2']);
});

test('a network of one node widens its voting window for an agent with a timeoutPhase of ten seconds', async () => {
  const { url } = await startEndpoint((response) => void response.end(NO));
  const agent = agentOf(languageModel(url));
  agent.configure({ timeoutPhase: 10_000 });
  const node = await startNode({ agent });
  onTestFinished(() => node.stop());
  expect(node.genesis.parameters.openMs).toBeGreaterThanOrEqual(20_000);
  expect(agent.config.timeoutPhase).toBe(10_000);
  expect(await node.propose(MESSAGE)).toMatchObject({ decision: 'APPROVED' });
});
