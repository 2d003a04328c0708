/** `pq client`: submits records to a node, waits for the certified decision on each, and prints how long that took. */

import { fstatSync } from 'node:fs';
import type { Command } from 'commander';
import type { TableFlags } from '../../backtest/flags.ts';
import type { Client } from '../../client/client.ts';
import { NO_COMMIT } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { isPqError, type PqError, UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { type PaymentRecord, readPayments, SAMPLES } from '../../devnet/records.ts';
import { type Outcome, replay } from '../../devnet/replay.ts';
import { requireAccounts, TransferDesk } from '../../devnet/transfers.ts';
import { requireOutput } from '../../disk/output-file.ts';
import type { LabelFlags } from '../../tables/labels.ts';
import { hasFailed, jsonReport } from '../client-report.ts';
import { teachSamples } from '../devnet/sample-labels.ts';
import { EXIT, type ExitCode, withExitCode } from '../exit.ts';
import { rate } from '../options.ts';
import { addNodeChoice, type NodeChoice, reach } from '../reach.ts';
import { addFormatOptions, addLabelOptions } from '../table-options.ts';
import { printExpiries, printOutcome, printRun } from '../ui/outcomes.ts';
import { Progress } from '../ui/progress.ts';
import { Terminal } from '../ui/terminal.ts';
import { EXIT_CODES, writeProof } from './decision.ts';

/** Maximum number of lines about single records. With more records, only those with a problem get a line. */
const MAX_LISTED = 200;
/** Time to try for a new session after the connection was lost. All open proposals have expired by then. */
const RECONNECT_MS = 60_000;
const STATUS_MS = 250;
/** The newest decisions of the network whose confidence is kept. */
const MAX_CONFIDENCES = 65_536;

interface ClientCommandOptions extends NodeChoice, TableFlags, LabelFlags {
  readonly file?: string;
  readonly rate: number;
  readonly proof?: string;
  readonly json?: boolean;
}

export function addClientCommand(program: Command): void {
  addFormatOptions(addLabelOptions(addNodeChoice(program.command('client'))))
    .description('submit records as signed transfers and follow each to its certified decision')
    .option(
      '--file <file>',
      'table with the column origin, and any of label, from, to, amount (docs/records.md); - is standard input',
    )
    .option('--rate <n>', 'records a second; 0: as fast as the node takes them', rate, 0)
    .option('--proof <file>', 'write the proof of the decision, for pq verify, to this file; needs a single record')
    .option('--json', 'print one JSON object')
    .addHelpText('after', EXIT_CODES)
    .action(withExitCode(runClient));
}

async function runClient(options: ClientCommandOptions): Promise<ExitCode> {
  // With --json, only the object goes to stdout.
  const terminal = new Terminal(options.json === true ? process.stderr : process.stdout, process.env);
  const records = await readRecords(terminal, options);
  requireSingle(records, options.proof);
  requireAccounts(records);
  requireOutput(options.proof, 'proof');
  const onProblem = problemPrinter(terminal);
  const { client, network } = await reach(options, { reconnect: true, reconnectForMs: RECONNECT_MS, onProblem });
  const status = await client.status();
  const { problem } = status;
  if (problem !== null) {
    const message = `${problem}: The node cannot decide now, so the records wait. pq status and pq testnet status say more.`;
    terminal.advice(terminal.paint('yellow', message));
  }
  const abort = new AbortController();
  const interrupt = (): void => abort.abort();
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    const outcomes = await submit(terminal, client, records, new TransferDesk(network), options.rate, abort);
    if (options.json === true)
      process.stdout.write(`${JSON.stringify(jsonReport(outcomes, records.length), null, 2)}\n`);
    else printRun(terminal, outcomes, { records: records.length, endpoint: options.endpoint });
    const isWhole = outcomes.length === records.length && outcomes.every(isDone);
    if (isWhole && options.json !== true) {
      printExpiries(terminal, outcomes, status);
      if (records === SAMPLES) await teachSamples(terminal, client, network.genesis);
    }
    if (options.proof !== undefined && outcomes[0]?.certified != null) {
      const { id, index } = outcomes[0].certified;
      writeProof(terminal, id, index === NO_COMMIT ? null : await client.proof(id), options.proof);
    }
    return isWhole ? EXIT.OK : EXIT.NEGATIVE;
  } finally {
    process.removeListener('SIGINT', interrupt).removeListener('SIGTERM', interrupt);
    await client.close();
  }
}

/** Prints each kind of problem once while it lasts, because every attempt to reconnect fails in the same way. */
function problemPrinter(terminal: Terminal): (error: PqError) => void {
  let last = '';
  return ({ code, message }) => {
    if (code === last) return;
    last = code;
    terminal.line(terminal.paint('yellow', harmless(`${code}: ${message}`)));
    if (code === 'CLIENT_DISCONNECTED') terminal.line(`Trying to reconnect for ${RECONNECT_MS / 1000} s …`);
  };
}

/** True for a certified decision that, if it is an approval, was carried out. */
function isDone({ certified }: Outcome): boolean {
  return certified !== null && !hasFailed(certified.decision);
}

async function submit(
  terminal: Terminal,
  client: Client,
  records: readonly PaymentRecord[],
  desk: TransferDesk,
  recordsPerSecond: number,
  abort: AbortController,
): Promise<Outcome[]> {
  const progress = new Progress(terminal, records.length);
  const timer = setInterval(() => progress.show(), STATUS_MS);
  let listed = 0;
  // An interrupted client stops waiting, and prints the figures that it has.
  abort.signal.addEventListener('abort', () => void client.close(), { once: true });
  try {
    return await replay([client], records, {
      rate: recordsPerSecond,
      build: (record) => desk.build(record),
      confidenceOf: await followConfidences(client),
      onOutcome: (outcome) => {
        progress.add(outcome);
        if (records.length > MAX_LISTED && isDone(outcome)) return;
        listed += 1;
        if (listed <= MAX_LISTED) printOutcome(terminal, outcome);
        else if (listed === MAX_LISTED + 1) terminal.line('… and more: --json lists all of them');
      },
      signal: abort.signal,
    });
  } finally {
    clearInterval(timer);
    terminal.clearStatus();
  }
}

/** A proof has only the confidence of a whole block. The node's events tell that of each record. */
async function followConfidences(client: Client): Promise<(id: string) => number | undefined> {
  const known = new BoundedMap<string, number | undefined>(MAX_CONFIDENCES);
  try {
    await client.subscribe(['prism'], (event) => {
      if (event.type === 'prism')
        for (const { id, recordConfidence } of event.decisions) known.set(id, recordConfidence);
    });
  } catch (error) {
    // A client without the role `read` gets no events, but may still submit.
    if (!isPqError(error)) throw error;
  }
  return (id) => known.get(id);
}

function requireSingle(records: readonly PaymentRecord[], proofFile: string | undefined): void {
  if (proofFile === undefined || records.length === 1) return;
  throw new UsageError('USAGE_PROOF', 'A proof is of one proposal: give --proof with a single record.', {
    records: records.length,
  });
}

/** Records from the named file, from standard input if something is piped into it, or else the samples. */
async function readRecords(terminal: Terminal, options: ClientCommandOptions): Promise<readonly PaymentRecord[]> {
  const { file } = options;
  const notes: string[] = [];
  try {
    if (file !== undefined || stdinIsPiped()) return await readPayments(file ?? '-', options, notes);
  } catch (error) {
    if (file !== undefined || !isPqError(error) || error.data.isEmpty !== true) throw error;
  } finally {
    for (const note of notes) terminal.line(harmless(note));
  }
  terminal.line(`No --file: submitting ${SAMPLES.length} built-in samples`);
  return SAMPLES;
}

/** False for a terminal and for /dev/null. */
function stdinIsPiped(): boolean {
  try {
    const stat = fstatSync(0);
    return stat.isFIFO() || stat.isFile() || stat.isSocket();
  } catch {
    // A closed standard input has nothing to read.
    return false;
  }
}
