import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectQzmq } from '../../../src/client.ts';
import { Agent, connect, initHome, openVerifier } from '../../../src/index.ts';
import { startTestNetwork, type TestNetwork } from '../../../src/testing.ts';

const ORDER = { kind: 'order', data: { amount: 5 } };
const refusal = (advice) => ({ code: 'CONFIG_UNKNOWN', message: expect.stringContaining(advice) });
let network: TestNetwork;

beforeAll(async () => {
  network = await startTestNetwork({ validators: 1, api: true });
});
afterAll(() => network?.stop());

test.each([
  ['write genesis', () => connect(network.urls, { gensis: network.genesis })],
  ['write failover', () => connect(network.urls, { failOver: true })],
  ['write token', () => connectQzmq('127.0.0.1:1', network.genesis, { Token: 'x' })],
  ['write checkpoint', () => openVerifier(network.genesis, { checkpoints: {} })],
  ['it takes id, record', async () => (await openVerifier(network.genesis)).verifyAnswer({}, { key: 'O-1' })],
  ['write rules', () => startTestNetwork({ rule: {} })],
  ['write password', () => initHome('unused', { passwort: 'x' })],
  ['no option "thresholds"', () => new Agent().loadModel('unused.json', { thresholds: {} })],
])('a function refuses an option that it would ignore: %s', async (advice, call) => {
  await expect(call()).rejects.toMatchObject(refusal(advice));
});

test.each([
  ['belongs into the record', (client) => client.propose(ORDER, { key: 'O-1' })],
  ['belongs into the record', (client) => client.submit(ORDER, { key: 'O-1' })],
  ['write timeout', (client) => client.propose(ORDER, { timeOut: 1 })],
  ['write proof', (client) => client.get('00'.repeat(32), { proofs: true })],
  ['write decision', (client) => Array.fromAsync(client.list({ decisions: 'APPROVED' }))],
  ['write kind', (client) => Array.fromAsync(client.follow({ kinds: 'order' }))],
])('a connection and a node refuse an option that they would ignore: %s', async (advice, call) => {
  for (const client of [await connect(network.urls), network.node(0), network])
    await expect(Promise.resolve(client).then(call)).rejects.toMatchObject(refusal(advice));
  expect(await Array.fromAsync(network.list({ kind: 'order' }))).toEqual([]);
});

test('a misspelt key of a record is refused', async () => {
  for (const client of [await connect(network.urls), network.node(0), network])
    await expect(client.propose({ ...ORDER, Key: 'O-1' })).rejects.toMatchObject({ code: 'RECORD_FIELD' });
});

test('an unknown option without a value is no mistake', async () => {
  const client = await connect(network.urls, { unused: undefined });
  expect(await client.propose({ ...ORDER, kind: 'loan' }, { key: undefined })).toMatchObject({ act: 'YES' });
});
