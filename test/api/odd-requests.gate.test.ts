import { gzipSync } from 'node:zlib';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { EmptySchema } from '@bufbuild/protobuf/wkt';
import { Code, createClient } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { expect, it, onTestFinished } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { ask, call, testApi } from './calls.ts';
import { recordsNetwork } from './records-network.ts';

async function servedNode() {
  const { service } = await (await recordsNetwork(1, 'approve')).start(0);
  const api = await testApi();
  api.attach(service);
  const sessionManager = new Http2SessionManager(api.url);
  onTestFinished(() => sessionManager.abort());
  return { api, grpc: createClient(Decisions, createGrpcTransport({ baseUrl: api.url, sessionManager })) };
}

it('JSON that is not UTF-8 is refused on every path', async () => {
  const api = await testApi();
  const latin = Buffer.from('{"record":{"kind":"loan","key":"Müller-1","data":{}}}', 'latin1');
  for (const [more, body] of [
    [{}, latin],
    [{ 'connect-timeout-ms': '9000' }, latin],
    [{ 'content-encoding': 'gzip' }, gzipSync(latin)],
  ]) {
    const headers = { 'content-type': 'application/json', ...more };
    const answer = await ask(`${api.url}/pq.v1.Decisions/Propose`, { method: 'POST', headers, body });
    expect([answer.status, answer.headers['pq-code']]).toEqual([400, 'API_JSON']);
  }
});

it('a binary message whose text is not UTF-8 is refused with the same code', async () => {
  const { api, grpc } = await servedNode();
  const { input } = Decisions.method.propose;
  const body = toBinary(input, create(input, { record: { kind: 'loan', key: 'M?ller-1', data: {} } }));
  body[body.indexOf('?'.charCodeAt(0))] = 0xfc;
  const headers = { 'content-type': 'application/proto' };
  const answer = await ask(`${api.url}/pq.v1.Decisions/Propose`, { method: 'POST', headers, body });
  expect([answer.status, answer.headers['pq-code']]).toEqual([400, 'API_JSON']);
  // The client sends unknown fields as they are.
  const { $unknown } = fromBinary(EmptySchema, body);
  const error = await grpc.propose(Object.assign(create(input), { $unknown })).catch((thrown) => thrown);
  expect([error.code, error.metadata.get('pq-code')]).toEqual([Code.InvalidArgument, 'API_JSON']);
});

it('a call may have a deadline of minutes or of years', async () => {
  const { api, grpc } = await servedNode();
  expect(await grpc.status({}, { timeoutMs: 300_000 })).toMatchObject({ validators: 1 });
  const request = { record: { kind: 'loan', data: {} }, wait: { seconds: 30n } };
  expect(await grpc.propose(request, { headers: { 'grpc-timeout': '27000H' } })).toMatchObject({ accepted: true });
  const answer = await call(api, 'Propose', { ...request, wait: '30s' }, { 'connect-timeout-ms': '9999999999' });
  expect(answer.json).toMatchObject({ accepted: true });
});

it('messages have no control characters of a key or a field name', async () => {
  const { api, grpc } = await servedNode();
  const key = 'a\u001b[2J\nb\u009b\u202e';
  await grpc.propose({ record: { kind: 'loan', key, data: {} }, wait: { seconds: 30n } });
  const error = await grpc.propose({ record: { kind: 'loan', key, data: { a: 1 } } }).catch((thrown) => thrown);
  expect(error.rawMessage).toContain('the key "a\\u001b[2J\\nb\\u009b\\u202e"');
  const { json } = await call(api, 'ProposeMany', { records: [{ kind: 'loan', data: { [key]: 2 ** 60 } }] });
  expect(json.results[0].message).toMatch(/^data\.a\\u001b[ -~]+$/);
});

it('the page is compressed only on request, and answers HEAD', async () => {
  const { url } = await testApi();
  for (const headers of [{}, { 'accept-encoding': 'gzip;q=0, br' }]) {
    expect((await ask(url, { headers })).text).toMatch(/^<!doctype html>/i);
  }
  expect((await ask(url, { headers: { 'accept-encoding': 'br, gzip' } })).headers['content-encoding']).toBe('gzip');
  expect(await ask(url, { method: 'HEAD' })).toMatchObject({ status: 200, text: '' });
});
