/** Ordinary programs call a validator over TLS, as docs/api.md describes it. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent, startNode } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { SOON } from '../api/calls.ts';
import { authority } from '../api/certificates.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { startNginx } from './nginx.ts';
import { installed } from './programs.ts';

const PROTO = fileURLToPath(new URL('../../proto', import.meta.url));
const LOAN = { kind: 'loan', data: { amount: 5000 } };
const REQUEST = JSON.stringify({ record: LOAN, wait: '30s' });

/** Returns all that a program prints, also if it fails. */
async function run(program, args, options = {}) {
  const { stdout, stderr } = await promisify(execFile)(program, args, options).catch((error) => error);
  return stdout + stderr;
}

async function start(settings = {}) {
  const home = temporaryDirectory();
  const [token, metrics] = [addClient(home, 'shop', ['propose', 'read']), addClient(home, 'prometheus', ['metrics'])];
  const agent = new Agent();
  agent.addModule('yes', () => ({ verdict: 'approve', weight: 1 }), ['loan']);
  const node = await startNode({ agent, home, api: 0, ...settings });
  onTestFinished(() => node.stop());
  await node.ready();
  return { node, token, metrics, address: `localhost:${new URL(node.api).port}` };
}

/** A validator that asks for a client certificate, and the files of a client. */
async function startSecure(context) {
  const { ca, issue } = authority(context);
  const { cert, key } = issue('node');
  return { ...(await start({ apiCert: cert, apiKey: key, apiClientCa: ca })), ca, ...issue('shop') };
}

test('curl decides a record over TLS, with both versions of HTTP', async (context) => {
  const curl = installed(context, 'curl');
  const { address, token, ca, cert, key } = await startSecure(context);
  const options = ['-sS', '--cacert', ca, '--cert', cert, '--key', key, '-H', `Authorization: Bearer ${token}`];
  for (const version of ['--http1.1', '--http2']) {
    const url = `https://${address}/pq.v1.Decisions/Propose`;
    const output = await run(curl, [...options, version, url, '-H', 'Content-Type: application/json', '-d', REQUEST]);
    expect(JSON.parse(output)).toMatchObject({ state: 'FINAL', accepted: true });
  }
});

test('grpcurl decides a record over TLS, checks the health, and shows why a call is refused', async (context) => {
  const grpcurl = installed(context, 'grpcurl');
  const { address, token, metrics, ca, cert, key } = await startSecure(context);
  const tls = ['-cacert', ca, '-cert', cert, '-key', key];
  const call = (proto, method, ...more) =>
    run(grpcurl, [...tls, '-import-path', PROTO, '-proto', proto, ...more, address, method]);
  const propose = (secret) =>
    call('pq/v1/pq.proto', 'pq.v1.Decisions/Propose', '-H', `Authorization: Bearer ${secret}`, '-d', REQUEST);
  expect(JSON.parse(await propose(token))).toMatchObject({ state: 'FINAL', accepted: true });
  expect(await propose(metrics)).toMatch(/PermissionDenied\s+Message: CLIENT_DENIED/);
  expect(await propose('unknown')).toMatch(/Unauthenticated\s+Message: API_TOKEN/);
  expect(JSON.parse(await call('grpc/health/v1/health.proto', 'grpc.health.v1.Health/Check'))).toEqual({
    status: 'SERVING',
  });
  const listed = await run(grpcurl, [...tls, '-H', `Authorization: Bearer ${token}`, address, 'list']);
  expect(listed).toContain('does not support the reflection API');
});

const PYTHON_CLIENT = `
import sys, grpc
from pq.v1 import pq_pb2, pq_pb2_grpc

address, token, *files = sys.argv[1:]
tls = grpc.ssl_channel_credentials(*(open(file, 'rb').read() for file in files))
channel = grpc.secure_channel(address, grpc.composite_channel_credentials(tls, grpc.access_token_call_credentials(token)))
node = pq_pb2_grpc.DecisionsStub(channel)
request = pq_pb2.ProposeRequest(record={'kind': 'loan', 'data': {'amount': 5000}}, wait={'seconds': 30})
print(node.Propose(request, timeout=300).accepted, next(node.Watch(pq_pb2.WatchRequest(), timeout=300)).type)
try:
    node.Report(pq_pb2.ReportRequest())
except grpc.RpcError as error:
    print(error.code().name, dict(error.trailing_metadata())['pq-code'])
`;

test("Python's grpcio decides a record over TLS", async (context) => {
  const python = installed(context, 'python-grpcio', 'grpcio');
  const { address, token, ca, cert, key } = await startSecure(context);
  const cwd = temporaryDirectory();
  const generate = ['-m', 'grpc_tools.protoc', `-I${PROTO}`, '--python_out=.', '--grpc_python_out=.', 'pq/v1/pq.proto'];
  expect(await run(python, generate, { cwd })).toBe('');
  const output = await run(python, ['-c', PYTHON_CLIENT, address, token, ca, key, cert], { cwd });
  expect(output).toContain('True heartbeat\nPERMISSION_DENIED CLIENT_DENIED\n');
});

test('nginx with TLS and a plain proxy_pass passes each event on at once', async (context) => {
  const curl = installed(context, 'curl');
  const { ca, issue } = authority(context);
  const { cert, key } = issue('proxy');
  const { node, token } = await start();
  const [port] = await freePorts(1);
  const server = `listen 127.0.0.1:${port} ssl; ssl_certificate ${cert}; ssl_certificate_key ${key}; location / { proxy_pass ${node.api}; }`;
  const background = (program, args) => {
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(child, 'exit');
    onTestFinished(async () => void (child.kill() && (await ended)));
    let output = '';
    child.stdout.on('data', (part) => (output += part));
    return () => output;
  };
  startNginx(context, `server { ${server} }`);
  const get = (path) => [
    '-sN',
    '--cacert',
    ca,
    '-H',
    `Authorization: Bearer ${token}`,
    `https://localhost:${port}${path}`,
  ];
  await expect.poll(() => run(curl, get('/readyz')), SOON).toBe('ok\n');
  const events = background(curl, get('/events?topics=prism'));
  await expect.poll(events, SOON).toContain('event: heartbeat');
  const { id } = await node.propose(LOAN);
  await expect.poll(events, SOON).toContain(id);
});
