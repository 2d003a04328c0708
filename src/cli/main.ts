/**
 * `pq`: the command line. One file per command; `ui/` turns events and figures into text. Only this file ends the
 * process: commands set the exit code or throw.
 */
import { Command, CommanderError, Help } from 'commander';
import { exampleOr } from '../agent/example-file.ts';
import { packageVersion } from '../node/version.ts';
import { EXIT, reportError } from './exit.ts';

type AddCommand = (program: Command) => void;

/** Each command is loaded when it is needed: the verifier, for example, needs no sockets, no database and no models. */
const COMMANDS: Readonly<Record<string, () => Promise<AddCommand>>> = {
  demo: async () => (await import('./commands/demo.ts')).addDemoCommand,
  init: async () => (await import('./own/init.ts')).addInitCommand,
  genesis: async () => (await import('./own/genesis.ts')).addGenesisCommand,
  start: async () => (await import('./own/start.ts')).addStartCommand,
  status: async () => (await import('./own/status.ts')).addStatusCommand,
  config: async () => (await import('./own/config.ts')).addConfigCommand,
  keys: async () => (await import('./own/keys.ts')).addKeysCommand,
  signer: async () => (await import('./own/signer.ts')).addSignerCommand,
  clients: async () => (await import('./own/clients.ts')).addClientsCommand,
  audit: async () => (await import('./own/audit.ts')).addAuditCommand,
  backup: async () => (await import('./own/backup.ts')).addBackupCommand,
  recover: async () => (await import('./own/recover.ts')).addRecoverCommand,
  doctor: async () => (await import('./own/doctor.ts')).addDoctorCommand,
  node: async () => (await import('./commands/node.ts')).addNodeCommand,
  committee: async () => (await import('./commands/committee.ts')).addCommitteeCommand,
  propose: async () => (await import('./commands/propose.ts')).addProposeCommand,
  client: async () => (await import('./commands/client.ts')).addClientCommand,
  decision: async () => (await import('./commands/decision.ts')).addDecisionCommand,
  decisions: async () => (await import('./commands/decisions.ts')).addDecisionsCommand,
  report: async () => (await import('./commands/report.ts')).addReportCommand,
  explain: async () => (await import('./commands/explain.ts')).addExplainCommand,
  windows: async () => (await import('./commands/windows.ts')).addWindowsCommand,
  review: async () => (await import('./commands/review.ts')).addReviewCommand,
  hallucinations: async () => (await import('./commands/hallucinations.ts')).addHallucinationsCommand,
  testnet: async () => (await import('./commands/testnet.ts')).addTestnetCommand,
  learn: async () => (await import('./commands/learn.ts')).addLearnCommand,
  model: async () => (await import('./commands/model.ts')).addModelCommand,
  rehearse: async () => (await import('./commands/rehearse.ts')).addRehearseCommand,
  sim: async () => (await import('./commands/sim.ts')).addSimCommand,
  store: async () => (await import('./commands/store.ts')).addStoreCommand,
  checkpoint: async () => (await import('./commands/checkpoint.ts')).addCheckpointCommand,
  proof: async () => (await import('./commands/checkpoint.ts')).addProofCommand,
  verify: async () => (await import('./commands/verify.ts')).addVerifyCommand,
  bench: async () => (await import('./commands/bench.ts')).addBenchCommand,
  completion: async () => (await import('./commands/completion.ts')).addCompletionCommand,
  version: async () => (await import('./commands/version.ts')).addVersionCommand,
};

/** Arguments and `--model` name files that are only read, so they may be examples of the package. */
function findExamples(command: Command): void {
  const found = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(found);
    return typeof value === 'string' ? exampleOr(value) : value;
  };
  command.processedArgs = command.processedArgs.map(found);
  const model: unknown = command.getOptionValue('model');
  if (model !== undefined) command.setOptionValue('model', found(model));
}

async function buildProgram(name: string | undefined): Promise<Command> {
  const program = new Command('pq')
    .description(
      'photon-quasar: a post-quantum DAG consensus node whose proposals are judged by AI models before they are final',
    )
    .version(packageVersion(), '-V, --version')
    .showSuggestionAfterError()
    .showHelpAfterError('(add --help for what can be given)')
    .configureHelp({
      // Options that may be repeated begin with an empty list. Commander would print it as a default.
      optionDescription(option) {
        const isEmptyList = Array.isArray(option.defaultValue) && option.defaultValue.length === 0;
        return isEmptyList ? option.description : Help.prototype.optionDescription.call(this, option);
      },
    })
    .hook('preAction', (_, command) => findExamples(command))
    .exitOverride();
  const isOne = name !== undefined && name !== 'completion' && Object.hasOwn(COMMANDS, name);
  const known = isOne ? [COMMANDS[name]!] : Object.values(COMMANDS);
  for (const load of known) (await load())(program);
  return program;
}

async function main(): Promise<void> {
  try {
    const program = await buildProgram(process.argv[2]);
    await program.parseAsync();
  } catch (error) {
    // Commander has printed the error already. --help and --version end with 0.
    if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.OK : EXIT.USAGE;
    else process.exitCode = reportError(error, process.env);
  }
}

// The reader of the output may go away, as `head` does. A command that has no exit code by then has not finished its work.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (stream === process.stdout && error.code !== 'EPIPE') reportError(error, process.env);
    process.exit(error.code === 'EPIPE' ? (process.exitCode ?? EXIT.NEGATIVE) : EXIT.NEGATIVE);
  });
}
await main();
