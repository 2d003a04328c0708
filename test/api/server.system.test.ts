import { once } from 'node:events';
import { connect } from 'node:http2';
import { create } from '@bufbuild/protobuf';
import { durationFromMs } from '@bufbuild/protobuf/wkt';
import { type Client, ConnectError, createClient } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Decisions, Proposal_Decision, Proposal_State, RecordSchema } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { ask, call, SOON, testApi } from './calls.ts';
import { judged, recordsNetwork } from './records-network.ts';

async function startApi() {
  const started = await (await recordsNetwork(1)).start(0);
  const api = await testApi();
  api.attach(started.service);
  return { ...started, api };
}

describe('the API', () => {
  it('gives a certified decision to one JSON request, and says false where something is false', async () => {
    const { api } = await startApi();
    const approved = await call(api, 'Propose', { record: { kind: 'loan', data: judged('approve') }, wait: '20s' });
    expect(approved).toMatchObject({
      status: 200,
      json: { state: 'FINAL', accepted: true, decision: 'APPROVED', execution: 'OK' },
    });
    const { json: taken } = await call(api, 'Propose', { record: { kind: 'loan', data: judged('reject') } });
    const made = { salt: expect.any(String), expireTime: expect.any(String) };
    expect(taken).toEqual({
      id: expect.stringMatching(/^[0-9a-f]{64}$/),
      ...made,
      state: 'PENDING',
      accepted: false,
      act: 'NOT_YET',
    });
    const { json: rejected } = await call(api, 'Get', { id: taken.id, wait: '20s', votes: true, proof: true });
    expect(rejected).toMatchObject({
      accepted: false,
      decision: 'REJECTED',
      record: { kind: 'loan', data: judged('reject') },
    });
    expect(rejected.votes).toEqual([
      { validator: 'validator-0', model: expect.any(String), verdict: 'REJECT', confidence: 1 },
    ]);
    expect(rejected.proof.length).toBeGreaterThan(1000);
    expect((await call(api, 'Status', {})).json).toMatchObject({ ready: true, connected: 1, validators: 1 });
  });

  it('answers GetMany as Get for each of 1000 ids, and sends each certificate once', async () => {
    const { api } = await startApi();
    const records = ['approve', 'reject'].map((verdict) => ({ kind: 'loan', data: judged(verdict) }));
    const ids = (await call(api, 'ProposeMany', { records })).json.results.map(({ id }) => id);
    const { json: awaited } = await call(api, 'GetMany', { ids, wait: '20s' });
    const singles = await Promise.all(ids.map(async (id) => ({ id, proposal: (await call(api, 'Get', { id })).json })));
    expect(awaited).toEqual({ results: singles });
    expect(singles.map(({ proposal }) => proposal.act)).toEqual(['YES', 'NO']);

    const { json } = await call(api, 'GetMany', { ids: ['00'.repeat(32), ...Array(999).fill(ids[1])], proof: true });
    expect(json.results).toEqual([
      { code: 'PROPOSAL_UNKNOWN', message: expect.stringContaining('no refusal'), status: 404 },
      ...Array(999).fill({ ...singles[1], path: expect.any(String), certificate: 0 }),
    ]);
    expect(json.certificates).toHaveLength(1);
  });

  it('speaks Connect, gRPC-Web and gRPC, over HTTP/1.1 and HTTP/2 on one port', async () => {
    const { api } = await startApi();
    const transports = [
      createConnectTransport({ baseUrl: api.url, httpVersion: '1.1' }),
      createConnectTransport({ baseUrl: api.url, httpVersion: '2' }),
      createGrpcWebTransport({ baseUrl: api.url, httpVersion: '1.1' }),
      createGrpcTransport({ baseUrl: api.url }),
    ];
    for (const transport of transports) {
      const client: Client<typeof Decisions> = createClient(Decisions, transport);
      const record = create(RecordSchema, { kind: 'loan', data: judged('approve') as never });
      const decided = await client.propose({ record, wait: durationFromMs(20_000) });
      expect(decided).toMatchObject({
        accepted: true,
        state: Proposal_State.FINAL,
        decision: Proposal_Decision.APPROVED,
      });
      const refused = await client.get({ id: '00'.repeat(32) }).catch((error: unknown) => ConnectError.from(error));
      expect((refused as ConnectError).metadata.get('pq-code')).toBe('PROPOSAL_UNKNOWN');
      // Nothing happens on this network: the first message still comes at once.
      const gone = new AbortController();
      for await (const { type } of client.watch({ topics: ['epoch'] }, { signal: gone.signal })) {
        expect(type).toBe('heartbeat');
        break;
      }
      gone.abort();
    }
  });

  it.each([
    ['a wrong name', 'Propose', { recrd: {} }, 400, 'API_JSON'],
    ['no JSON', 'Propose', '{"record":', 400, 'API_JSON'],
    ['a name twice', 'Propose', '{"record":{"kind":"a","data":{"x":1,"x":2}}}', 400, 'API_JSON'],
    [
      'a thousand brackets',
      'Propose',
      `{"record":{"kind":"a","data":{"x":${'['.repeat(9999)}${']'.repeat(9999)}}}}`,
      400,
      'API_JSON',
    ],
    ['no record', 'Propose', {}, 400, 'RECORD_VALUE'],
    ['data that is a number', 'Propose', { record: { kind: 'loan', data: 5 } }, 400, 'RECORD_VALUE'],
    ['a rounded number', 'Propose', '{"record":{"kind":"a","data":{"x":12345678901234567890}}}', 400, 'RECORD_VALUE'],
    ['a kind in capitals', 'Propose', { record: { kind: 'Loan', data: {} } }, 400, 'RECORD_KIND'],
    ['a long record', 'Propose', { record: { kind: 'loan', data: { x: 'x'.repeat(9000) } } }, 400, 'RECORD_BIG'],
    ['a short salt', 'Propose', { record: { kind: 'loan', data: {} }, salt: 'AAAA' }, 400, 'RECORD_SALT'],
    [
      'a late expiry',
      'Propose',
      { record: { kind: 'loan', data: {} }, expireTime: '2001-01-01T00:00:00Z' },
      400,
      'PROPOSAL_EXPIRED',
    ],
    ['1001 records', 'ProposeMany', { records: Array(1001).fill({}) }, 400, 'BATCH_BIG'],
    ['1001 ids', 'GetMany', { ids: Array(1001).fill('00'.repeat(32)) }, 400, 'BATCH_BIG'],
    ['a malformed id among others', 'GetMany', { ids: ['00'.repeat(32), 'x'], wait: '60s' }, 400, 'PROPOSAL_ID'],
    ['no id', 'Get', { id: 'x' }, 400, 'PROPOSAL_ID'],
    ['an unknown id', 'Get', { id: '00'.repeat(32) }, 404, 'PROPOSAL_UNKNOWN'],
    ['an unknown method', 'Approve', {}, 404, 'API_PATH'],
  ])('refuses %s with a code', async (_, method, message, status, code) => {
    const { api } = await startApi();
    const answer = await call(api, method, message);
    expect({ status: answer.status, code: answer.headers['pq-code'] }).toEqual({ status, code });
    expect(answer.json.message).toMatch(new RegExp(`^${code}: `));
    expect(api.lines).toEqual([]);
  });

  it('says which of several ids is malformed', async () => {
    const { api } = await startApi();
    const answer = await call(api, 'GetMany', { ids: ['00'.repeat(32), 'x'] });
    expect(answer.json.message).toContain('ids[1]');
  });

  it.each([
    ['a record without "record" around it', { kind: 'loan', data: {} }, '{"record": {"kind"'],
    ['a wait without a unit', { wait: '10' }, '"10s"'],
    ['an expiry that is a number', { expireTime: 5 }, '"2026-01-31T12:00:00Z"'],
  ])('shows the right form to a client that sends %s', async (_, message, form) => {
    const { api } = await startApi();
    const answer = await call(api, 'Propose', message);
    expect(answer.headers['pq-code']).toBe('API_JSON');
    expect(answer.json.message).toContain(form);
  });

  it('has nothing at paths that HTTP/2 allows, and that are names of every object', async () => {
    const { api } = await startApi();
    const session = connect(api.url);
    onTestFinished(() => session.destroy());
    for (const path of ['constructor', 'toString', '__proto__']) {
      const [headers] = await once(session.request({ ':scheme': 'other', ':path': path }), 'response');
      expect(headers).toMatchObject({ ':status': 404, 'pq-code': 'API_PATH' });
    }
    expect(api.lines).toEqual([]);
  });

  it('refuses wrong names on every way in', async () => {
    const { api } = await startApi();
    // With this header the call is left to Connect.
    const answer = await call(api, 'Propose', { recrd: {} }, { 'connect-timeout-ms': '1000' });
    expect(answer).toMatchObject({ status: 400, json: { code: 'invalid_argument' } });
  });

  it('names the record that has a key', async () => {
    const { api } = await startApi();
    const loan = (amount: number) => ({
      record: { kind: 'loan', key: 'a', data: judged('approve', { amount }) },
      wait: '20s',
    });
    const { json } = await call(api, 'Propose', loan(1));
    expect(await call(api, 'Propose', loan(1))).toMatchObject({ json: { id: json.id, accepted: true } });
    const refused = await call(api, 'Propose', loan(2));
    expect(refused).toMatchObject({ status: 409, headers: { 'pq-code': 'KEY_TAKEN', 'pq-winner': json.id } });
    const many = await call(api, 'ProposeMany', { records: [loan(2).record, loan(1).record] });
    expect(many.json.results).toMatchObject([{ code: 'KEY_TAKEN', winner: json.id }, { id: json.id }]);
  });

  it('answers a waiting call when its node stops, and hangs nobody', async () => {
    const network = await recordsNetwork(2);
    const { service, node } = await network.start(0);
    const api = await testApi();
    api.attach(service);
    const waiting = call(api, 'Propose', { record: { kind: 'loan', data: judged('approve') }, wait: '60s' });
    const events = ask(`${api.url}/events`);
    await expect.poll(() => service.waiting.size, SOON).toBe(1);
    await node.stop();
    expect(await waiting).toMatchObject({
      status: 200,
      json: { state: 'PENDING', accepted: false, id: expect.any(String) },
    });
    expect((await events).text).toMatch(/^event: heartbeat\n/);
    await api.close();
    await expect(call(api, 'Status', {})).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });
});

describe('pages for operators and browsers', () => {
  it('tell whether the node lives, whether it can decide, and what it counts', async () => {
    const api = await testApi();
    expect(await ask(`${api.url}/healthz`)).toMatchObject({ status: 200, text: 'ok\n' });
    expect(await ask(`${api.url}/readyz`)).toMatchObject({
      status: 503,
      text: expect.stringMatching(/^NODE_STARTING: /),
    });
    expect(await call(api, 'Status', {})).toMatchObject({ status: 503, headers: { 'pq-code': 'NODE_STARTING' } });
    const network = await recordsNetwork(2);
    const { service } = await network.start(0);
    api.attach(service);
    expect(await ask(`${api.url}/readyz`)).toMatchObject({
      status: 503,
      text: 'NODE_NO_QUORUM: only 1 of 2 validators are connected\n',
    });
    await network.start(1);
    await expect.poll(async () => (await ask(`${api.url}/readyz`)).status, SOON).toBe(200);

    const { text, headers } = await ask(`${api.url}/metrics`);
    expect(headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    const names = [...text.matchAll(/^# TYPE (\w+) (?:gauge|counter)\n(?=\w)/gm)].map(([, name]) => name!);
    expect(names.length).toBeGreaterThan(15);
    for (const name of names) {
      expect(name).toMatch(/^pq_[a-z_]+$/);
      expect(text).toMatch(
        new RegExp(`# HELP ${name} .+\\n# TYPE ${name} \\w+\\n${name}(\\{(\\w+="[^"]*",?)+\\})? -?[0-9.]+\\n`),
      );
    }
    expect(text).toContain('\npq_peers_connected 1\n');
  });

  it('send events as they happen', async () => {
    const { api, node } = await startApi();
    const events = ask(`${api.url}/events?topics=prism`);
    const { json } = await call(api, 'Propose', { record: { kind: 'loan', data: judged('approve') }, wait: '20s' });
    await node.stop();
    const { text, headers } = await events;
    expect(headers['content-type']).toBe('text/event-stream');
    const data = [...text.matchAll(/^event: prism\ndata: (.+)\n\n/gm)].map(([, line]) => JSON.parse(line!));
    expect(data.flatMap(({ decisions }) => decisions)).toMatchObject([{ id: json.id, decision: 'APPROVED' }]);
  });

  it('refuse a topic that does not exist', async () => {
    const { api } = await startApi();
    expect(await ask(`${api.url}/events?topics=prsm`)).toMatchObject({
      status: 400,
      headers: { 'pq-code': 'CLIENT_TOPIC' },
    });
  });
});
