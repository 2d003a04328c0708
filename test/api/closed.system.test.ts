/** A validator with secret keys, set up in the shortest way. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { connectQzmq, encodeRecord } from '../../src/client.ts';
import { connect } from '../../src/connect.ts';
import { Agent, startNode } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { runPq } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';

afterEach(() => void vi.unstubAllEnvs());

const PASSWORD = 'correct horse';
const RECORD = { kind: 'pay', key: 'invoice-1', data: { amount: 1 } };
const MODEL = {
  name: 'learned',
  kind: 'refund',
  features: { type: 'bins', fields: [{ name: 'amount', edges: [0, 10, 100] }] },
  intervalMs: 200,
  ratePerMille: 1000,
  rejectPercent: 50,
};

async function founded() {
  const folder = temporaryDirectory();
  writeFileSync(join(folder, 'model.json'), JSON.stringify(MODEL));
  await runPq(folder, 'init --home alice --name alice --address 127.0.0.1:1', undefined, { PQ_PASSWORD: PASSWORD });
  await runPq(folder, 'genesis create alice/validator.json --chain closed --shared-model model.json');
  const home = join(folder, 'alice');
  const genesis = JSON.parse(readFileSync(join(folder, 'genesis.json'), 'utf8'));
  const rules = { pay: [{ otherwise: 'approve' }] };
  const start = async (options = {}) => {
    const node = await startNode({
      agent: new Agent(),
      home,
      genesis,
      password: PASSWORD,
      api: 0,
      rules,
      log() {},
      ...options,
    });
    onTestFinished(() => node.stop());
    return node;
  };
  const overQzmq = async (node, token?) => {
    const client = await connectQzmq(node.address, genesis, { token });
    const [proposal] = client.submit([encodeRecord({ ...RECORD, key: randomBytes(4).toString('hex') })]);
    return proposal.certified
      .then(
        ({ decision }) => decision.decision,
        ({ code }) => code,
      )
      .finally(() => client.close());
  };
  return { home, start, overQzmq };
}

test('both ports ask for a token, and name the command that makes one', async () => {
  const { home, start, overQzmq } = await founded();
  const node = await start();
  const advice = expect.stringContaining('pq clients add NAME --role');
  await expect(connect(node.api)).rejects.toMatchObject({ code: 'API_TOKEN', message: advice });
  expect(await (await fetch(`${node.api}/metrics`)).text()).toContain('--role metrics');
  expect(await overQzmq(node)).toBe('CLIENT_DENIED');
  expect((await fetch(`${node.api}/healthz`)).status).toBe(200);
  const token = addClient(home, 'shop', ['propose', 'read']);
  expect(await (await connect(node.api, { token })).propose(RECORD)).toMatchObject({ decision: 'APPROVED' });
  expect(await overQzmq(node, token)).toBe('APPROVED');
});

test('PQ_OPEN_API opens only an API at the loopback, and a client keeps its own rights there', async () => {
  const { home, start, overQzmq } = await founded();
  vi.stubEnv('PQ_OPEN_API', 'true');
  const everywhere = { api: { port: 0, host: '0.0.0.0' }, plainHttp: true };
  await expect(start(everywhere)).rejects.toMatchObject({ code: 'API_TOKEN_MISSING' });
  const token = addClient(home, 'auditor', ['read']);
  const node = await start({ clientAuth: 'required' });
  expect(await (await connect(node.api)).propose(RECORD)).toMatchObject({ decision: 'APPROVED' });
  await expect((await connect(node.api, { token })).propose(RECORD)).rejects.toMatchObject({ code: 'CLIENT_DENIED' });
  expect(await overQzmq(node)).toBe('CLIENT_DENIED');
});

test('labels without a setting for gradients are a lasting problem', async () => {
  const codes = [];
  const node = await (await founded()).start({ log: ({ code }) => codes.push(code) });
  node.addTrainingData({ input: { kind: 'refund', data: { amount: 5 } }, label: 1 });
  await expect.poll(() => codes, { timeout: 50_000 }).toContain('PRIVACY_SETTING_MISSING');
});
