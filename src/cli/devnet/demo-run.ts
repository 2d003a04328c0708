/** Decides the records of `pq demo`: one alone, with its five phases, and then the others under a progress bar. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import type { NodeEvent, NodeStats, ProposalOpinion } from '../../client/events.ts';
import { toHex } from '../../common/bytes.ts';
import type { PaymentRecord } from '../../devnet/records.ts';
import { type Outcome, replay } from '../../devnet/replay.ts';
import type { Testbed } from '../../devnet/testbed.ts';
import type { TransferDesk } from '../../devnet/transfers.ts';
import { loadKernels } from '../../kernels/load.ts';
import { identifyProposal } from '../../protocol/blocks/proposal.ts';
import type { RunData } from '../summary.ts';
import type { DemoStory } from '../ui/demo-story.ts';
import { printOutcome } from '../ui/outcomes.ts';
import { Progress } from '../ui/progress.ts';
import { PHASE_TOPICS, RecordPhases } from '../ui/record-phases.ts';
import type { Terminal } from '../ui/terminal.ts';

/** Minimum time between two records whose phases `--verbose` prints. */
const VERBOSE_GAP_MS = 4000;
/** Time between two status lines, on a terminal and in a file. */
const STATUS_MS = { repainted: 250, plain: 6000 } as const;
/** Events have their own session, so they may arrive after the certified decision. They get this much time. */
const EVENTS_WAIT_MS = 5000;
/** The first record is a phishing site with a name of at most this length, if there is one. */
const SHORT_ORIGIN = 30;
const FIRST_NODE_TOPICS = [...PHASE_TOPICS, 'alarm', 'evidence', 'quorum'] as const;

interface DemoParts {
  readonly terminal: Terminal;
  readonly story: DemoStory;
  readonly testbed: Testbed;
  readonly clients: readonly Client[];
  readonly desk: TransferDesk;
  /** At least one. */
  readonly records: readonly PaymentRecord[];
  /** 0: as fast as the nodes take the records. */
  readonly perSecond: number;
  readonly verbose: boolean;
  readonly signal: AbortSignal;
}

export type DemoRun = Omit<RunData, 'lightLoad'>;

/** Throws `NODE_EXITED`, and the reason of `signal`. */
export async function decideRecords(parts: DemoParts): Promise<DemoRun> {
  const { terminal, story, testbed, clients, desk, records, verbose, signal } = parts;
  const isShortPhishing = ({ positive, origin }: PaymentRecord): boolean =>
    positive === true && origin.length <= SHORT_ORIGIN;
  const chosen = Math.max(0, records.findIndex(isShortPhishing));
  const names = (await clients[0]!.status()).members.map(({ name }) => name);

  const bytes = await desk.build(records[chosen]!);
  const id = toHex(identifyProposal(loadKernels(), bytes).id);
  const phases = new RecordPhases(terminal, names, { isDemo: true, ...(verbose && { verboseGapMs: VERBOSE_GAP_MS }) });
  let isPrinting = true;
  const { opinions, listeners } = await listen(testbed, (event) => {
    if (isPrinting) phases.handle(event);
  });
  const before = await readStats(clients);
  story.firstRecord(records[chosen]!, id);
  const first = await decideFirst(parts, records[chosen]!, bytes, phases);

  const others = await decideOthers(parts, records.toSpliced(chosen, 1));
  isPrinting = false;
  signal.throwIfAborted();
  testbed.requireRunning();
  if (others.length > 0) story.decisions(others);
  const after = await readStats(clients);
  // Nobody reads events from here on, and sending them would take a tenth of a node's CPU.
  await Promise.all(listeners.map((listener) => listener.close()));
  // The first record had the network to itself, so it says nothing about throughput.
  return { outcomes: [first, ...others], paced: others.length > 0 ? others : [first], opinions, before, after };
}

async function decideFirst(
  { terminal, clients, signal }: DemoParts,
  record: PaymentRecord,
  bytes: Uint8Array,
  phases: RecordPhases,
): Promise<Outcome> {
  const [outcome] = await replay(clients, [record], { rate: 0, build: async () => bytes, onOutcome: () => {}, signal });
  signal.throwIfAborted();
  const isPrinted = await Promise.race([
    phases.firstTold.then(() => true),
    delay(EVENTS_WAIT_MS, false, { ref: false }),
  ]);
  if (!isPrinted) printOutcome(terminal, outcome!);
  return outcome!;
}

async function decideOthers(
  { terminal, story, clients, desk, perSecond, verbose, signal }: DemoParts,
  records: readonly PaymentRecord[],
): Promise<Outcome[]> {
  if (records.length === 0) return [];
  story.otherRecords(records.length, perSecond);
  if (verbose) terminal.line(`  The phases of one payment every ${VERBOSE_GAP_MS / 1000} s, as node 1 sees them:`);
  const progress = new Progress(terminal, records.length);
  const timer = setInterval(() => progress.show(), terminal.repaints ? STATUS_MS.repainted : STATUS_MS.plain);
  try {
    return await replay(clients, records, {
      rate: perSecond,
      build: (record) => desk.build(record),
      onOutcome: (outcome) => progress.add(outcome),
      signal,
    });
  } finally {
    clearInterval(timer);
    terminal.clearStatus();
    terminal.line(progress.text);
  }
}

/**
 * Passes on node 1's events, and collects the opinions of every node's models. It uses separate sessions, because a node closes the
 * sessions of slow readers.
 */
async function listen(
  testbed: Testbed,
  onEvent: (event: NodeEvent) => void,
): Promise<{ readonly opinions: readonly Map<string, ProposalOpinion>[]; readonly listeners: readonly Client[] }> {
  const listeners: Client[] = [];
  const opinions = testbed.endpoints.map(() => new Map<string, ProposalOpinion>());
  for (const [i, byId] of opinions.entries()) {
    const listener = await testbed.client(i);
    listeners.push(listener);
    await listener.subscribe(i === 0 ? FIRST_NODE_TOPICS : ['opinion'], (event: NodeEvent) => {
      if (i === 0) onEvent(event);
      if (event.type !== 'opinion') return;
      for (const opinion of event.proposals) if (!byId.has(opinion.id)) byId.set(opinion.id, opinion);
    });
  }
  return { opinions, listeners };
}

function readStats(clients: readonly Client[]): Promise<NodeStats[]> {
  return Promise.all(clients.map((client) => client.stats()));
}
