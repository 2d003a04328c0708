/** A real Jaeger gets the traces of real validators, and of programs with the real SDKs. */
import { execFile, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { SOON, startMembers } from '../cli/members.ts';
import { installed } from '../deploy/programs.ts';

const ROOT = join(import.meta.dirname, '../..');
const MODEL = { input: ['amount'], weights: [0.001], bias: -10 };
const SLOW_PLUGIN = `export default ({ agent }) =>
  agent.addCheck('register', () => new Promise((resolve) => setTimeout(resolve, 1500, true)), ['loan']);`;

const JAVASCRIPT = `
  import { context, propagation } from '@opentelemetry/api';
  import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
  import { W3CTraceContextPropagator } from '@opentelemetry/core';
  import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
  import { TracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
  import { connect } from './src/connect.ts';
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: new OTLPTraceExporter() })] });
  const network = await connect(process.argv[1], { propagate: (headers) => propagation.inject(context.active(), headers) });
  await provider.getTracer('shop').startActiveSpan('checkout', async (span) => {
    const { id } = await network.propose({ kind: 'loan', data: { amount: 5 } });
    console.log(span.spanContext().traceId, id);
    span.end();
  });
  await provider.shutdown();`;

const PYTHON = `
import sys
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.propagate import inject
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from photon_quasar import connect
provider = TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(OTLPSpanExporter()))
with connect(sys.argv[1], propagate=inject) as network, provider.get_tracer("shop").start_as_current_span("checkout") as span:
    print(f"{span.get_span_context().trace_id:032x}", network.propose({"kind": "loan", "data": {"amount": 5}}).id)`;

/** Starts Jaeger on free ports of the loopback. Returns the function that stops it, and one that gets a trace's spans. */
async function startJaeger(program) {
  const hosts = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const env = { OTLP: hosts[0], PAGE: hosts[1], OTEL_TRACES_SAMPLER: 'always_off' };
  const jaeger = spawn(program, ['--config', join(ROOT, 'examples/monitor/jaeger.yaml')], { stdio: 'ignore', env });
  onTestFinished(() => void jaeger.kill('SIGKILL'));
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://${hosts[0]}`);
  const ask = async (path) => (await (await fetch(`http://${hosts[1]}/api/${path}`)).json()).data;
  await vi.waitFor(() => ask('services'), SOON);
  return { jaeger, spansOf: async (trace) => (await ask(`traces/${trace}`))?.[0].spans ?? [] };
}

test("with one member down and another slow, a program's trace in Jaeger names the slow one", async (context) => {
  const python = installed(context, 'python-traces', 'traces');
  const { jaeger, spansOf } = await startJaeger(installed(context, 'jaeger', 'traces'));
  const configOf = (name, folder) => {
    writeFileSync(join(folder, 'slow.mjs'), SLOW_PLUGIN);
    const own = { alice: 'traces: true', carol: `plugins: [${join(folder, 'slow.mjs')}]` }[name] ?? '';
    return `models: [${join(folder, `${name}.json`)}]\ntimeoutPhase: 5s\n${own}`;
  };
  const models = { alice: MODEL, bob: MODEL, carol: MODEL, dave: MODEL };
  const members = await startMembers(models, { configOf, genesis: ['--open-ms', '20000'] });
  await members.stop('dave');

  const options = { cwd: ROOT, env: { ...process.env, PYTHONPATH: join(ROOT, 'python/src') } };
  for (const [program, ...args] of [
    [process.execPath, '--input-type=module', '--eval', JAVASCRIPT],
    [python, '-c', PYTHON],
  ]) {
    const { stdout } = await promisify(execFile)(program, [...args, members.apiOf('alice')], options);
    const [trace, id] = stdout.trim().split(' ');
    const votes = ['vote alice', 'vote bob', 'vote carol'];
    const names = ['checkout', 'decide', 'focus', 'horizon', 'photon', 'prism', ...votes, 'wave'];
    await expect.poll(async () => (await spansOf(trace)).map((span) => span.operationName).sort(), SOON).toEqual(names);
    const spans = Object.fromEntries((await spansOf(trace)).map((span) => [span.operationName, span]));
    const tagsOf = (name) => Object.fromEntries(spans[name].tags.map(({ key, value }) => [key, value]));
    expect(spans.decide.references[0].spanID).toBe(spans.checkout.spanID);
    expect(tagsOf('decide')).toMatchObject({ 'pq.record.id': id, 'pq.decision': 'APPROVED' });
    expect(tagsOf('wave')).toMatchObject({ 'pq.votes.last': 'carol', 'pq.votes.missing': 'dave' });
  }

  // The collector now takes connections, and never answers.
  jaeger.kill('SIGSTOP');
  await (await members.client('alice')).propose({ kind: 'loan', data: { amount: 6 } });
  await members.stop('alice');
  expect(await members.running.get('alice').code()).toBe(0);
});
