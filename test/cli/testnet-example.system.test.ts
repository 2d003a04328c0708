import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { node, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { write } from '../agent/fixtures.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile } from '../records/policy-node.ts';
import { freeRange } from './free-range.ts';
import { runPq } from './members.ts';

const LOAN = join(import.meta.dirname, '../../examples/loan.json');
const WINDOWS = {
  kind: 'card',
  time: 'at',
  late: '1min',
  windows: { spent: { by: 'card', over: '1h', value: 'sum(amount)' } },
};
const RULES = {
  rules: { card: [{ when: 'spent > 100 || (abroad && land == "XX")', verdict: 'veto' }, { otherwise: 'approve' }] },
};

const SCHEMA = {
  type: 'object',
  properties: {
    amount: { type: 'integer' },
    secured: { type: 'boolean' },
    applicant: { type: 'object', properties: { risk: { type: 'number' } } },
  },
};
const LOAN_DATA = { amount: 2, secured: true, applicant: { risk: 0.1 } };

/** Proposes a record to the network whose start has printed `said`. */
function propose(said: string, record: object): Promise<unknown> {
  const [url] = /http:\/\/localhost:\d+/.exec(said);
  return new HttpNode(url).call('Propose', { record, wait: '30s' }, 60_000);
}

async function start(flags: string, folder = temporaryDirectory()): Promise<string> {
  onTestFinished(async () => void (await runPq(folder, 'testnet stop')));
  const { code, stdout, stderr } = await runPq(
    folder,
    `testnet start --validators 1 --first-port ${await freeRange(2)} ${flags}`,
  );
  expect(code, stderr).toBe(0);
  return stdout;
}

test.each([
  ['a model and a schema', 'loan', () => `--model ${LOAN} --schema loan=${jsonFile(SCHEMA)}`],
  ['only rules and windows', 'card', () => `--rules ${jsonFile(RULES)} --windows ${jsonFile(WINDOWS)}`],
  ['windows beside the shipped model', 'card', () => `--windows ${jsonFile(WINDOWS)}`],
])('a test network with %s names its kind, and decides a record', async (_, kind, flags) => {
  const said = await start(flags());
  expect(said).toContain(`pq propose FILE --kind ${kind}`);
  const card = { at: new Date().toISOString(), card: 'C-1', abroad: false, land: 'CH', origin: 'app.uniswap.org' };
  const answer = await propose(said, { kind, data: { ...LOAN_DATA, ...card } });
  expect(answer).toMatchObject({ kind, state: 'FINAL', reason: 'QUORUM' });
});

test('a second start succeeds while the nodes run, even if a file of their policy is gone', async () => {
  const folder = temporaryDirectory();
  const windows = jsonFile(WINDOWS);
  await start(`--windows ${windows}`, folder);
  rmSync(windows);
  expect(await runPq(folder, 'testnet start')).toMatchObject({ code: 0, stdout: expect.stringContaining(windows) });
});

test('a test network votes by the thresholds in its file of rules', async () => {
  const settings = {
    confidenceThreshold: 0.8,
    thresholds: { loan: { approveBelow: 1e-9, rejectAbove: 1e-8 } },
  };
  const said = await start(`--model ${LOAN} --rules ${jsonFile(settings)}`);
  expect(await propose(said, { kind: 'loan', data: LOAN_DATA })).toMatchObject({ decision: 'REJECTED' });
});

test('a test network takes the operators that its model needs, and keeps them', async () => {
  const bytes = writeModel({
    inputs: [valueInfo('amount', 'float32', ['n', 1])],
    outputs: [valueInfo('p', 'float32', ['n', 1])],
    nodes: [node('RandomUniformLike', ['amount'], ['unused']), node('Sigmoid', ['amount'], ['p'])],
  });
  const folder = temporaryDirectory();
  const said = await start(`--model ${write(bytes, { kind: 'loan' })} --allow-operator RandomUniformLike`, folder);
  expect(await propose(said, { kind: 'loan', data: { amount: 9 } })).toMatchObject({ decision: 'REJECTED' });
  await runPq(folder, 'testnet stop');
  const again = await runPq(folder, 'testnet start');
  expect(again.code, again.stderr).toBe(0);
  expect(said + again.stdout).not.toContain('MODEL_OPERATOR');
});

test('a long window of --windows gives a test network the retention that it advises', async () => {
  const folder = temporaryDirectory();
  const windows = jsonFile({ ...WINDOWS, windows: { spent: { by: 'card', over: '32d', value: 'sum(amount)' } } });
  onTestFinished(() => runPq(folder, 'testnet stop'));
  const { stdout } = await runPq(
    folder,
    `testnet start --validators 1 --first-port ${await freeRange(2)} --windows ${windows}`,
  );
  expect(stdout).toMatch(/--keep-records\s+33d/);
  expect(readFileSync(join(folder, '.pq/testnet/genesis.json'), 'utf8')).toContain(String(33 * 86_400_000));
});
