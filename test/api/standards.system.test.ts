import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { Code, createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Health, HealthCheckResponse_ServingStatus as Status } from '../../src/api/gen/grpc/health/v1/health_pb.ts';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { REUSE_SECONDS } from '../../src/client/limits.ts';
import { Agent, connect as connectApi, fetchWithCertificate, startNode } from '../../src/index.ts';
import { mainFile } from '../cli/program.ts';
import { ask, testApi } from './calls.ts';
import { authority } from './certificates.ts';
import { recordsNetwork } from './records-network.ts';

const TOKEN = 'a-token-of-some-length';

/** A request over TLS and HTTP/1.1. Resolves with the response, or with the error. */
function askSecurely({ port }, path, files, options = {}) {
  const pems = Object.fromEntries(Object.entries(files).map(([name, file]) => [name, readFileSync(file)]));
  const target = { host: '127.0.0.1', servername: 'localhost', port, path, agent: false };
  return new Promise((resolve) => {
    const sent = request({ ...target, ...pems, ...options }, (response) => resolve(response.resume()));
    sent.on('error', resolve).end();
  });
}

describe('the API with TLS', () => {
  it('serves both versions of HTTP, and gives its page a cookie that needs TLS', async (context) => {
    const { ca, issue } = authority(context);
    const api = await testApi({ tls: issue('node'), token: TOKEN });
    expect(api.url).toBe(`https://127.0.0.1:${api.port}`);
    const headers = { authorization: `Bearer ${TOKEN}`, origin: api.url, 'content-type': 'application/json' };
    const signedIn = await askSecurely(api, '/v1/session', { ca }, { method: 'POST', headers });
    expect(signedIn.headers['set-cookie'][0]).toMatch(/; Secure$/);
    const nodeOptions = { ca: readFileSync(ca), servername: 'localhost' };
    const grpc = createClient(Decisions, createGrpcTransport({ baseUrl: api.url, nodeOptions }));
    await expect(grpc.status({})).rejects.toMatchObject({
      code: Code.Unauthenticated,
      rawMessage: expect.stringMatching(/^API_TOKEN: /),
    });
    await expect(ask(`http://127.0.0.1:${api.port}/healthz`)).rejects.toThrow();
    await expect(new HttpNode(api.url, TOKEN).call('Status', {}, 0)).rejects.toThrow(/NODE_EXTRA_CA_CERTS/);
  });

  it('accepts a post-quantum key exchange', async (context) => {
    const { ca, issue } = authority(context);
    const api = await testApi({ tls: issue('node') });
    expect(await askSecurely(api, '/healthz', { ca }, { ecdhCurve: 'X25519MLKEM768' })).toMatchObject({
      statusCode: 200,
    });
  });

  it('asks for a certificate of its authority, besides the token', async (context) => {
    const [{ ca, issue }, other] = [authority(context), authority(context)];
    const api = await testApi({ tls: { ...issue('node'), clientCa: ca }, token: TOKEN });
    for (const files of [{}, other.issue('stranger')]) {
      expect(await askSecurely(api, '/healthz', { ca, ...files })).toBeInstanceOf(Error);
    }
    expect(await askSecurely(api, '/metrics', { ca, ...issue('shop') })).toMatchObject({ statusCode: 401 });
    // Further refusals are logged only after some seconds.
    expect(api.lines[0]).toMatchObject({ level: 'warn', code: 'API_HANDSHAKE' });
  });

  it('serves connect and pq with a client certificate, and they say so if they lack one', async (context) => {
    const [{ ca, issue }, other] = [authority(context), authority(context)];
    const [server, shop] = [issue('node'), issue('shop')];
    const agent = new Agent();
    agent.addModule('yes', () => ({ verdict: 'approve', weight: 1 }), ['loan']);
    const tls = { apiCert: server.cert, apiKey: server.key, apiClientCa: ca };
    const node = await startNode({ agent, api: 0, ...tls, log: () => {} });
    onTestFinished(() => node.stop());
    const url = node.api.replace('127.0.0.1', 'localhost');
    const read = (file) => readFileSync(file, 'utf8');
    const fetchOf = ({ cert, key }) => fetchWithCertificate({ cert: read(cert), key: read(key), ca: read(ca) });

    const network = await connectApi(url, { genesis: node.genesis, fetch: fetchOf(shop) });
    const { id, accepted } = await network.propose({ kind: 'loan', data: { amount: 5 } });
    expect(accepted).toBe(true);
    for await (const decision of network.follow({ after: '0' })) {
      expect(decision).toMatchObject({ id, verified: true });
      break;
    }
    await expect(connectApi(url, { fetch: fetchOf(other.issue('stranger')) })).rejects.toThrow(/client certificate/);
    for (const files of [
      { cert: shop.cert, key: server.key },
      { cert: shop.key, key: shop.cert },
    ])
      expect(() => fetchOf(files)).toThrow(expect.objectContaining({ code: 'API_CLIENT_CERT' }));

    const env = { ...process.env, NODE_EXTRA_CA_CERTS: ca };
    const pq = (...more) =>
      promisify(execFile)(process.execPath, [mainFile(), 'decisions', '--json', '--api', url, ...more], { env });
    expect((await pq('--client-cert', shop.cert, '--client-key', shop.key)).stdout).toContain(id);
    await expect(pq()).rejects.toThrow(/API_UNREACHABLE: .*--client-cert/);
    const one = ['decision', id, '--json', '--api', url, '--client-cert', shop.cert, '--client-key', shop.key];
    expect((await promisify(execFile)(process.execPath, [mainFile(), ...one], { env })).stdout).toContain('"FINAL"');
  });

  it('uses a renewed certificate without a restart, and the old one until the key fits', async (context) => {
    const { ca, issue } = authority(context);
    const [tls, renewed] = [issue('old'), issue('renewed')];
    const api = await testApi({ tls });
    const subject = async () => {
      const socket = connect({ host: '127.0.0.1', servername: 'localhost', port: api.port, ca: readFileSync(ca) });
      await once(socket, 'secureConnect');
      const name = socket.getPeerCertificate().subject.CN;
      socket.destroy();
      return name;
    };
    copyFileSync(renewed.cert, tls.cert);
    expect(await subject()).toBe('old');
    expect(api.lines).toMatchObject([{ level: 'warn', code: 'API_TLS' }]);
    copyFileSync(renewed.key, tls.key);
    expect(await subject()).toBe('renewed');
  });

  it('does not open with files that it cannot use', async (context) => {
    const { ca, issue } = authority(context);
    const [{ cert, key }, other] = [issue('node'), issue('other')];
    const empty = other.cert;
    writeFileSync(empty, '');
    const wrong = [
      { cert },
      { clientCa: ca },
      { cert, key: other.key },
      { cert: key, key: cert },
      { cert, key: empty },
    ];
    for (const tls of [...wrong, { cert, key: `${key}.missing` }, { cert, key, clientCa: empty }]) {
      await expect(testApi({ tls }), JSON.stringify(tls)).rejects.toMatchObject({ code: 'API_TLS' });
    }
  });
});

describe('the API', () => {
  it('tells gRPC clients without a token whether the node is ready', async () => {
    const api = await testApi({ token: TOKEN });
    const health = createClient(Health, createGrpcTransport({ baseUrl: api.url }));
    const watch = health.watch({})[Symbol.asyncIterator]();
    const next = async () => (await watch.next()).value.status;
    expect([await next(), (await health.check({})).status]).toEqual([Status.NOT_SERVING, Status.NOT_SERVING]);
    const { service, node } = await (await recordsNetwork(1)).start(0);
    api.attach(service);
    expect(await next()).toBe(Status.SERVING);
    expect(await health.check({ service: 'pq.v1.Decisions' })).toMatchObject({ status: Status.SERVING });
    await expect(health.check({ service: 'other' })).rejects.toMatchObject({ code: Code.NotFound });
    await node.drain();
    expect(await next()).toBe(Status.NOT_SERVING);
  });

  it('describes every JSON call of the schema at /openapi.json', async () => {
    const { text } = await ask(`${(await testApi({ token: TOKEN })).url}/openapi.json`);
    const { paths, components } = JSON.parse(text);
    const unary = Decisions.methods.filter(({ methodKind }) => methodKind === 'unary');
    expect(Object.keys(paths)).toEqual(unary.map(({ name }) => `/pq.v1.Decisions/${name}`));
    for (const { post } of Object.values(paths)) expect(post.description).toMatch(/^[A-Z]/);
    for (const [, name] of text.matchAll(/"#\/components\/schemas\/(\w+)"/g))
      expect(components.schemas).toHaveProperty(name);
    expect(components.schemas.Proposal.properties).toMatchObject({
      accepted: { type: 'boolean', description: expect.stringContaining('final') },
      commit: { type: 'string', format: 'uint64' },
      proof: { type: 'string', format: 'byte' },
      state: { enum: expect.arrayContaining(['FINAL']) },
      expireTime: { format: 'date-time' },
      votes: { type: 'array', items: { $ref: '#/components/schemas/Vote' } },
    });
  });

  it('allows new fields in every part of every answer at /openapi.json', async () => {
    const { paths, components } = JSON.parse((await ask(`${(await testApi()).url}/openapi.json`)).text);
    const namesIn = (part) => Array.from(JSON.stringify(part).matchAll(/schemas\/(\w+)"/g), ([, name]) => name);
    const names = new Set(Object.values(paths).flatMap(({ post }) => namesIn(post.responses)));
    for (const name of names) for (const inner of namesIn(components.schemas[name])) names.add(inner);
    expect([...names]).toEqual(expect.arrayContaining(['Proposal', 'Vote', 'Review', 'Error']));
    expect([...names].filter((name) => components.schemas[name].additionalProperties !== true)).toEqual([]);
    expect(components.schemas.ProposeRequest).not.toHaveProperty('additionalProperties');
  });

  it('tells clients to reuse an idle connection only briefly', async () => {
    const { headers } = await ask(`${(await testApi()).url}/healthz`, { headers: { connection: 'keep-alive' } });
    expect(headers['keep-alive']).toBe(`timeout=${REUSE_SECONDS}`);
  });
});
