import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { context, defaultTextMapSetter, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { MAX_QUEUED_SPANS, openCollector } from '../../src/api/traces/collector.ts';
import {
  MAX_FOLLOWED,
  MAX_FOLLOWED_MS,
  MAX_RECORDS_PER_CALL,
  MAX_RECORDS_PER_SECOND,
  Traces,
} from '../../src/api/traces/traces.ts';
import { connect } from '../../src/connect.ts';
import { Agent, startNode } from '../../src/index.ts';
import { unworkableSettings } from '../../src/validator/unworkable-settings.ts';
import { call, testApi } from './calls.ts';
import { startCollector } from './collector.ts';
import { judged, recordsNetwork } from './records-network.ts';

const PHASES = ['photon', 'wave', 'prism', 'focus', 'horizon'];
const CALLER = 'b7ad6b7169203331';
const traceOf = (n) => n.toString(16).padStart(32, '0');
const parent = (n, flags = '01') => ({ traceparent: `00-${traceOf(n)}-${CALLER}-${flags}` });
const loan = (verdict = 'approve', more = {}) => ({ kind: 'loan', data: judged(verdict), ...more });

/** The first of `running` validators has the API. */
async function tracedNetwork(validators = 1, { running = validators, ...options } = {}) {
  const network = await recordsNetwork(validators);
  const nodes = [];
  for (let i = 0; i < running; i++) nodes.push(await network.start(i));
  const api = await testApi({ traces: true, ...options });
  api.attach(nodes[0].service);
  await expect.poll(() => nodes[0].service.status().ready).toBe(true);
  return { api, nodes, network };
}

async function decideSpans({ spans }, count) {
  const all = () => spans.filter(({ name }) => name === 'decide');
  await expect.poll(() => all().length).toBe(count);
  return all();
}

test("a record's trace continues its caller's, with five phases and each vote by name, and none of its content", async () => {
  const collector = await startCollector();
  vi.stubEnv('OTEL_SERVICE_NAME', 'bank');
  vi.stubEnv('OTEL_EXPORTER_OTLP_HEADERS', 'x-key=k1');
  const { api, network } = await tracedNetwork(4, { running: 3, token: 'secret-token-of-the-client' });
  const names = network.genesis.validators.map(({ name }) => name);
  const record = { kind: 'loan', key: 'secret-key', data: judged('approve', { 'secret-field': 'secret-value' }) };
  const headers = { ...parent(1), authorization: 'Bearer secret-token-of-the-client', baggage: 'user=secret' };
  const { json } = await call(api, 'Propose', { record, wait: '20s' }, headers);

  const [decide] = await decideSpans(collector, 1);
  expect(decide).toMatchObject({
    service: 'bank',
    sender: names[0],
    trace: traceOf(1),
    parent: CALLER,
    'pq.record.id': json.id,
    'pq.record.kind': 'loan',
    'pq.decision': 'APPROVED',
    'pq.reason': 'QUORUM',
  });
  const phases = collector.spans.filter((span) => span.parent === decide.id);
  expect(phases.map(({ name }) => name)).toEqual(PHASES);
  expect(phases.map(({ start }) => start)).toEqual(
    [decide, ...phases.slice(0, -1)].map((s, i) => (i ? s.end : s.start)),
  );
  expect(phases.at(-1).end).toBe(decide.end);
  const votes = collector.spans.filter((span) => span.parent === phases[1].id);
  expect(votes.map((vote) => `${vote.name} ${vote['pq.verdict']}`).sort()).toEqual(
    names.slice(0, 3).map((name) => `vote ${name} APPROVE`),
  );
  expect(phases[1]).toMatchObject({ 'pq.votes.missing': names[3], 'pq.votes.last': votes.at(-1)['pq.member'] });
  expect(Buffer.concat(collector.bodies).includes('secret')).toBe(false);
  expect(collector.headers[0]['x-key']).toBe('k1');
});

test('calls over gRPC and calls that do not wait get whole traces, and a repeat gets no phases', async () => {
  const collector = await startCollector();
  const { api } = await tracedNetwork();
  const grpc = createClient(Decisions, createGrpcTransport({ baseUrl: api.url }));
  await grpc.proposeMany({ records: [loan('reject'), loan()] }, { headers: parent(1) });
  await call(api, 'Propose', { record: loan('approve', { key: 'k' }) }, parent(2));
  await decideSpans(collector, 3);
  await call(api, 'Propose', { record: loan('approve', { key: 'k' }) }, parent(3));
  const shown = (await decideSpans(collector, 4)).map((span) => {
    const phases = collector.spans.filter((each) => each.parent === span.id);
    const vote = collector.spans.find((each) => phases[1] && each.parent === phases[1].id);
    return `${Number(span.trace)} ${span['pq.decision']} ${phases.length} ${vote?.['pq.verdict']}`;
  });
  expect(shown.sort()).toEqual([
    '1 APPROVED 5 APPROVE',
    '1 REJECTED 5 REJECT',
    '2 APPROVED 5 APPROVE',
    '3 APPROVED 0 undefined',
  ]);
});

test('a refused record ends its span with its code, and a text in the place of its kind stays out', async () => {
  const collector = await startCollector();
  const { api } = await tracedNetwork();
  const late = await call(api, 'Propose', { record: loan(), expireTime: '2020-01-01T00:00:00Z' }, parent(1));
  const { json } = await call(api, 'ProposeMany', { records: [{ kind: 'Secret Name', data: {} }] }, parent(2));
  const whole = await call(api, 'ProposeMany', { records: [loan()], salts: ['AA==', 'AA=='] }, parent(3));
  const codes = (await decideSpans(collector, 3)).map((span) => span['error.type']);
  expect(codes).toEqual([late.headers['pq-code'], json.results[0].code, whole.headers['pq-code']]);
  expect(codes).toEqual(['PROPOSAL_EXPIRED', 'RECORD_KIND', 'BATCH_SALTS']);
  expect(Buffer.concat(collector.bodies).includes('Secret')).toBe(false);
});

test('a record that lapses ends its span with LAPSED, and one that is open at a stop with NODE_STOPPED', async () => {
  const collector = await startCollector();
  const { api, nodes, network } = await tracedNetwork(2);
  await nodes[1].node.stop();
  // Without a quorum, this node soon sends no further block. The traced record then waits outside any block.
  const waiting = async () => (await call(api, 'Propose', { record: loan() })) && nodes[0].service.stats().mempool;
  await expect.poll(waiting).toBeGreaterThan(3);
  const expiryMs = Date.now() + 4000;
  await call(api, 'Propose', { record: loan(), expireTime: new Date(expiryMs).toISOString() }, parent(1));
  await expect.poll(() => Date.now()).toBeGreaterThan(expiryMs + 1000);
  const other = await network.start(1);
  const spanOf = (n) => collector.spans.find((span) => span.name === 'decide' && span.trace === traceOf(n));
  await expect.poll(() => spanOf(1)).toMatchObject({ 'error.type': 'LAPSED', 'pq.decision': 'EXPIRED' });
  await other.node.stop();
  await call(api, 'Propose', { record: loan() }, parent(2));
  await api.close();
  expect(spanOf(2)).toMatchObject({ 'error.type': 'NODE_STOPPED' });
});

test("the sampler's variables and the caller's flag choose the traces, and a malformed header is ignored", async () => {
  const collector = await startCollector();
  vi.stubEnv('OTEL_TRACES_SAMPLER', 'parentbased_traceidratio');
  vi.stubEnv('OTEL_TRACES_SAMPLER_ARG', '0');
  const { api } = await tracedNetwork();
  const twice = { traceparent: `${parent(3).traceparent}, ${parent(4).traceparent}` };
  for (const headers of [{}, parent(1, '00'), { traceparent: `00-${'z'.repeat(5000)}` }, parent(0), parent(2), twice])
    expect((await call(api, 'Propose', { record: loan(), wait: '20s' }, headers)).json.act).toBe('YES');
  await api.close();
  expect((await decideSpans(collector, 2)).map((span) => span.trace)).toEqual([traceOf(2), traceOf(3)]);
});

test.for([
  ['without the setting', undefined, {}],
  ['with OTEL_SDK_DISABLED', true, { OTEL_SDK_DISABLED: 'true' }],
  ['with OTEL_TRACES_EXPORTER=none', true, { OTEL_TRACES_EXPORTER: 'none' }],
])('%s, the variables of OpenTelemetry send nothing', async ([, traces, variables]) => {
  const collector = await startCollector();
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const { api } = await tracedNetwork(1, { traces });
  await call(api, 'Propose', { record: loan(), wait: '20s' }, parent(1));
  await api.close();
  expect(collector.bodies).toEqual([]);
});

test('a caller that samples everything gets traces only within the bounds', async () => {
  const collector = await startCollector();
  const { service } = await (await recordsNetwork(1)).start(0);
  let nowMs = Date.now();
  const traces = new Traces(
    () => undefined,
    () => nowMs,
  );
  traces.attach(service);
  const records = Array.from({ length: 1000 }, () => loan());
  const callsOfSecond = () => {
    nowMs += 1000;
    return Array.from({ length: 100 }, () => traces.begin(parent(1), records)).filter(Boolean).length;
  };
  expect(callsOfSecond()).toBe(Math.ceil(MAX_RECORDS_PER_SECOND / MAX_RECORDS_PER_CALL));
  expect(Array.from({ length: 10 }, callsOfSecond).at(-1)).toBe(0);
  nowMs += MAX_FOLLOWED_MS + 1;
  const codes = (await decideSpans(collector, MAX_FOLLOWED)).map((span) => span['error.type']);
  expect(new Set(codes)).toEqual(new Set(['NOT_YET']));
  expect(callsOfSecond()).toBeGreaterThan(0);
  await traces.close();
});

test('a collector that fails or hangs gets one warning for each outage, and costs no decision', async () => {
  const collector = await startCollector();
  const { api } = await tracedNetwork();
  const codes = () => api.lines.map(({ code }) => code);
  for (const status of [401, 0, 401, 200, 0]) {
    collector.status = status;
    const before = collector.bodies.length;
    expect((await call(api, 'Propose', { record: loan(), wait: '20s' })).json.act).toBe('YES');
    await expect.poll(() => collector.bodies.length).toBeGreaterThan(before);
  }
  await expect.poll(codes).toEqual(['TRACES_LOST', 'TRACES', 'TRACES_LOST']);
  expect(api.lines[0].message).toContain('status 401');
  await api.close();
});

function loggingCollector() {
  const codes = [];
  const { tracer, close } = openCollector(({ code }) => codes.push(code), Promise.resolve('alice'));
  onTestFinished(close);
  const send = (count) => Array.from({ length: count }, () => tracer.startSpan('decide').end());
  return { codes, send };
}

test('spans beyond the queue get one warning, and the log tells when the collector has caught up', async () => {
  await startCollector();
  const { codes, send } = loggingCollector();
  send(MAX_QUEUED_SPANS);
  expect(codes).toEqual([]);
  send(MAX_QUEUED_SPANS);
  expect(codes).toEqual(['TRACES_LOST']);
  await expect.poll(() => codes).toEqual(['TRACES_LOST', 'TRACES']);
});

test('spans that a collector rejects with status 200 get a warning', async () => {
  const collector = await startCollector();
  const { codes, send } = loggingCollector();
  // partial_success { rejected_spans: 1 }
  collector.answer = Buffer.from('0a020801', 'hex');
  send(1);
  await expect.poll(() => codes).toEqual(['TRACES_LOST']);
  // partial_success { error_message: "a" }, which rejects nothing.
  collector.answer = Buffer.from('0a03120161', 'hex');
  send(1);
  await expect.poll(() => codes).toEqual(['TRACES_LOST', 'TRACES']);
});

test.for([
  ['1', 1],
  ['', 0],
])('with NODE_USE_ENV_PROXY="%s", the proxy gets %i spans', async ([NODE_USE_ENV_PROXY, count]) => {
  const proxy = await startCollector();
  const HTTP_PROXY = process.env.OTEL_EXPORTER_OTLP_ENDPOINT;
  const collector = await startCollector();
  const program = `import { openCollector } from '${new URL('../../src/api/traces/collector.ts', import.meta.url)}';
    const { tracer, close } = openCollector(() => {}, Promise.resolve('alice'));
    tracer.startSpan('decide').end();
    await close();`;
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: process.env.OTEL_EXPORTER_OTLP_ENDPOINT, HTTP_PROXY, NODE_USE_ENV_PROXY };
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], { env });
  expect(proxy.spans).toHaveLength(count);
  expect(collector.spans).toHaveLength(1 - count);
});

test("a veto is no error of its span, and the operator's name for the sender wins", async () => {
  const collector = await startCollector();
  vi.stubEnv('OTEL_RESOURCE_ATTRIBUTES', 'service.instance.id=pod-7');
  const rules = { loan: [{ when: 'amount > 5', verdict: 'veto' }, { otherwise: 'approve' }] };
  const node = await startNode({ agent: new Agent(), rules, api: 0, traces: true, log: () => {} });
  onTestFinished(() => node.stop());
  await call({ url: node.api }, 'Propose', { record: { kind: 'loan', data: { amount: 6 } } });
  const [span] = await decideSpans(collector, 1);
  expect(span).toMatchObject({ 'pq.reason': 'RECORD_VETOED', status: 0, sender: 'pod-7' });
  expect(span['error.type']).toBeUndefined();
});

test('a stop closes the connection to a collector whose answer never ends', async () => {
  const collector = Object.assign(await startCollector(), { status: 206 });
  const { api } = await tracedNetwork();
  await call(api, 'Propose', { record: loan(), wait: '20s' });
  await api.close();
  await expect.poll(() => collector.drips).toHaveLength(1);
});

test("the client passes each record's own trace on, also for records that are proposed at the same time", async () => {
  const collector = await startCollector();
  const { api } = await tracedNetwork();
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  onTestFinished(() => context.disable());
  const requests = [];
  const client = await connect(api.url, {
    fetch: (url, init) => requests.push({ url, ...init.headers }) && fetch(url, init),
    propagate(headers) {
      new W3CTraceContextPropagator().inject(context.active(), headers, defaultTextMapSetter);
      headers.baggage = 'user=1';
    },
  });
  const proposeIn = (n) => {
    const own = trace.setSpanContext(context.active(), { traceId: traceOf(n), spanId: CALLER, traceFlags: n % 2 });
    return context.with(own, () => Promise.all([client.propose(loan()), client.propose(loan())]));
  };
  const outcomes = await Promise.all([2, 1, 4, 3].map(proposeIn));
  await api.close();
  const traced = (await decideSpans(collector, 4)).map((span) => `${Number(span.trace)} ${span['pq.record.id']}`);
  expect(traced.sort()).toEqual([1, 3].flatMap((n) => outcomes[n].map(({ id }) => `${n} ${id}`)).sort());
  expect(requests.filter((request) => request.baggage)).toEqual([]);
});

test('the setting gets a warning only if the validator has no API', () => {
  expect(unworkableSettings({ traces: true }, undefined)).toEqual([expect.stringContaining('Set api')]);
  expect(unworkableSettings({ traces: true, api: { port: 0 } }, undefined)).toEqual([]);
});
