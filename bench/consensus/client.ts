/**
 * The load: `node client.ts WORKLOAD VALIDATORS ADDRESS…`, one process with one session per validator. For every message
 * `{ perSecond, seconds }` it makes the proposals, then submits them, and answers with a {@link Load}.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { readCpu, shareOfOthers } from '../../src/cli/machine-load.ts';
import { Client } from '../../src/client/client.ts';
import type { NodeStats } from '../../src/client/events.ts';
import { linkTo } from '../../src/client/qzmq-link.ts';
import { isPqError } from '../../src/common/errors.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { type Outcome, Tally } from './tally.ts';
import { genesisOf, ProposalMaker, type Workload } from './workload.ts';

export interface LoadOrder {
  readonly perSecond: number;
  readonly seconds: number;
}

/** What came of one order. */
export interface Load extends LoadOrder, Outcome {
  readonly clientCpuMs: number;
  /** The share (0 … 1) of the machine's CPU that other programs took; null where the system does not tell it. */
  readonly others: number | null;
  readonly before: readonly Spent[];
  readonly after: readonly Spent[];
}

/** The resources that a validator has used since it started, and its round. */
export type Spent = Pick<NodeStats, 'cpuMs' | 'aiCpuMs' | 'bytesOut' | 'round' | 'rssBytes'>;

/** How often a handful is submitted: latency is counted from when each was due. Under load, a client that follows thousands of proposals batches them. */
const tickMs = (perSecond: number): number => (perSecond < 500 ? 2 : 10);
/** Everything must be decided so long after the last submission. */
const DRAIN_MS = 30_000;

const [workload, validators, ...addresses] = process.argv.slice(2) as [Workload, ...string[]];
const genesis = genesisOf(workload, Number(validators));
const committee = committeeOf(loadKernels(), genesis);
const maker = new ProposalMaker(workload, genesis);
const clients = await Promise.all(
  addresses.map((address) => Client.connect({ connect: linkTo(address, committee), onProblem: report })),
);
await Promise.all(clients.map(allConnected));
process.on('message', (order: LoadOrder) => void run(order).then((load) => process.send?.(load)));
process.send?.({ ready: true });

function report({ code, message }: { code: string; message: string }): void {
  process.stderr.write(`client: ${code} ${message}\n`);
}

async function allConnected(client: Client): Promise<void> {
  while ((await client.status()).peers.length < committee.size - 1) await delay(50);
}

async function run({ perSecond, seconds }: LoadOrder): Promise<Load> {
  const total = Math.floor(perSecond * seconds);
  const proposals = await maker.make(total);
  const before = await Promise.all(clients.map((client) => client.stats()));
  const cpu = process.cpuUsage();
  const reading = await readCpu(clients);
  const tally = new Tally(total);
  const beginMs = performance.now();
  let sent = 0;
  while (sent < total) {
    const due = Math.min(total, Math.floor(((performance.now() - beginMs) * perSecond) / 1000) + 1);
    for (const [i, client] of clients.entries()) {
      const batch: Uint8Array[] = [];
      const dueMs: number[] = [];
      for (
        let k = sent + ((i - (sent % clients.length) + clients.length) % clients.length);
        k < due;
        k += clients.length
      ) {
        batch.push(proposals[k]!);
        dueMs.push(beginMs + (1000 * k) / perSecond);
      }
      if (batch.length > 0) submit(client, batch, dueMs, tally);
    }
    sent = due;
    await delay(tickMs(perSecond));
  }
  const drained = await Promise.race([tally.done.then(() => true), delay(DRAIN_MS).then(() => false)]);
  if (!drained) report({ code: 'BENCH_UNDECIDED', message: `${total - tally.settled} have no decision` });
  const { user, system } = process.cpuUsage(cpu);
  const others = shareOfOthers(reading, await readCpu(clients));
  const after = await Promise.all(clients.map((client) => client.stats()));
  return {
    perSecond,
    seconds,
    ...tally.result(beginMs),
    clientCpuMs: (user + system) / 1000,
    others,
    before,
    after,
  };
}

function submit(client: Client, batch: readonly Uint8Array[], dueMs: readonly number[], tally: Tally): void {
  try {
    client.submitAll(batch, (i, end) => {
      if (isPqError(end)) tally.refused(end.code);
      else tally.certified(end.decision.decision, dueMs[i]!);
    });
  } catch (error) {
    for (const _ of batch) tally.refused(isPqError(error) ? error.code : 'FAILED');
  }
}
