import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { sendDoubtsTo, uncomparedNotes } from '../../agent/model-doubt.ts';
import { equalBytes } from '../../bytes.ts';
import type { StoredKeys } from '../../crypto/identity.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { PqError } from '../../errors.ts';
import { readGenesis as genesisOfHome, readHomeKeys, refuseVersion1 } from '../../home/home.ts';
import { keysForStart, nextKeyOf } from '../../home/next-keys.ts';
import { loadKernels } from '../../kernels/load.ts';
import type { Log } from '../../node/log.ts';
import { chainIdOf, type Genesis } from '../../protocol/committee/genesis.ts';
import { formatEndpoint } from '../../qzmq/endpoint.ts';
import { policyAdvice } from '../../records/policy-check.ts';
import { Agent } from '../../validator/agent.ts';
import { parseSettings, type Settings } from '../../validator/settings.ts';
import type { Validator } from '../../validator/start.ts';
import { EXIT, type ExitCode, UsageError } from '../exit.ts';
import { collectGarbageLessOften } from '../heap.ts';
import { teach } from '../learning/member.ts';
import { readGenesis } from '../network.ts';
import { Terminal } from '../ui/terminal.ts';
import { entryOfHome } from './entry.ts';
import { listenAddress } from './listen-address.ts';
import { operatorLog, outliveLog } from './operator-log.ts';
import { passwordFrom, unlock } from './password.ts';
import { startReloadable } from './reload.ts';
import { announce } from './running.ts';
import { addSettings, givenSettings, unsavedRetentionWarnings } from './settings.ts';
import { keepStatusFile } from './status-file.ts';
import { captureStderr } from './stderr-capture.ts';

interface StartOptions extends Readonly<Record<string, unknown>> {
  readonly home: string;
  readonly genesis?: string;
}

/** The parts of a start that outlast a change of keys. */
interface Start {
  readonly options: StartOptions;
  readonly genesis: Genesis;
  readonly log: Log;
  readonly readSettings: () => Settings;
  readonly withPassword: (open: (password: string) => Promise<StoredKeys>) => Promise<StoredKeys>;
}

export function addStartCommand(program: Command): void {
  addSettings(program.command('start'))
    .description('run the validator of a home')
    .requiredOption('--home <folder>', 'home that pq init made')
    .option('--genesis <file>', 'genesis document; needed at the first start')
    .action(async (options: StartOptions) => {
      process.exitCode = await start(options);
    });
}

async function start(options: StartOptions): Promise<ExitCode> {
  collectGarbageLessOften();
  const { home } = options;
  refuseVersion1(home);
  const readSettings = (): Settings => parseSettings(givenSettings(home, options, process.env));
  const settings = readSettings();
  if (!existsSync(homePaths(home).keystore)) {
    throw new UsageError('HOME_MISSING', `${home} has no keystore: make a home with pq init.`, { home });
  }
  const genesis = await genesisFor(options);
  outliveLog();
  const log = captureStderr(
    home,
    operatorLog(new Terminal(process.stdout, process.env), process.stdout.isTTY === true),
  );
  sendDoubtsTo((message) => log({ level: 'warn', code: 'MODEL_DOUBT', message }));
  // A file is read again for new keys. Nobody may be there to type a password again.
  const given = settings.passwordFile === undefined ? await passwordFrom(undefined) : undefined;
  const withPassword: Start['withPassword'] = (open) =>
    given === undefined ? unlock(readSettings().passwordFile, open) : open(given);
  // Without a listener, a reload between two runs would end the process.
  process.on('SIGHUP', () => undefined);
  for (;;) {
    const end = await run({ options, genesis, log, readSettings, withPassword });
    if (end !== 'new keys') return end;
  }
}

/** Runs the validator until it stops, or until the members have agreed to its new keys. */
async function run({ options, genesis, log, readSettings, withPassword }: Start): Promise<ExitCode | 'new keys'> {
  const { home } = options;
  const settings = readSettings();
  const keys = await withPassword((password) => keysForStart(home, password));
  const { name, endpoint } = await entryOfHome(home);
  const listen = formatEndpoint(await listenAddress(settings.listen, endpoint));
  const agent = new Agent();
  if ((settings.models ?? []).length + Object.keys(settings.forests ?? {}).length === 0) {
    const message = 'This validator has no model, so it casts no votes: give --models, or the setting models.';
    if (Object.values(settings.rules ?? {}).flat().length === 0) log({ level: 'warn', code: 'NO_MODEL', message });
    // An agent with nothing at all would take the records of clients, and leave them to the other validators.
    agent.addModule('no-model', { verdict: 'abstain', weight: 0 }, []);
  }
  const defaults = { joining: true, advertise: endpoint };
  const rulesFile = givenSettings(home, options, process.env).find(({ name }) => name === 'rules')?.source;
  const running = Promise.withResolvers<Validator>();
  let isRestarting = false;
  let isStopping = false;
  const restart = async (): Promise<void> => {
    const { node, stop } = await running.promise;
    await withPassword((password) => readHomeKeys(homePaths(home).nextKeys, password));
    // A restart would take changes that the operator has not finished, or that a reload has refused.
    const unread = node.status().problems?.find(({ code }) => code === 'POLICY_CHANGED');
    if (unread !== undefined) throw new PqError(unread.code, unread.message);
    if (isStopping) return;
    isRestarting = true;
    log({ level: 'info', code: 'NEW_KEYS', message: `The members have agreed to the new keys, so ${name} restarts.` });
    // The old keys can get nothing decided, so waiting calls would only make the pause longer.
    await stop({ drain: false });
  };
  const config = { home, genesis, ...keys, waitsForSigner: true, agent, log, restart };
  const validator = await startReloadable({ ...config, settings: { ...defaults, ...settings, listen } }, readSettings, {
    rulesFile,
  });
  const { node, api } = validator;
  const stop = (): void => {
    isStopping = true;
    void validator.stop();
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    announce(home, node, { ...settings, ...(api && { api: { ...settings.api, port: api.port } }) });
    keepStatusFile(home, node, log);
    const programs = api === undefined ? '' : `, its page and API are at ${api.url}`;
    log({
      level: 'info',
      code: 'STARTED',
      message: `${name} listens at ${listen}${programs}. Ctrl-C stops it.`,
    });
    for (const message of uncomparedNotes(agent.models())) log({ level: 'info', code: 'MODEL_UNCOMPARED', message });
    for (const message of policyAdvice(agent.readers.policy)) log({ level: 'warn', code: 'POLICY_DOUBTFUL', message });
    for (const message of unsavedRetentionWarnings(givenSettings(home, options, process.env)))
      log({ level: 'warn', code: 'RETENTION_UNSAVED', message });
    const nextKey = nextKeyOf(home);
    const hasNextKey = nextKey !== undefined && node.members().some(({ publicKey }) => publicKey.startsWith(nextKey));
    if (node.index === null && !hasNextKey) {
      const message =
        'This validator is no member, as far as it knows. The members answer it once they have let it in, and then it signs.';
      // A home with a consent is expected to wait for the members.
      log({ level: existsSync(homePaths(home).consent) ? 'info' : 'warn', code: 'NOT_A_MEMBER', message });
    }
    if (settings.learn !== undefined) {
      const { lines, warnings } = await teach(node.service, settings.learn, settings);
      for (const message of lines) log({ level: 'info', code: 'LEARNING', message });
      for (const message of warnings) log({ level: 'warn', code: 'LEARNING', message });
    }
    running.resolve(validator);
    // After an error, the error must stay the last line of the log.
    if ((await validator.exited) !== 0) return EXIT.NEGATIVE;
    if (isRestarting && !isStopping) return 'new keys';
    log({ level: 'info', code: 'STOPPED', message: `${name} has stopped.` });
    return EXIT.OK;
  } finally {
    await validator.stop({ drain: false });
    process.off('SIGINT', stop).off('SIGTERM', stop);
  }
}

/** The genesis document of the home, or the given one at the first start. Throws `HOME_OTHER_CHAIN`, `GENESIS_MISSING`. */
async function genesisFor({ home, genesis: file }: StartOptions): Promise<Genesis> {
  const given = file === undefined ? undefined : await readGenesis(file);
  if (!existsSync(homePaths(home).genesis)) {
    if (given !== undefined) return given;
    throw new UsageError('GENESIS_MISSING', `${home} has no genesis document yet: give --genesis FILE.`, { home });
  }
  const own = await genesisOfHome(home);
  const kernels = loadKernels();
  if (given === undefined || equalBytes(chainIdOf(kernels, own), chainIdOf(kernels, given))) return own;
  const message = `${home} belongs to another chain than ${file}: leave out --genesis, or make a new home.`;
  throw new UsageError('HOME_OTHER_CHAIN', message, { home, file });
}
