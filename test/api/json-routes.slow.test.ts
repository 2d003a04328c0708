import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Agent, startNode } from '../../src/index.ts';

/** The engine keeps the names of objects that are alive, and mistakes the start of an escaped name for them. */
const EARLIER = JSON.parse(String.raw`{"q":1,"gr\\u0":1}`);
const ESCAPED = String.raw`{"q":1,"gr\u00f6\u00dfe":180}`;
const TWICE = /API_JSON.*is.there.twice/;
const seen = [];
let [node, home] = [undefined, ''];

beforeAll(async () => {
  const agent = new Agent();
  agent.addModule('watch', ({ data }) => ({ verdict: 'approve', weight: Math.sign(seen.push(data)) }));
  home = mkdtempSync(join(tmpdir(), 'pq-json-'));
  node = await startNode({ agent, home, api: 0, log: () => {} });
});

afterAll(async () => {
  await node.stop();
  rmSync(home, { recursive: true });
});

function framed(message, flags = 0) {
  const head = Buffer.alloc(5, flags);
  head.writeUInt32BE(Buffer.byteLength(message), 1);
  return Buffer.concat([head, Buffer.from(message)]);
}

/** The answer's headers, body and trailers as one text, because each protocol has another place for errors. */
async function post(method, headers, body) {
  const session = connect(node.api);
  const usual = {
    'content-type': 'application/json',
    'accept-encoding': 'identity',
    'grpc-accept-encoding': 'identity',
  };
  const stream = session.request({ ':method': 'POST', ':path': `/pq.v1.Decisions/${method}`, ...usual, ...headers });
  const parts = [];
  for (const event of ['response', 'trailers']) stream.on(event, (fields) => parts.push(JSON.stringify(fields)));
  stream.on('data', (part) => parts.push(part)).end(body);
  await once(stream, 'close');
  session.close();
  return parts.join('').replaceAll('%20', ' ');
}

const get = async (query) => (await fetch(`${node.api}/pq.v1.Decisions/${query}`)).text();

describe.each([
  ['a plain call', {}, String],
  ['a call with a deadline', { 'connect-timeout-ms': '30000' }, String],
  ['a call with gzip', { 'content-encoding': 'gzip' }, gzipSync],
  ['a call with Brotli', { 'content-encoding': 'br' }, brotliCompressSync],
  ['gRPC', { 'content-type': 'application/grpc+json' }, framed],
  [
    'gRPC with gzip',
    { 'content-type': 'application/grpc+json', 'grpc-encoding': 'gzip' },
    (text) => framed(gzipSync(text), 1),
  ],
  ['gRPC-Web', { 'content-type': 'application/grpc-web+json' }, framed],
])('%s', (_, headers, encode) => {
  const propose = async (data) => [
    await post('Propose', headers, encode(`{"record":{"kind":"a","data":${data}},"wait":"20s"}`)),
    await post('ProposeMany', headers, encode(`{"records":[{"kind":"a","data":${data}}],"wait":"20s"}`)),
  ];

  test('decides a record under the names that it was sent with', async () => {
    seen.length = 0;
    await propose(JSON.stringify(EARLIER));
    await propose(ESCAPED);
    expect(seen).toEqual([EARLIER, EARLIER, { q: 1, größe: 180 }, { q: 1, größe: 180 }]);
  });

  test.each([
    ['a repeated name', '{"a":1,"a":2}', TWICE],
    ['a name that is repeated with escapes', String.raw`{"q":1,"gr\u00f6\u00dfe":1,"größe":2}`, TWICE],
    ['deep nesting', `{"\\n":${'['.repeat(1e5)}${']'.repeat(1e5)}}`, /API_JSON.*levels deep/],
  ])('refuses %s', async (_, data, error) => {
    for (const answer of await propose(data)) expect(answer).toMatch(error);
  });
});

test('a stream and a GET request refuse a repeated name', async () => {
  const message = String.raw`{"after":"0","\u0061fter":"0"}`;
  expect(await post('Watch', { 'content-type': 'application/connect+json' }, framed(message))).toMatch(TWICE);
  expect(await get(`List?encoding=json&message=${encodeURIComponent(message)}`)).toMatch(TWICE);
  expect(await get(`List?encoding=json&base64=1&message=${Buffer.from(message).toString('base64url')}`)).toMatch(TWICE);
});

test('a GET request may be binary, and its JSON must be UTF-8', async () => {
  const [id] = /[0-9a-f]{64}/.exec(
    await post('Propose', {}, '{"record":{"kind":"a","key":"ö","data":{}},"wait":"20s"}'),
  );
  expect(await get(`Get?encoding=proto&message=%0A%40${id}`)).toContain('ö');
  expect(await get('Get?encoding=json&message={"kind":"a","key":"%C3%B6"}')).toContain(id);
  expect(await get('Get?encoding=json&message={"kind":"a","key":"%F6"}')).toMatch(/API_JSON.*UTF-8/);
});
