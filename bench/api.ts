/**
 * Measures the cost of the API: `npm run bench:api -- [--json F] [--filter TEXT] [--quick]`. First the CPU that one call takes in the node's process,
 * with a stub in place of the consensus; then how long four real validators on this machine take for 1000 records in one call.
 */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Agent } from '../src/agent/agent.ts';
import { openApi } from '../src/api/server.ts';
import { headline, report } from '../src/bench/report.ts';
import { ChildProcesses } from '../src/cli/devnet/child-processes.ts';
import { launchNode, shippedModel } from '../src/cli/devnet/launch.ts';
import { freePorts } from '../src/cli/devnet/ports.ts';
import { loadText, readCpu, shareOfOthers } from '../src/cli/machine-load.ts';
import { percentiles } from '../src/cli/statistics.ts';
import { table } from '../src/cli/ui/table.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { wallClock } from '../src/node/clock.ts';
import { stderrLog } from '../src/node/log.ts';
import { Payload } from '../src/protocol/blocks/payload.ts';
import { NodeService, type ServiceParts } from '../src/service/service.ts';
import { devnetGenesis } from '../src/validator/devnet.ts';
import type { ClientResult, ClientTask, Way } from './api/client.ts';

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    filter: { type: 'string', default: '' },
    quick: { type: 'boolean', default: false },
  },
});

const CALLS = options.quick ? 500 : 10_000;
const BATCHES = options.quick ? 3 : 10;
const VALIDATORS = 4;
/** Limits: CPU time of one call, and duration of a batch. */
const TARGETS = { callUs: 300, batchMs: 200 } as const;

interface Row {
  readonly name: string;
  readonly params: Readonly<Record<string, number | string>>;
  readonly unit: string;
  readonly values: Readonly<Record<string, number>>;
}

/** CPU of the other processes that are measured: clients and validators. */
let childrenMs = 0;
const rows: Row[] = [];
const before = await readCpu([]);
const ways: readonly Way[] = ['bare', 'json', 'connect', 'grpc'];
for (const way of ways) if (`propose ${way}`.includes(options.filter)) rows.push(await measureCalls(way));
if ('batch'.includes(options.filter)) rows.push(await measureBatches());

const after = await readCpu([]);
const otherPrograms = shareOfOthers(before, { ...after, ownMs: after.ownMs + childrenMs });
const result = { ...report([]), otherPrograms, rows };
console.log(headline(result));
const lines = rows.map(({ name, unit, values }) => [
  name,
  unit,
  ...['mean', 'p50', 'p95'].map((column) => values[column]?.toFixed(0) ?? '–'),
  String(values.target ?? '–'),
]);
console.log(table(['', 'unit', 'mean', 'p50', 'p95', 'target'], lines).join('\n'));
console.log(loadText(otherPrograms));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);

/** The client is a process of its own, so that its work does not count. */
async function runClient(task: ClientTask): Promise<readonly number[]> {
  const child = fork(fileURLToPath(new URL('./api/client.ts', import.meta.url)));
  child.send(task);
  const { promise, resolve, reject } = Promise.withResolvers<ClientResult>();
  child.once('message', resolve).once('exit', () => reject(new Error('The client failed.')));
  const { times, cpuMs } = await promise;
  childrenMs += cpuMs;
  return times;
}

async function measureCalls(way: Way): Promise<Row> {
  const server = way === 'bare' ? await bareServer() : await stubApi();
  await runClient({ url: server.url, way, calls: CALLS, records: 1 });
  const start = process.cpuUsage();
  await runClient({ url: server.url, way, calls: CALLS, records: 1 });
  const { user, system } = process.cpuUsage(start);
  await server.close();
  // The target is for a machine that does nothing else: see what the bare server takes.
  const target = way === 'json' ? { target: TARGETS.callUs } : {};
  const values = { mean: (user + system) / CALLS, ...target };
  return { name: `propose ${way}`, params: { calls: CALLS }, unit: 'µs of CPU per call', values };
}

interface Server {
  readonly url: string;
  close(): Promise<unknown>;
}

/** Reads every request and answers with the same few bytes. */
async function bareServer(): Promise<Server> {
  const server = createServer((request, response) => {
    request.resume().once('end', () => response.end('{"id":"","state":"PENDING","accepted":false}'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, close: async () => server.close() };
}

async function stubApi(): Promise<Server> {
  const api = await openApi({ port: 0, log: stderrLog });
  api.attach(stubService());
  return api;
}

/** A service whose node takes everything at once, and decides nothing. */
function stubService(): NodeService {
  const kernels = loadKernels();
  const parts = {
    kernels,
    genesis: devnetGenesis(1),
    identity: { saltKey: new Uint8Array(32) },
    agent: { readers: new Agent().readers, unjudged: () => null },
    application: {},
    learning: {},
    clock: wallClock(),
    randomSalt: () => randomBytes(16),
    store: { lastCommitIndex: 0 },
    archivist: { reader: { byKey: () => [].values() }, keys: { winner: () => undefined }, knowsKeys: true },
    consensus: () => ({}),
    isBeforeCheckpoint: () => false,
    metrics: { submitted: () => {}, called: () => {} },
    admission: {
      submit: async (bytes: Uint8Array) => ({ ids: Payload.read(kernels, bytes).ids, refusals: new Map() }),
      isPending: () => true,
      overloadCheck: () => () => null,
    },
    hub: { subscribe: () => () => {} },
    timeWatch: { look: () => undefined, inBlockTime: (expiryMs: number) => expiryMs, peers: {} },
    stopping: new Promise(() => {}),
    isServing: () => true,
    isSigning: () => true,
    status: () => ({ problem: null, members: [] }),
    stats: () => ({ proposalsDecided: {} }),
  };
  return new NodeService(parts as unknown as ServiceParts);
}

async function measureBatches(): Promise<Row> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-bench-api-'));
  const ports = await freePorts(2 * VALIDATORS);
  const nodes = new ChildProcesses();
  for (let i = 0; i < VALIDATORS; i++) {
    const peers = ports.slice(0, VALIDATORS).flatMap((port, other) => (other === i ? [] : [`localhost:${port}`]));
    const files = { home: join(folder, `node-${i + 1}`), log: join(folder, `node-${i + 1}.log`) };
    const places = { node: i + 1, validators: VALIDATORS, port: ports[i]!, api: ports[VALIDATORS + i]!, peers };
    nodes.add(launchNode({ ...places, ...files, models: [shippedModel(i + 1)], quiet: true }, { detached: false }));
  }
  try {
    const url = `http://127.0.0.1:${ports[VALIDATORS]}`;
    while ((await fetch(`${url}/readyz`).catch(() => null))?.status !== 200) await delay(100);
    const times = await runClient({ url, way: 'json', calls: BATCHES, records: 1000, pauseMs: 3000 });
    for (const port of ports.slice(VALIDATORS)) {
      const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      for (const [, seconds] of metrics.matchAll(/^pq_cpu_seconds_total\S* (\S+)$/gm))
        childrenMs += 1000 * Number(seconds);
    }
    const values = { ...percentiles(times), target: TARGETS.batchMs };
    return { name: 'batch of 1000', params: { validators: VALIDATORS, batches: BATCHES }, unit: 'ms per call', values };
  } finally {
    await nodes.stop();
    rmSync(folder, { recursive: true });
  }
}
