import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { sendDoubtsTo, uncomparedNotes } from '../../../agent/model-doubt.ts';
import { equalBytes } from '../../../common/bytes.ts';
import { UsageError } from '../../../common/errors.ts';
import { shellWord } from '../../../common/format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { readGenesis as genesisOfHome, refuseVersion1 } from '../../../home/home.ts';
import { keysForStart, nextKeyOf } from '../../../home/next-keys.ts';
import { policyNoteOf } from '../../../home/policy-note.ts';
import { loadKernels } from '../../../kernels/load.ts';
import type { Log } from '../../../node/log.ts';
import { chainIdOf, type Genesis } from '../../../protocol/committee/genesis.ts';
import { formatEndpoint } from '../../../qzmq/endpoint.ts';
import { policyAdvice } from '../../../records/policy-check.ts';
import { Agent } from '../../../validator/agent.ts';
import { givenSettings } from '../../../validator/given-settings.ts';
import { notePolicy, requireLastParts } from '../../../validator/policy/sources.ts';
import { type Given, parseSettings, type Settings } from '../../../validator/settings.ts';
import type { Validator } from '../../../validator/start.ts';
import { optimizeLater } from '../../compiler.ts';
import { EXIT, type ExitCode, withExitCode } from '../../exit.ts';
import { collectGarbageLessOften } from '../../heap.ts';
import { readGenesis } from '../../network.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { listenAddress } from '../../operator/listen-address.ts';
import { operatorLog, outliveLog } from '../../operator/operator-log.ts';
import { unlock } from '../../operator/password.ts';
import { startReloadable } from '../../operator/reload.ts';
import { announce, announceModels, announceStart } from '../../operator/running.ts';
import { addSettings } from '../../operator/settings.ts';
import { keepStatusFile } from '../../operator/status-file.ts';
import { captureStderr } from '../../operator/stderr-capture.ts';
import { Terminal } from '../../ui/terminal.ts';

interface StartOptions extends Readonly<Record<string, unknown>> {
  readonly home: string;
  readonly genesis?: string;
}

export function addStartCommand(program: Command): void {
  addSettings(program.command('start'))
    .requiredOption('--home <folder>', 'home that pq init made')
    .option('--genesis <file>', 'genesis document; needed at the first start')
    .action(withExitCode(start));
}

async function start(options: StartOptions): Promise<ExitCode> {
  collectGarbageLessOften();
  optimizeLater();
  const { home } = options;
  refuseVersion1(home);
  const readGiven = (folder?: string): Given[] => givenSettings(home, options, process.env, { folder });
  const given = readGiven();
  const settings = parseSettings(given);
  if (!existsSync(homePaths(home).keystore)) {
    throw new UsageError('HOME_MISSING', `${home} has no keystore: make a home with pq init.`, { home });
  }
  requireLastParts(home, given);
  const genesis = await genesisFor(options);
  announceStart(home);
  outliveLog();
  const log = captureStderr(
    home,
    operatorLog(new Terminal(process.stdout, process.env), process.stdout.isTTY === true),
  );
  sendDoubtsTo((message) => log({ level: 'warn', code: 'MODEL_DOUBT', message }));
  // Without a listener, a reload during the start would end the process.
  process.on('SIGHUP', () => undefined);
  for (const event of folderNotes(given, settings)) log(event);
  const lastApi = policyNoteOf(home)?.api?.api;
  if (settings.api === undefined && lastApi !== undefined) {
    const message = `The last start had an API at ${lastApi}, and this one has none. If clients need it, give the same options again, or write them into config.yaml.`;
    log({ level: 'warn', code: 'API_GONE', message });
  }
  const keys = await unlock(settings.passwordFile, (password) => keysForStart(home, password));
  const { name, endpoint } = await entryOfHome(home);
  const listen = formatEndpoint(await listenAddress(settings.listen, endpoint));
  const agent = new Agent();
  if ((settings.models ?? []).length + Object.keys(settings.forests ?? {}).length === 0) {
    const message =
      'This validator has no model, so it casts no votes: give --policy or --models, or the setting models.';
    const others = [...Object.values(settings.rules ?? {}).flat(), ...(settings.plugins ?? [])];
    if (others.length === 0) log({ level: 'warn', code: 'NO_MODEL', message });
    // An agent with nothing at all would take the records of clients, and leave them to the other validators.
    agent.addModule('no-model', { verdict: 'abstain', weight: 0 }, []);
  }
  const defaults = { joining: true, advertise: endpoint };
  const sources = given.flatMap(({ name, source }) =>
    name === 'rules' && source !== homePaths(settings.policy ?? home).config ? source : [],
  );
  let { models } = settings;
  const onPolicy = (folder?: string): void => {
    const taken = readGiven(folder);
    notePolicy(home, taken, agent.policy.id);
    ({ models } = parseSettings(taken));
    announceModels(home, models);
  };
  const publish = ({ node, api }: Validator): void => {
    announce(home, node, {
      ...settings,
      models: models ?? [],
      ...(api && { api: { ...settings.api, port: api.port } }),
    });
    keepStatusFile(home, node, log);
    const programs = api === undefined ? '' : `, its page and API are at ${api.url}`;
    log({ level: 'info', code: 'STARTED', message: `${name} listens at ${listen}${programs}. Ctrl-C stops it.` });
  };
  const config = { home, genesis, ...keys, waitsForSigner: true, agent, log };
  const run = startReloadable(
    { ...config, settings: { ...defaults, ...settings, listen } },
    { readSettings: (folder) => parseSettings(readGiven(folder)), sources, onNewKeys: publish, onPolicy },
  );
  const validator = await run.started;
  const stop = (): void => void validator.stop();
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    publish(validator);
    for (const message of uncomparedNotes(agent.models())) log({ level: 'info', code: 'MODEL_UNCOMPARED', message });
    for (const message of policyAdvice(agent.readers.policy)) log({ level: 'warn', code: 'POLICY_DOUBTFUL', message });
    const { node } = validator;
    const nextKey = nextKeyOf(home);
    const hasNextKey = nextKey !== undefined && node.members().some(({ publicKey }) => publicKey.startsWith(nextKey));
    if (node.index === null && !hasNextKey) {
      const message =
        'This validator is no member, as far as it knows. The members answer it once they have let it in, and then it signs.';
      // A home with a consent is expected to wait for the members.
      log({ level: existsSync(homePaths(home).consent) ? 'info' : 'warn', code: 'NOT_A_MEMBER', message });
    }
    await run.teach();
    // After an error, the error must stay the last line of the log.
    if ((await validator.exited) !== 0) return EXIT.NEGATIVE;
    log({ level: 'info', code: 'STOPPED', message: `${name} has stopped.` });
    return EXIT.OK;
  } finally {
    await validator.stop({ drain: false });
    process.off('SIGINT', stop).off('SIGTERM', stop);
  }
}

function folderNotes(given: readonly Given[], settings: Settings): Parameters<Log>[0][] {
  const { policy } = settings;
  if (policy === undefined) return [];
  const named = given.find(({ name }) => name === 'policy')?.insteadOf;
  const chosen =
    named === undefined
      ? ''
      : ` A reload or a restore has chosen it in place of ${named}. To go back, run pq model reload with --policy ${shellWord(named)}.`;
  return [{ level: 'info', code: 'POLICY', message: `The policy is in the folder ${policy}.${chosen}` }];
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
