import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { connect } from '../../src/connect.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { call } from './calls.ts';

const EARLY_MS = [-1, Date.parse('0000-01-01'), -1e30];
const LATE_MS = [Date.parse('9999-12-31'), Date.parse('+010000-01-01'), Number.MAX_SAFE_INTEGER, 1e30];
const record = { kind: 'loan', data: { amount: 1 } };
let network: TestNetwork;
let id = '';

beforeAll(async () => {
  network = await startTestNetwork({ consensus: 3, validators: 1, api: true, judge: () => 'approve' });
  ({ id } = await network.propose({ ...record, key: 'first' }));
});
afterAll(() => network?.stop());

test('the library lists decisions between any two times, and refuses an impossible expiry with its code', async () => {
  for (const decisions of [await connect(network.urls[0], { genesis: network.genesis }), network.node(0)]) {
    const found = async (times) => (await Array.fromAsync(decisions.list({ key: 'first', ...times }))).length;
    for (const ms of EARLY_MS)
      expect([await found({ startMs: ms }), await found({ endMs: ms })], `${ms}`).toEqual([1, 0]);
    for (const ms of LATE_MS)
      expect([await found({ startMs: ms }), await found({ endMs: ms })], `${ms}`).toEqual([0, 1]);
    await expect(found({ startMs: Number.NaN })).rejects.toMatchObject({ code: 'LIST_FILTER' });
    expect((await decisions.follow({ startMs: -1e30 }).next()).value).toMatchObject({ id });

    const propose = (expiryMs) => decisions.propose(record, { expiryMs });
    for (const ms of EARLY_MS) await expect(propose(ms)).rejects.toMatchObject({ code: 'PROPOSAL_EXPIRED' });
    for (const ms of LATE_MS) await expect(propose(ms)).rejects.toMatchObject({ code: 'PROPOSAL_EXPIRY_FAR' });
    expect(await decisions.get(id, { timeout: 1e30 })).toMatchObject({ accepted: true });
    await expect(decisions.syncSharedMemory({ timeout: Number.NaN })).rejects.toMatchObject({
      code: 'TIMEOUT_INVALID',
    });
  }
});

test('the API answers or names the mistake for every time of JSON and of gRPC', async () => {
  const api = { url: network.urls[0] };
  const codeOf = async (method, message) => (await call(api, method, message)).headers['pq-code'] ?? 'OK';
  for (const [time, listed, proposed] of [
    ['0000-01-01T00:00:00Z', 'API_JSON', 'API_JSON'],
    ['1969-12-31T23:59:59Z', 'OK', 'PROPOSAL_EXPIRED'],
    ['9999-12-31T23:59:59.999999999Z', 'OK', 'PROPOSAL_EXPIRY_FAR'],
    ['+010000-01-01T00:00:00Z', 'API_JSON', 'API_JSON'],
  ]) {
    expect(await codeOf('List', { startTime: time }), time).toBe(listed);
    expect(await codeOf('List', { endTime: time }), time).toBe(listed);
    expect(await codeOf('Propose', { record, expireTime: time }), time).toBe(proposed);
  }
  const grpc = createClient(Decisions, createGrpcTransport({ baseUrl: api.url }));
  const [first, last] = [{ seconds: -(2n ** 63n) }, { seconds: 2n ** 63n - 1n }];
  expect(await grpc.list({ key: 'first', startTime: first, endTime: last })).toMatchObject({ proposals: [{ id }] });
  for (const times of [{ startTime: last }, { endTime: first }]) expect((await grpc.list(times)).proposals).toEqual([]);
  await expect(grpc.propose({ record, expireTime: last })).rejects.toThrow('PROPOSAL_EXPIRY_FAR');
  expect(await grpc.propose({ record, wait: last })).toMatchObject({ accepted: true });
});

test.for([
  [['--since', '0000-01-01', '--until', '9999-12-31'], 0, /,first,APPROVED,/],
  [['--since', '36500d', '--until', '9999-12-31T23:59-12:00'], 0, /,first,APPROVED,/],
  [['--until', '1969-01-01'], 0, /^time,[\w,]+\n$/],
  [['--since', '999999999d'], 2, /USAGE_NUMBER/],
  [['--until', '10000-01-01'], 2, /USAGE_TIME/],
])('pq decisions %j ends with code %i', async ([flags, code, printed]) => {
  const run = new Running(['decisions', '--api', network.urls[0], ...flags], temporaryDirectory());
  expect(await run.code(), run.output).toBe(code);
  expect(run.output).toMatch(printed);
});
