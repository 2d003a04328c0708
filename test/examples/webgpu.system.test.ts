/** ONNX models with the provider `webgpu`, on Chromium's software driver for Vulkan. No graphics card is needed. */
import { realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { ModelChild } from '../../src/agent/processes/child.ts';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { budgetOf } from '../agent/budget.ts';
import { torchMlp, transaction, write } from '../agent/fixtures.ts';
import { freeRange } from '../cli/free-range.ts';
import { runPq } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { installed } from '../deploy/programs.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const TEXTS = ['Send me your password.', 'Lunch is on Tuesday.', 'You have won a prize, so call us now.'];

afterEach(() => void vi.unstubAllEnvs());

function webgpu(context) {
  const driver = realpathSync(installed(context, 'vk_swiftshader_icd.json', 'webgpu'));
  // Chromium's folder also has the loader of Vulkan.
  const variables = { VK_ICD_FILENAMES: driver, LD_LIBRARY_PATH: dirname(driver) };
  return { ...variables, PQ_ONNX_PROVIDER: 'webgpu', PQ_MODEL_START_TIMEOUT: '5min' };
}

test("a validator votes with webgpu, within 0.001 of the processor's scores", { timeout: 600_000 }, async (context) => {
  const folder = installed(context, 'minilm', 'webgpu');
  const home = temporaryDirectory();
  const pq = (words, variables) => runPq(home, words, mainFile(), variables);
  onTestFinished(() => pq('testnet stop', {}));
  const port = await freeRange(2);
  const start = `testnet start --validators 1 --model ${folder} --timeout-phase 10s --first-port ${port}`;
  const refused = await pq(start, { ...webgpu(context), VK_ICD_FILENAMES: 'missing.json', LD_LIBRARY_PATH: '' });
  expect(refused.stderr).toMatch(/MODEL_RUNTIME.*The provider webgpu cannot run/s);
  const started = await pq(start, webgpu(context));
  expect(started.code, started.stderr).toBe(0);

  const onProcessor = await OnnxModel.open(folder);
  const validator = new HttpNode(`http://127.0.0.1:${port}`);
  for (const text of TEXTS) {
    const record = { kind: 'message', data: { text } };
    const { id } = await validator.call('Propose', { record, wait: '25s' }, 25_000);
    const { p } = await validator.call('Explain', { id }, 60_000);
    const [wanted] = await onProcessor.score([recordData(record)], 60_000);
    expect(Math.abs(p - wanted), `${p} against ${wanted}`).toBeLessThan(0.001);
  }
});

async function openWithWebgpu(context, file) {
  for (const [name, value] of Object.entries(webgpu(context))) vi.stubEnv(name, value);
  const pool = await ModelPool.start();
  onTestFinished(() => pool.close());
  return OnnxModel.open(file, { pool });
}

const scoreOf = async (model, data) => (await model.score([recordData({ kind: 'case', data })], 60_000))[0];
const zeros = (name, rows) => tensor(name, new Float32Array(rows), [rows, 1]);
const OUTPUTS = [valueInfo('probability', 'float32', ['N', 1])];

test('with webgpu, a model abstains on the logarithm of a negative income', async (context) => {
  const bytes = writeModel({
    inputs: [valueInfo('x', 'float32', ['N', 1])],
    outputs: OUTPUTS,
    nodes: [node('Log', ['x'], ['log']), node('Relu', ['log'], ['z']), node('Sigmoid', ['z'], ['probability'])],
  });
  const model = await openWithWebgpu(context, write(bytes, { kind: 'case', input: ['income'] }));
  expect(await scoreOf(model, { income: 3 })).toBeCloseTo(0.75);
  expect(await scoreOf(model, { income: -3 })).toBeNaN();
});

test('with webgpu, a model fails on an id beyond its embedding', async (context) => {
  const bytes = writeModel({
    inputs: [valueInfo('id', 'int64', ['N'])],
    outputs: OUTPUTS,
    constants: [zeros('table', 4)],
    nodes: [node('Gather', ['table', 'id'], ['z']), node('Sigmoid', ['z'], ['probability'])],
  });
  const model = await openWithWebgpu(context, write(bytes, { kind: 'case', input: ['merchant'] }));
  expect(await scoreOf(model, { merchant: 1 })).toBeCloseTo(0.5);
  await expect(scoreOf(model, { merchant: 2 ** 32 })).rejects.toMatchObject({ code: 'MODEL_RUN' });
});

/** A text model whose tokenizer has three tokens. Its embeddings have `tokens` rows and ten positions. */
function textModel({ tokens, maxTokens }) {
  const bytes = writeModel({
    inputs: ['input_ids', 'position_ids'].map((name) => valueInfo(name, 'int64', ['N', 'length'])),
    outputs: OUTPUTS,
    constants: [zeros('words', tokens), zeros('places', 10), tensor('axis', BigInt64Array.of(1n), [1])],
    nodes: [
      node('Gather', ['words', 'input_ids'], ['word']),
      node('Gather', ['places', 'position_ids'], ['place']),
      node('Add', ['word', 'place'], ['each']),
      node('ReduceSum', ['each', 'axis'], ['z'], { keepdims: 0n }),
      node('Sigmoid', ['z'], ['probability']),
    ],
  });
  const file = write(bytes, { kind: 'case', input: 'tokens/1', parameters: { maxTokens } });
  const model = { type: 'WordPiece', unk_token: '[UNK]', vocab: { '[UNK]': 0, text: 1, rare: 2 } };
  const steps = { normalizer: null, pre_tokenizer: { type: 'Whitespace' }, post_processor: null, decoder: null };
  writeFileSync(join(dirname(file), 'tokenizer.json'), JSON.stringify({ ...steps, added_tokens: [], model }));
  return file;
}

test.for([
  ['a token beyond its embedding', { tokens: 2, maxTokens: 10 }],
  ['texts beyond its positions', { tokens: 3, maxTokens: 11 }],
  ['texts of any length', { tokens: 3 }],
])('webgpu refuses a text model that can get %s', async ([, sizes], context) => {
  const refusal = { code: 'MODEL_LOAD', message: expect.stringContaining('unset PQ_ONNX_PROVIDER') };
  await expect(openWithWebgpu(context, textModel(sizes))).rejects.toMatchObject(refusal);
});

test('webgpu runs a text model that takes every text, and abstains on one without tokens', async (context) => {
  const model = await openWithWebgpu(context, textModel({ tokens: 3, maxTokens: 10 }));
  expect(await scoreOf(model, { text: 'rare '.repeat(10) })).toBeCloseTo(0.5);
  expect(await scoreOf(model, { text: ' ' })).toBeNaN();
});

test('a run that hangs without processor time costs only its record, and the next process is warmed up', async (context) => {
  for (const [name, value] of Object.entries(webgpu(context))) vi.stubEnv(name, value);
  const agent = new Agent();
  onTestFinished(() => agent.close());
  const problems = [];
  agent.onProblem((message) => problems.push(message));
  const card = { kind: 'transaction', input: ['amount', 'log1p(amount)'] };
  const model = await agent.loadModel(write(torchMlp('Sigmoid'), card));
  const asked = new Map();
  const { ask } = ModelChild.prototype;
  const spy = vi.spyOn(ModelChild.prototype, 'ask').mockImplementation(function (question, onStep) {
    asked.set(this, [...(asked.get(this) ?? []), question.op]);
    // A stopped process looks like one that waits for its graphics card.
    if (question.op === 'score' && question.rows.rows().some(([amount]) => amount === 13))
      process.kill(this.pid, 'SIGSTOP');
    return ask.call(this, question, onStep);
  });
  onTestFinished(() => spy.mockRestore());
  const failures = [];
  const budget = budgetOf({
    limitMs: 3000,
    untilMs: performance.now() + 100_000,
    onFailure: (each) => failures.push(each),
  });
  const scores = [];
  for (const amount of [1, 13, 2]) scores.push(...(await model.scoreInBudget([transaction({ amount })], budget)));
  expect(scores.map(Number.isNaN)).toEqual([false, true, false]);
  expect(failures).toEqual([{ cause: 'late' }]);
  const [, ...later] = asked.values();
  expect(later.find((ops) => ops.includes('score')).slice(0, 4)).toEqual(['load', 'load', 'run', 'score']);

  await agent.opine([transaction({ amount: 13 })], 500, 1, 60_000);
  expect(problems).toContainEqual(expect.stringMatching(/raise timeoutPhase.*provider cpu.*PQ_ONNX_THREADS/));
});
