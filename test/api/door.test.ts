import { connect as connectHttp2 } from 'node:http2';
import { createConnection, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { Code, createClient } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport } from '@connectrpc/connect-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { listen } from '../../src/api/listener.ts';
import { MAX_REQUEST_BYTES } from '../../src/client/limits.ts';
import { ask, call, testApi } from './calls.ts';

const TOKEN = 'a-token-of-some-length';
/** What an API without a node answers to whoever is let in. */
const LET_IN = { status: 503, headers: { 'pq-code': 'NODE_STARTING' } };

describe('the door of the API', () => {
  it('refuses names that a foreign page could have pointed to this machine', async () => {
    const api = await testApi();
    for (const host of [`localhost:${api.port}`, `127.0.0.2:${api.port}`, `[::1]:${api.port}`, '[::1]'])
      expect(await call(api, 'Status', {}, { host })).toMatchObject(LET_IN);
    for (const host of [
      'evil.example',
      `evil.example:${api.port}`,
      'localhost.evil.example',
      '127.0.0.1.evil.example',
    ]) {
      expect(await call(api, 'Status', {}, { host })).toMatchObject({
        status: 403,
        headers: { 'pq-code': 'API_HOST' },
      });
    }
  });

  it('lets pages of named origins call, and no others', async () => {
    const page = 'https://desk.example';
    const api = await testApi({ origins: [page] });
    const allowed = { 'access-control-allow-origin': page, vary: 'origin' };
    const url = `${api.url}/pq.v1.Decisions/Propose`;
    const asked = await ask(url, {
      method: 'OPTIONS',
      headers: { origin: page, 'access-control-request-method': 'POST' },
    });
    expect(asked).toMatchObject({ status: 204, headers: allowed });
    expect(String(asked.headers['access-control-allow-headers']).toLowerCase()).toContain('content-type');
    expect(await call(api, 'Status', {}, { origin: page })).toMatchObject({ ...LET_IN, headers: allowed });
    expect(await call(api, 'Status', {}, { origin: api.url })).toMatchObject(LET_IN);
    const refused = await call(api, 'Status', {}, { origin: 'https://evil.example' });
    expect(refused).toMatchObject({ status: 403, headers: { 'pq-code': 'API_ORIGIN' } });
    expect(refused.headers).not.toHaveProperty('access-control-allow-origin');
  });

  it('lets pages of named origins send every header, read those of errors, and use the paths without a token', async () => {
    const origin = 'https://desk.example';
    const api = await testApi({ origins: [origin], token: TOKEN });
    const wanted = 'authorization,cache-control,last-event-id,traceparent';
    const allowed = { 'access-control-allow-origin': origin, vary: expect.stringContaining('origin') };
    const preflight = (path, from) =>
      ask(api.url + path, { method: 'OPTIONS', headers: { origin: from, 'access-control-request-headers': wanted } });
    const paths = ['/events', '/v1/view', '/readyz', '/openapi.json', '/grpc.health.v1.Health/Check', '/page/main.js'];
    for (const path of paths) {
      expect(await preflight(path, origin), path).toMatchObject({
        status: 204,
        headers: { ...allowed, 'access-control-allow-headers': wanted },
      });
      const { headers } = await ask(api.url + path, { headers: { origin } });
      expect(headers, path).toMatchObject(allowed);
      expect(headers['access-control-expose-headers'].toLowerCase().split(', ')).toEqual(
        expect.arrayContaining(['pq-code', 'pq-oldest', 'pq-winner', 'retry-after', 'grpc-status', 'grpc-message']),
      );
      const stranger = 'https://other.example';
      for (const answer of [
        await preflight(path, stranger),
        await ask(api.url + path, { headers: { origin: stranger } }),
      ])
        expect(answer.headers, path).not.toHaveProperty('access-control-allow-origin');
    }
  });

  it('reads media types and encodings in any spelling', async () => {
    const api = await testApi();
    const types = ['Application/JSON', 'application/json ; Charset="UTF-8"', 'APPLICATION/JSON;v=1;charset=utf-8'];
    for (const type of types) {
      // With a timeout, the Connect library serves the call.
      for (const more of [{}, { 'connect-timeout-ms': '30000' }])
        expect(await call(api, 'Status', {}, { 'content-type': type, ...more }), type).toMatchObject(LET_IN);
      const health = { method: 'POST', headers: { 'content-type': type }, body: '{}' };
      expect(await ask(`${api.url}/grpc.health.v1.Health/Check`, health), type).toMatchObject({ status: 200 });
    }
    expect(await call(api, 'Status', '', { 'content-type': 'Application/Proto; v=1' })).toMatchObject(LET_IN);
    const headers = { 'content-type': 'application/json', 'content-encoding': 'GZip' };
    const zipped = { method: 'POST', headers, body: gzipSync('{}') };
    expect(await ask(`${api.url}/pq.v1.Decisions/Status`, zipped)).toMatchObject(LET_IN);
    for (const type of ['application/X-WWW-Form-Urlencoded', 'Text/Plain; application/json']) {
      const refused = { status: 415, headers: { 'pq-code': 'API_TYPE' } };
      expect(await call(api, 'Status', {}, { 'content-type': type }), type).toMatchObject(refused);
    }
  });

  it.each([
    ['no Host header', '', '200'],
    ['a malformed Host header', 'Host: a b\r\n', '400'],
  ])('takes a health check with %s for no failure of the node', async (_, host, status) => {
    const api = await testApi();
    const socket = createConnection(api.port, '127.0.0.1');
    const headers = `${host}Content-Type: application/json\r\nContent-Length: 2\r\n`;
    socket.write(`POST /grpc.health.v1.Health/Check HTTP/1.0\r\n${headers}\r\n{}`);
    expect((await text(socket)).split(' ')[1]).toBe(status);
  });

  it('is no image, script or frame of another page, and follows links', async () => {
    const api = await testApi();
    const load = (site: string, dest: string) =>
      ask(`${api.url}/v1/view`, { headers: { 'sec-fetch-site': site, 'sec-fetch-dest': dest } });
    for (const site of ['cross-site', 'same-site'])
      expect(await load(site, 'image')).toMatchObject({ status: 403, headers: { 'pq-code': 'API_ORIGIN' } });
    expect(await load('cross-site', 'document')).toMatchObject(LET_IN);
    expect(await load('same-origin', 'empty')).toMatchObject(LET_IN);
  });

  it('asks for its token, except those who only watch over the process', async () => {
    const api = await testApi({ token: TOKEN });
    const refused = { status: 401, headers: { 'pq-code': 'API_TOKEN' } };
    for (const authorization of ['', TOKEN, `Bearer ${TOKEN}x`, 'Bearer ', `Basic ${TOKEN}`]) {
      expect(await call(api, 'Status', {}, { authorization })).toMatchObject(refused);
    }
    expect(await call(api, 'Status', {}, { authorization: `Bearer ${TOKEN}`, host: 'node.example' })).toMatchObject(
      LET_IN,
    );
    expect(await ask(`${api.url}/metrics`)).toMatchObject(refused);
    expect(await ask(`${api.url}/healthz`)).toMatchObject({ status: 200 });
  });

  it.each([
    ['a public address without a token', { host: '0.0.0.0' }, 'API_TOKEN_MISSING'],
    ['a public address without TLS', { host: '0.0.0.0', token: 'a-token-of-enough-length' }, 'API_PLAIN_HTTP'],
    ['a short token', { token: 'secret' }, 'API_TOKEN_WEAK'],
    ['an origin with a path', { origins: ['https://desk.example/'] }, 'API_ORIGIN_INVALID'],
  ])('does not open with %s', async (_, options, code) => {
    await expect(testApi(options)).rejects.toMatchObject({ code });
  });

  it('does not open at a port in use', async () => {
    const { port } = await testApi();
    await expect(testApi({ port })).rejects.toMatchObject({ code: 'API_PORT', data: { port } });
  });

  it('refuses forms, and says how to send JSON', async () => {
    const api = await testApi();
    for (const type of ['application/x-www-form-urlencoded', 'text/plain', 'multipart/form-data']) {
      const answer = await call(api, 'Status', {}, { 'content-type': type });
      expect(answer).toMatchObject({ status: 415, headers: { 'pq-code': 'API_TYPE' } });
    }
    expect(await call(api, 'Status', {}, { 'content-type': 'application/json; charset=utf-8' })).toMatchObject(LET_IN);
    expect(await ask(`${api.url}/pq.v1.Decisions/Propose`)).toMatchObject({
      status: 405,
      headers: { 'pq-code': 'API_METHOD' },
    });
  });

  it('refuses a body that is too long, whether it says so or not', async () => {
    const api = await testApi();
    const body = ' '.repeat(MAX_REQUEST_BYTES + 1);
    const tooBig = { status: 413, headers: { 'pq-code': 'API_BIG' } };
    expect(await call(api, 'Status', body, { 'content-length': String(body.length) })).toMatchObject(tooBig);
    expect(await call(api, 'Status', body, { 'transfer-encoding': 'chunked' })).toMatchObject(tooBig);
    for (const transport of [createGrpcTransport, createConnectTransport]) {
      const client = createClient(Decisions, transport({ baseUrl: api.url, httpVersion: '2' }));
      await expect(client.get({ id: body })).rejects.toThrow();
      await expect(client.get({ id: '' })).rejects.toMatchObject({ code: Code.Unavailable });
    }
  });
});

describe('the port of the API', () => {
  /** It waits a quarter of a second for requests. */
  async function impatient(): Promise<number> {
    const listener = await listen(
      '127.0.0.1',
      0,
      (request, response) => {
        request.resume().once('end', () => response.end('done'));
      },
      { requestTimeoutMs: 250 },
    );
    onTestFinished(() => listener.close());
    return listener.port;
  }

  function open(port: number): Socket {
    const socket = createConnection({ port, host: '127.0.0.1' }).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    return socket;
  }

  it.each([
    ['nothing', ''],
    ['half a method', 'P'],
    ['half a header', 'POST / HTTP/1.1\r\nHost: localhost\r\nX-Slow: '],
    ['half a body', 'POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n12345'],
    ['half of the start of HTTP/2', 'PRI * HT'],
  ])('closes a connection that sent %s and then no more', async (_, start) => {
    const socket = open(await impatient());
    socket.write(start);
    // Ends when the port hangs up.
    await text(socket);
  });

  it('ends a call over HTTP/2 whose body does not come', async () => {
    const session = connectHttp2(`http://127.0.0.1:${await impatient()}`).on('error', () => {});
    onTestFinished(() => session.destroy());
    const stream = session.request({ ':method': 'POST' }, { endStream: false }).on('error', () => {});
    stream.write('12345');
    await new Promise((resolve) => stream.once('close', resolve));
  });
});
