import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { requireModelRuntime } from '../../agent/runtime.ts';
import { type LearningTask, memberOptions } from '../../backtest/learning/task.ts';
import type { Client } from '../../client/client.ts';
import { NEWEST_CERTIFICATE, NO_COMMIT } from '../../client/messages.ts';
import { harmless, plural } from '../../common/format.ts';
import { mlDsa } from '../../crypto/mldsa.ts';
import { type PaymentRecord, readPayments } from '../../devnet/records.ts';
import type { Outcome } from '../../devnet/replay.ts';
import { genesisIn, Testbed } from '../../devnet/testbed.ts';
import { requireAccounts, TransferDesk } from '../../devnet/transfers.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { replaceJsonFile } from '../../disk/replace-file.ts';
import { type ConsensusRules, defaultRules, withConsensus } from '../../home/new-genesis.ts';
import { devnetGenesis, MAX_DEVNET_VALIDATORS } from '../../validator/devnet.ts';
import type { SignerName } from '../../validator/signer.ts';
import { hasFailed } from '../client-report.ts';
import { CONSENSUS_OPTION } from '../consensus-option.ts';
import { type DemoRun, decideRecords } from '../devnet/demo-run.ts';
import { interruptible } from '../devnet/interruptible.ts';
import { checkOffline, type OfflineCheck } from '../devnet/offline-check.ts';
import { type ExitCode, withExitCode } from '../exit.ts';
import { JSON_OPTION, type JsonOption, terminalBeside, writeJson } from '../json-option.ts';
import { type LearningReport, LearningRun } from '../learning/learning-run.ts';
import { originsTask } from '../learning/origins.ts';
import { measureSigner, replaySlowly } from '../light-load.ts';
import { type Network, networkOf } from '../network.ts';
import { addNodeFlags } from '../operator/settings.ts';
import { integer, rate } from '../options.ts';
import { type LightLoad, type Summary, summarize } from '../summary.ts';
import { DemoStory } from '../ui/demo-story.ts';
import { printSigners, printSummary } from '../ui/summary.ts';
import type { Terminal } from '../ui/terminal.ts';
import { printReport } from './verify.ts';

/** Folder of the last run's proof, certificate and genesis document. */
const RESULTS = join('.pq', 'demo');
/** Labelled web origins that no shipped model was trained on. data/README.md names their sources. */
const SHIPPED_RECORDS = fileURLToPath(new URL('../../../data/origins.csv', import.meta.url));
const SHIPPED_COUNT = 1000;
/** Number of learning rounds. Each takes a tenth of a second on an idle machine. */
const LEARN_ROUNDS = 60;
/** Anybody can compute the keys of a development network, so the faster signer does no harm. */
const DEFAULT_SIGNER: SignerName = 'wasm';

interface DemoOptions {
  readonly validators: number;
  readonly consensus?: ConsensusRules;
  readonly count: number;
  readonly rate: number;
  readonly file?: string;
  readonly json?: JsonOption;
  /** If absent, the run uses wasm, and the figures compare it with openssl. */
  readonly signer?: SignerName;
  readonly keep?: boolean;
  readonly verbose?: boolean;
  /** 0 means no learning. */
  readonly learnRounds: number;
}

/** The content of the file of `--json`. */
interface DemoReport extends Summary {
  /** The signer of the run. */
  readonly signer: SignerName;
  /** Finality at light load with each signer that was measured. */
  readonly lightLoadBySigner: Readonly<Partial<Record<SignerName, LightLoad>>>;
  /** Null with `--learn-rounds 0`. */
  readonly learning: LearningReport | null;
  /** The last certificate of the run. */
  readonly certificate: Checked;
  /** The proof of the first record's decision. */
  readonly proof: Checked;
}

interface Checked {
  readonly verified: boolean;
  readonly signers: number;
  readonly bytes: number;
  readonly commit: number;
}

/** A demonstration whose validators are running. */
interface Demo {
  readonly terminal: Terminal;
  readonly options: DemoOptions;
  readonly network: Network;
  readonly testbed: Testbed;
  readonly clients: readonly Client[];
  readonly desk: TransferDesk;
  readonly records: readonly PaymentRecord[];
  readonly folder: string;
  readonly signal: AbortSignal;
}

export function addDemoCommand(program: Command): void {
  addNodeFlags(program.command('demo'), 'signer')
    .description('let validators on this machine learn, decide on payments, and prove a decision, as `npm start` does')
    .option(
      '--validators <n>',
      `validators, each a process of its own (1 to ${MAX_DEVNET_VALIDATORS})`,
      integer('validators', 1, MAX_DEVNET_VALIDATORS),
      4,
    )
    .option(...CONSENSUS_OPTION)
    .option('--count <n>', 'held-out records to replay', integer('count', 1, SHIPPED_COUNT), SHIPPED_COUNT)
    .option('--rate <n>', 'records a second; 0: as fast as the node takes them', rate, 50)
    .option('--file <csv>', 'records of your own instead: a table with origin and label (docs/records.md)')
    .option('--learn-rounds <n>', 'rounds of learning; 0: none', integer('learn-rounds', 0, 10_000), LEARN_ROUNDS)
    .option('--verbose', 'also print more phases, the quality and cost of each node, and a comparison of the signers')
    .option(...JSON_OPTION)
    .option('--keep', 'leave the network running at the end, until Ctrl-C')
    .action(withExitCode(runDemo));
}

async function runDemo(options: DemoOptions): Promise<ExitCode> {
  requireModelRuntime();
  requireOutput(options.json, 'report of a benchmark');
  const notes: string[] = [];
  const records = await readRecords(options, notes);
  requireAccounts(records);
  const terminal = terminalBeside(options.json);
  for (const note of notes) terminal.line(harmless(note));
  return interruptible(terminal, (folder, signal) => demonstrate(terminal, options, records, folder, signal));
}

/** True if every record has its decision and all checks pass. All processes have ended when it returns or throws. */
async function demonstrate(
  terminal: Terminal,
  options: DemoOptions,
  records: readonly PaymentRecord[],
  folder: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { signer = DEFAULT_SIGNER, verbose = false, consensus = defaultRules(options.validators) } = options;
  const genesis = genesisIn(folder);
  replaceJsonFile(genesis, withConsensus(devnetGenesis(options.validators), consensus));
  const network = await networkOf({ genesis });
  const task = await taskOf(options);
  const story = new DemoStory(terminal);
  story.begin(network.committee);
  const members = task === null ? [] : memberOptions(task, folder);
  const testbed = await Testbed.start(network.committee, folder, { signer, members, genesis });
  try {
    const learningRun = task === null ? null : new LearningRun(testbed, task);
    const clients = await testbed.ready(signal);
    if (verbose) {
      terminal.line(`All nodes are up and connected over QZMQ: ${testbed.endpoints.join(' ')}`);
      terminal.line(`Their signatures are made by: ${signer}`);
    }
    if (task !== null) story.learning(task);
    const learning = (await learningRun?.learn(terminal, signal, verbose ? 'full' : 'brief'))?.report ?? null;

    const desk = new TransferDesk(network);
    const demo = { terminal, options, network, testbed, clients, desk, records, folder, signal };
    const run = await decideRecords({ ...demo, story, perSecond: options.rate, verbose });
    const proof = await checkProof(demo, run.outcomes[0]!);
    const certificate = await checkCertificate(demo);
    signal.throwIfAborted();
    story.proof(proof);

    if (verbose || options.json !== undefined) {
      const figures = await measure(demo, run, certificate);
      const report: DemoReport = { ...figures, certificate: checked(certificate), proof: checked(proof), learning };
      writeJson(options.json, report);
      if (typeof options.json === 'string') terminal.line(`\nThe figures are in ${options.json}.`);
    }
    const failures = failuresOf(run.outcomes, proof, certificate, learning);
    for (const failure of failures) terminal.line(terminal.paint('red', `FAILED: ${failure}`));
    if (failures.length > 0) return false;
    if (options.keep === true) await keep(demo);
    else story.next(verbose);
    return true;
  } finally {
    terminal.clearStatus();
    await testbed.stop();
  }
}

async function taskOf({ learnRounds, validators }: DemoOptions): Promise<LearningTask | null> {
  if (learnRounds === 0) return null;
  const heldOut = await readPayments(SHIPPED_RECORDS);
  return originsTask(validators, heldOut, learnRounds);
}

/** The records of the given file, or the first `count` of the shipped ones. `notes` gets remarks on the file. */
async function readRecords({ file, count }: DemoOptions, notes: string[]): Promise<PaymentRecord[]> {
  if (file !== undefined) return readPayments(file, {}, notes);
  return (await readPayments(SHIPPED_RECORDS)).slice(0, count);
}

/** Null if no commit holds a decision on the record. */
async function checkProof({ clients, network }: Demo, { certified, id }: Outcome): Promise<OfflineCheck | null> {
  const content = certified === null ? null : await clients[0]!.proof(certified.id);
  return checkOffline(RESULTS, network.genesis, { name: 'proof.bin', content, id });
}

async function checkCertificate({ clients, network }: Demo): Promise<OfflineCheck | null> {
  const content = await clients[0]!.certificate(NEWEST_CERTIFICATE);
  return checkOffline(RESULTS, network.genesis, { name: 'certificate.bin', content });
}

function checked(check: OfflineCheck | null): Checked {
  if (check?.report.verified !== true) return { verified: false, signers: 0, bytes: 0, commit: 0 };
  const { signers, bytes, commit } = check.report;
  return { verified: true, signers: signers.length, bytes, commit: commit.index };
}

/** Measures finality at light load with each signer. With `--verbose`, it prints all figures. It may stop the validators. */
async function measure(
  { terminal, options, network, testbed, clients, desk, records, folder, signal }: Demo,
  run: DemoRun,
  certificate: OfflineCheck | null,
): Promise<Summary & Pick<DemoReport, 'signer' | 'lightLoadBySigner'>> {
  const { signer = DEFAULT_SIGNER, verbose = false } = options;
  terminal.line('\nMeasuring the time to finality at light load …');
  const lightLoad = await replaySlowly(clients, records, { build: (record) => desk.build(record), signal });
  signal.throwIfAborted();
  testbed.requireRunning();
  const summary = summarize({ ...run, lightLoad });
  if (verbose) printSummary(terminal, summary);
  if (verbose && certificate !== null) {
    terminal.line(`\n${terminal.paint('bold', 'The last certificate, checked by the verifier alone')}`);
    terminal.command(certificate.command);
    printReport(terminal, certificate.report);
    terminal.line();
  }
  const lightLoadBySigner: Partial<Record<SignerName, LightLoad>> = { [signer]: summary.lightLoad };
  // Where the other signer falls back to JavaScript, there is no OpenSSL to compare with.
  if (options.signer === undefined && options.keep !== true && mlDsa.name === 'native') {
    terminal.line('Measuring it again, on a new network that signs with OpenSSL …');
    // Two networks at once would slow each other down.
    await testbed.stop();
    lightLoadBySigner.openssl = await measureSigner('openssl', network, records, folder, signal);
    if (verbose) printSigners(terminal, lightLoadBySigner);
  }
  return { ...summary, signer, lightLoadBySigner };
}

/** Everything that makes the run a failure, in words. */
function failuresOf(
  outcomes: readonly Outcome[],
  proof: OfflineCheck | null,
  certificate: OfflineCheck | null,
  learning: LearningReport | null,
): string[] {
  const failures: string[] = [];
  const errors = outcomes.flatMap(({ error }) => (error === null ? [] : [error.code]));
  if (errors.length > 0) {
    const codes = [...new Set(errors)].join(', ');
    failures.push(`${errors.length} of ${outcomes.length} records have no certified decision (${codes})`);
  }
  const failed = outcomes.filter(({ certified }) => certified !== null && hasFailed(certified.decision)).length;
  if (failed > 0) failures.push(`${plural(failed, 'approved transfer')} could not be carried out`);
  const isInCommit = (outcomes[0]!.certified?.index ?? NO_COMMIT) !== NO_COMMIT;
  if (isInCommit && !checked(proof).verified) failures.push('the proof is not verified');
  if (!checked(certificate).verified) failures.push('the last certificate is not verified');
  if (new Set(learning?.hashes).size > 1) failures.push('the nodes hold different models');
  return failures;
}

async function keep({ terminal, network, testbed, signal }: Demo): Promise<void> {
  terminal.line('\nThe network goes on until Ctrl-C. In another terminal:');
  const document = network.committee.rules === 3 ? ` --genesis ${genesisIn(RESULTS)}` : '';
  for (const endpoint of testbed.endpoints) terminal.command(`pq client --endpoint ${endpoint}${document}`);
  while (!signal.aborted) {
    testbed.requireRunning();
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}
