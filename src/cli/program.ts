/** The commands of `pq`, joined into one program. */
import { Command, type Help } from 'commander';
import { exampleOr } from '../agent/example-file.ts';
import { packageVersion } from '../node/version.ts';
import { addHelpCommand, ShortHelp } from './help/help.ts';

type AddCommand = (program: Command) => void;

/**
 * The commands by task, in the order of the help. Each is loaded when it is needed: the verifier, for example, needs no sockets, no
 * database and no models.
 */
const GROUPS: Readonly<Record<string, Readonly<Record<string, () => Promise<AddCommand>>>>> = {
  'Try it on this machine:': {
    demo: async () => (await import('./commands/demo.ts')).addDemoCommand,
    testnet: async () => (await import('./commands/testnet.ts')).addTestnetCommand,
    node: async () => (await import('./commands/node.ts')).addNodeCommand,
    client: async () => (await import('./commands/client.ts')).addClientCommand,
    learn: async () => (await import('./commands/learn.ts')).addLearnCommand,
    sim: async () => (await import('./commands/sim.ts')).addSimCommand,
    bench: async () => (await import('./commands/bench.ts')).addBenchCommand,
  },
  'Judge records:': {
    model: async () => (await import('./commands/model.ts')).addModelCommand,
    schema: async () => (await import('./commands/schema.ts')).addSchemaCommand,
    policy: async () => (await import('./commands/operator/policy.ts')).addPolicyCommand,
    rehearse: async () => (await import('./commands/rehearse.ts')).addRehearseCommand,
    propose: async () => (await import('./commands/propose.ts')).addProposeCommand,
    decision: async () => (await import('./commands/decision.ts')).addDecisionCommand,
    decisions: async () => (await import('./commands/decisions.ts')).addDecisionsCommand,
    explain: async () => (await import('./commands/explain.ts')).addExplainCommand,
    review: async () => (await import('./commands/review.ts')).addReviewCommand,
    report: async () => (await import('./commands/report.ts')).addReportCommand,
    windows: async () => (await import('./commands/windows.ts')).addWindowsCommand,
    mask: async () => (await import('./commands/mask.ts')).addMaskCommand,
    hallucinations: async () => (await import('./commands/hallucinations.ts')).addHallucinationsCommand,
  },
  'Run a validator:': {
    init: async () => (await import('./commands/operator/init.ts')).addInitCommand,
    genesis: async () => (await import('./commands/operator/genesis.ts')).addGenesisCommand,
    start: async () => (await import('./commands/operator/start.ts')).addStartCommand,
    status: async () => (await import('./commands/operator/status.ts')).addStatusCommand,
    doctor: async () => (await import('./commands/operator/doctor.ts')).addDoctorCommand,
    clock: async () => (await import('./commands/operator/clock.ts')).addClockCommand,
    config: async () => (await import('./commands/operator/config.ts')).addConfigCommand,
    clients: async () => (await import('./commands/operator/clients.ts')).addClientsCommand,
    keys: async () => (await import('./commands/operator/keys.ts')).addKeysCommand,
    signer: async () => (await import('./commands/operator/signer.ts')).addSignerCommand,
    committee: async () => (await import('./commands/committee.ts')).addCommitteeCommand,
    audit: async () => (await import('./commands/operator/audit.ts')).addAuditCommand,
    backup: async () => (await import('./commands/operator/backup.ts')).addBackupCommand,
    store: async () => (await import('./commands/store.ts')).addStoreCommand,
    recover: async () => (await import('./commands/operator/recover.ts')).addRecoverCommand,
  },
  'Verify decisions:': {
    verify: async () => (await import('./commands/verify.ts')).addVerifyCommand,
    proof: async () => (await import('./commands/checkpoint.ts')).addProofCommand,
    checkpoint: async () => (await import('./commands/checkpoint.ts')).addCheckpointCommand,
  },
  'Other commands:': {
    completion: async () => (await import('./commands/completion.ts')).addCompletionCommand,
    version: async () => (await import('./commands/version.ts')).addVersionCommand,
    help: async () => addHelpCommand,
  },
};

class PqCommand extends Command {
  override createCommand(name?: string): Command {
    return new PqCommand(name);
  }

  override createHelp(): Help {
    return new ShortHelp();
  }
}

/** Arguments, `--model`, `--policy`, `--rules` and `--windows` name files that are only read, so they may be examples of the package. */
function findExamples(command: Command): void {
  const found = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(found);
    return typeof value === 'string' ? exampleOr(value) : value;
  };
  command.processedArgs = command.processedArgs.map(found);
  for (const name of ['model', 'policy', 'rules', 'windows']) {
    const given: unknown = command.getOptionValue(name);
    if (given !== undefined) command.setOptionValue(name, found(given));
  }
}

/** The `--home` of these commands is no home of `pq init`. */
const OTHER_HOMES = ['demo', 'node', 'signer'];
/** These options name another node or policy than that of `PQ_HOME`. */
const OTHER_PLACES = ['api', 'profile', 'endpoint', 'policy'];

function letVariableNameHome(command: Command): void {
  if (OTHER_HOMES.includes(command.name())) return;
  const { PQ_HOME } = process.env;
  if (PQ_HOME && command.options.some(({ long }) => long === '--home'))
    command.setOptionValueWithSource('home', PQ_HOME, 'env');
  for (const each of command.commands) letVariableNameHome(each);
}

/** The home's token must not go to a node that the command line names. New keys, a consent and a reload need the home all the same. */
function preferNamedPlace(command: Command): void {
  const isNeeded =
    command.options.some(({ long, mandatory }) => long === '--home' && mandatory) ||
    ['rotate', 'consent', 'reload'].includes(command.name());
  if (command.getOptionValueSource('home') !== 'env' || isNeeded) return;
  const isNamed = OTHER_PLACES.some((name) => command.getOptionValueSource(name) === 'cli');
  if (isNamed || (command.name() === 'test' && command.args.length > 0)) command.setOptionValue('home', undefined);
}

/** Loads only the commands that the first argument `name` needs, or all without it. The list in the help needs only their names. */
export async function buildProgram(name?: string): Promise<Command> {
  const program = new PqCommand('pq')
    .description('AI agents judge proposals, and agree on one answer. See docs/first-steps.md.')
    .version(packageVersion(), '-V, --version')
    .showSuggestionAfterError()
    .showHelpAfterError('(add --help for what can be given)')
    .hook('preAction', (_, command) => findExamples(command))
    .hook('preAction', (_, command) => preferNamedPlace(command))
    .exitOverride();
  const needsAll = name === undefined || ['completion', 'help', '--'].includes(name);
  for (const [heading, group] of Object.entries(GROUPS)) {
    program.commandsGroup(heading);
    for (const [each, load] of Object.entries(group)) {
      if (needsAll || each === name) (await load())(program);
      else program.command(each);
    }
  }
  letVariableNameHome(program);
  return program;
}
