/** An operator chooses the threads and the provider of ONNX models. test/examples/webgpu.system.test.ts runs a real second provider. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { VERDICT } from '../../src/agent/opinion.ts';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import { fasterAdvice, hardwareInUse, missingProvider, noteFallback, ownTimeMs } from '../../src/agent/runtime.ts';
import { slownessLines } from '../../src/backtest/model/slowness.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { mainFile } from '../cli/program.ts';

const FRAUD = join(import.meta.dirname, '../../examples/fraud.onnx');
const ORDERS = [50, 2000.5, 1e9].map((amount) => recordData({ kind: 'order', data: { amount, country: 'DE' } }));
/** No system has both providers. */
const MISSING = process.platform === 'darwin' ? 'cuda' : 'coreml';

afterEach(() => void vi.unstubAllEnvs());

async function open() {
  const pool = await ModelPool.start();
  onTestFinished(() => pool.close());
  return OnnxModel.open(FRAUD, { pool });
}

function check(variables, ...options) {
  const env = { ...process.env, ...variables };
  return spawnSync(process.execPath, [mainFile(), 'model', 'check', FRAUD, ...options], { env, encoding: 'utf8' });
}

test.each([
  ...['0', '65', '1.5', '-1', 'two', '0x2', '1e1', ' '].map((value) => ['PQ_ONNX_THREADS', value]),
  ...['gpu', 'CPU', 'cuda,cpu', 'constructor'].map((value) => ['PQ_ONNX_PROVIDER', value]),
])('%s="%s" is refused', async (name, value) => {
  vi.stubEnv(name, value);
  await expect(ModelPool.start()).rejects.toMatchObject({ code: 'MODEL_RUNTIME', data: { [name]: value } });
});

test.each(['', 'wasm'])('a missing provider stops the start, with PQ_ONNX_RUNTIME="%s"', async (runtime) => {
  vi.stubEnv('PQ_ONNX_RUNTIME', runtime);
  vi.stubEnv('PQ_ONNX_PROVIDER', MISSING);
  const message = expect.stringContaining('unset PQ_ONNX_PROVIDER');
  await expect(ModelPool.start()).rejects.toMatchObject({ code: 'MODEL_RUNTIME', message });
});

test('a provider that is lost later is named, and fails every record until a new process starts', async () => {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  const told = [];
  agent.onProblem((message) => told.push(message));
  const model = await agent.loadModel(FRAUD);
  const vote = async () => [...(await agent.opine(ORDERS, 60_000, 0, 60_000)).verdicts];
  const isOut = () => [...agent.judgedKinds().values()].includes(true);
  const before = await vote();
  expect(before).toContain(VERDICT.APPROVE);

  vi.stubEnv('PQ_ONNX_PROVIDER', MISSING);
  process.kill(model.pool.pids()[0], 'SIGKILL');
  await expect.poll(() => model.pool.pids(), { timeout: 60_000 }).toEqual([]);
  await expect(model.score(ORDERS, 60_000)).rejects.toMatchObject({ code: 'MODEL_RUNTIME' });
  const named = [expect.stringContaining(`The provider ${MISSING} cannot run`)];
  expect(agent.modelProblems()).toEqual(named);
  expect(isOut()).toBe(true);
  expect(await vote()).toEqual(ORDERS.map(() => VERDICT.ABSTAIN));
  expect(told).toEqual(named);

  vi.unstubAllEnvs();
  await expect.poll(isOut, { timeout: 60_000 }).toBe(false);
  expect(agent.modelProblems()).toEqual([]);
  expect(await vote()).toEqual(before);
});

test("a provider's error is one line, and a provider in use is not recommended", () => {
  vi.stubEnv('PQ_ONNX_PROVIDER', 'webgpu');
  expect(missingProvider('No supported adapters\n').message).toContain('adapters. It needs');
  expect(fasterAdvice(true)).not.toContain('PQ_ONNX_PROVIDER');
});

test('WebAssembly does not take over for a chosen provider when the native build fails', () => {
  vi.stubEnv('PQ_ONNX_PROVIDER', 'webgpu');
  expect(() => noteFallback('does not load')).toThrow(expect.objectContaining({ code: 'MODEL_RUNTIME' }));
  expect(hardwareInUse().runtime).toBe('native');
});

test.skipIf(process.platform !== 'linux')('a model gets the chosen threads, and keeps its scores', async () => {
  const one = await open();
  vi.stubEnv('PQ_ONNX_THREADS', '9');
  const nine = await open();
  const threadsOf = ({ pool }) => readdirSync(`/proc/${pool.pids()[0]}/task`).length;
  expect(threadsOf(nine) - threadsOf(one)).toBe(8);
  expect(await nine.score(ORDERS, 60_000)).toEqual(await one.score(ORDERS, 60_000));
});

test.each([
  ['cpu', 1, { wallMs: 900, cpuMs: 10 }, 10],
  ['cpu', 4, { wallMs: 900, cpuMs: 10 }, 10],
  ['cpu', 4, { wallMs: 100, cpuMs: 390 }, 100],
  ['cuda', 1, { wallMs: 900, cpuMs: 10 }, 900],
])('with %s and %i threads, the run %j counts as %i ms', (provider, threads, run, ms) => {
  expect(ownTimeMs({ provider, threads }, run)).toBe(ms);
});

test('pq model check names the provider and the threads in use', () => {
  expect(check({ PQ_ONNX_THREADS: '2' }).stdout).toMatch(/runs +on the provider cpu with 2 threads\n$/);
  const { runs } = JSON.parse(check({ PQ_ONNX_THREADS: '2', PQ_ONNX_RUNTIME: 'wasm' }, '--json').stdout);
  expect(runs).toEqual({ runtime: 'wasm', provider: 'cpu', threads: 1 });
});

test('a model that is too slow for the time limit gets advice on threads', async () => {
  const model = await open();
  vi.spyOn(model.pool, 'stats').mockReturnValueOnce({ cpuMs: 0 }).mockReturnValueOnce({ cpuMs: 700 });
  expect(await slownessLines(model)).toEqual([expect.stringMatching(/700 ms.*PQ_ONNX_THREADS can use idle cores\.$/)]);
});

test('only a text model gets the advice of a graphics card', () => {
  expect(fasterAdvice(true)).toContain('PQ_ONNX_PROVIDER');
  expect(fasterAdvice(false)).not.toContain('PQ_ONNX_PROVIDER');
});

test.skipIf(process.platform !== 'linux' || process.arch !== 'x64')(
  'without CUDA, the missing library is named',
  () => {
    const { stderr } = check({ PQ_ONNX_PROVIDER: 'cuda' });
    expect(stderr).toMatch(/cuda cannot run: \S*lib\S+\.so\S*: cannot open shared object file.* CUDA 13,/);
  },
);
