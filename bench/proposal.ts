/**
 * The CPU time that one validator needs for one proposal: `npm run bench:proposal -- [--ticks N] [--proposals N] [--payments]`. Four whole
 * nodes run in this process on the simulator's clock, network and disk. So sockets, encryption, signatures of blocks, models and real disks
 * are left out, and most of the time is spent on handling proposals: opaque ones of 512 bytes, or signed payments. The state root shows
 * whether two versions did the same work.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { toHex } from '../src/bytes.ts';
import { OPINION } from '../src/kernels/kernels.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { createApplication } from '../src/node/drive/applications.ts';
import { HEADER_CONTEXT } from '../src/protocol/blocks/block.ts';
import { SimArchiveDisk } from '../src/sim/edges/archive-disk.ts';
import { SimDisk } from '../src/sim/edges/disk.ts';
import { simulatedAgent } from '../src/sim/edges/models.ts';
import { SimNetwork } from '../src/sim/edges/network.ts';
import { cheapSignature } from '../src/sim/edges/signatures.ts';
import { SimSnapshots } from '../src/sim/edges/snapshots.ts';
import { Life, ProcessClock } from '../src/sim/life.ts';
import { CALM } from '../src/sim/settings.ts';
import { SimWorld, START_MS } from '../src/sim/world.ts';
import { LastSigned } from '../src/store/last-signed.ts';
import { RunningNode } from '../src/validator/running-node.ts';
import { applicationOf, ProposalMaker } from './consensus/workload.ts';

const { values: options } = parseArgs({
  options: {
    ticks: { type: 'string', default: '200' },
    proposals: { type: 'string', default: '100' },
    payments: { type: 'boolean', default: false },
  },
});
/** Each validator gets some proposals in every tick. The first quarter of the ticks is not counted. */
const TICKS = Number(options.ticks);
const PER_TICK = Number(options.proposals);
const TICK_MS = 10;
const VALIDATORS = 4;
const EXPIRY_MS = 15_000;
/** Time for the sessions to open, and for the last decisions. */
const PAUSE_MS = 200;

const kernels = loadKernels();
const workload = options.payments ? 'payments' : 'opaque';
const world = new SimWorld(kernels, 1, { ...CALM, network: { ...CALM.network, delayMs: [1, 2] } });
const genesis = { ...world.genesis, application: applicationOf(workload) };
const network = new SimNetwork(world);
let decided = 0;
let stateRoot = '';

async function runUntil(elapsedMs: number): Promise<void> {
  do await nextTurn();
  while (world.clock.step(START_MS + elapsedMs));
}

async function startNode(index: number): Promise<RunningNode> {
  const life = new Life();
  const disk = new SimDisk(world);
  const store = disk.openStore(life);
  const { publicKey } = world.seats[index]!;
  const agent = simulatedAgent(world, life, 0);
  const node = new RunningNode({
    randomSalt: () => crypto.getRandomValues(new Uint8Array(16)),
    kernels: world.kernels,
    committee: world.committee,
    genesis,
    identity: {
      saltKey: new Uint8Array(32),
      signing: {
        publicKey,
        sign: async (message) => cheapSignature(world.kernels, publicKey, message, HEADER_CONTEXT),
      },
    },
    clock: new ProcessClock(world.clock, life, 0),
    store,
    labels: disk.labels,
    lastSigned: new LastSigned(store, await disk.openRecord(life)),
    agent: {
      ...agent,
      ruleFor: () => ({ verdict: OPINION.APPROVE, p: 0 }),
      config: { ...agent.config, maxProposalsPerSec: Number.MAX_SAFE_INTEGER },
      opine: async ({ length }) => {
        return { verdicts: new Uint8Array(length).fill(OPINION.APPROVE), p: new Float64Array(length), confidence: 1 };
      },
    },
    application: createApplication(genesis, kernels),
    local: {},
    snapshots: new SimSnapshots(),
    archive: new SimArchiveDisk(),
    history: { ...CALM.history, retainBytes: 'all', keepDecisions: 'all', snapshotEvery: 0 },
    log: ({ level, code, message }) => {
      if (level !== 'info') console.error(code, message);
    },
    observe: (event) => {
      if (index > 0 || event.type !== 'executed') return;
      decided += event.decisions.length;
      stateRoot = toHex(event.commit.stateRoot);
    },
  });
  await node.recover();
  node.attach(network.attach(index, life, node.handlers, node.committee));
  network.connect(index);
  return node;
}

const nodes: RunningNode[] = [];
for (let index = 0; index < VALIDATORS; index++) nodes.push(await startNode(index));
await runUntil(PAUSE_MS);
const maker = new ProposalMaker(workload, genesis);
const lists: Uint8Array[][] = [];
for (let i = 0; i < TICKS * VALIDATORS; i++) {
  const atMs = START_MS + PAUSE_MS + Math.floor(i / VALIDATORS) * TICK_MS;
  lists.push(await maker.make(PER_TICK, atMs + EXPIRY_MS));
}
let before = { decided, cpu: process.cpuUsage() };
for (let tick = 0; tick < TICKS; tick++) {
  if (tick === Math.floor(TICKS / 4)) before = { decided, cpu: process.cpuUsage() };
  for (const [i, node] of nodes.entries()) void node.service.proposals.submit(lists[tick * VALIDATORS + i]!);
  await runUntil(PAUSE_MS + (tick + 1) * TICK_MS);
}
await runUntil(2 * PAUSE_MS + TICKS * TICK_MS);
const { user, system } = process.cpuUsage(before.cpu);
const each = (user + system) / (decided - before.decided) / VALIDATORS;
console.log(
  `${each.toFixed(1)} µs for each proposal and validator; ${decided} decided; state ${stateRoot.slice(0, 16)}`,
);
process.exit(decided === TICKS * VALIDATORS * PER_TICK ? 0 : 1);
