import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import type { Command } from 'commander';
import { PROTOCOL_DATA } from '../../agent/proposals.ts';
import { Desk } from '../../api/desk.ts';
import { openApi } from '../../api/server.ts';
import { equalBytes, toHex } from '../../bytes.ts';
import { loadKernels } from '../../kernels/load.ts';
import { enterNetwork, readGenesis as genesisOfHome, homePaths, readSeed } from '../../node/home.ts';
import { NodeAgent } from '../../node/learning/learned-model.ts';
import type { Log } from '../../node/log.ts';
import { startNode } from '../../node/node.ts';
import { openIdentity } from '../../node/signer.ts';
import { chainIdOf, type Genesis } from '../../protocol/committee/genesis.ts';
import { formatEndpoint, requireEndpoint } from '../../qzmq/endpoint.ts';
import { EXIT, type ExitCode, UsageError } from '../exit.ts';
import { readTextSync } from '../files.ts';
import { collectGarbageLessOften } from '../heap.ts';
import { teach } from '../learning/member.ts';
import { readGenesis } from '../network.ts';
import { historyOf } from '../retention.ts';
import { Terminal } from '../ui/terminal.ts';
import { approvals } from './approvals.ts';
import { entryOfHome } from './entry.ts';
import { listenAddress } from './listen-address.ts';
import { noteMembers } from './members-file.ts';
import { operatorLog } from './operator-log.ts';
import { unlock } from './password.ts';
import { announce } from './running.ts';
import { addSettings, givenSettings, parseSettings, type SETTINGS, type Settings } from './settings.ts';

interface StartOptions extends Readonly<Record<string, unknown>> {
  readonly home: string;
  readonly genesis?: string;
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
  const settings = parseSettings(givenSettings(home, options, process.env));
  if (!existsSync(homePaths(home).keystore)) {
    throw new UsageError('HOME_MISSING', `${home} has no keystore: make a home with pq init.`, { home });
  }
  const genesis = await genesisFor(options);
  const log = operatorLog(new Terminal(process.stdout, process.env), process.stdout.isTTY === true);
  const api = settings.api === undefined ? undefined : await openApi({ ...apiOptions(settings), log });
  try {
    const seed = await unlock(settings.passwordFile, (password) => readSeed(home, password));
    const identity = openIdentity(seed, settings.signer ?? 'openssl', log);
    const place = genesis.validators.find(({ publicKey }) => publicKey === toHex(identity.signing.publicKey));
    const joining = place === undefined;
    await enterNetwork(home, genesis);
    const agent = await loadAgent(home, settings, log);
    const { name, endpoint } = await entryOfHome(home);
    const listen = await listenAddress(settings.listen, endpoint);
    const advertise = settings.advertise ?? endpoint;
    const node = await startNode({
      home,
      genesis,
      identity,
      joining,
      listen,
      ...(settings.clientListen !== undefined && { clientListen: requireEndpoint(settings.clientListen) }),
      advertise,
      peers: settings.peers ?? [],
      history: historyOf(settings),
      agent,
      log,
    });
    const desk = new Desk(node, { kernels: loadKernels(), saltKey: identity.saltKey, genesis });
    api?.attach(desk);
    const stop = (): void => void node.drain(() => desk.stats().waitingCalls > 0).then(() => node.stop());
    process.once('SIGINT', stop).once('SIGTERM', stop);
    noteMembers(home, node, log);
    announce(home, node, { ...settings, ...(api && { api: { ...settings.api, port: api.port } }) });
    const programs = api === undefined ? '' : `, its page and API are at ${api.url}`;
    log({
      level: 'info',
      code: 'STARTED',
      message: `${name} listens at ${formatEndpoint(listen)}${programs}. Ctrl-C stops it.`,
    });
    if (node.index === null) {
      const message =
        'This validator is no member, as far as it knows. The members answer it once they have let it in, and then it signs.';
      log({ level: 'warn', code: 'NOT_A_MEMBER', message });
    }
    if (settings.learn !== undefined) {
      const { lines, warnings } = await teach(node, settings.learn, settings).catch(async (error: unknown) => {
        await node.stop();
        throw error;
      });
      for (const message of lines) log({ level: 'info', code: 'LEARNING', message });
      for (const message of warnings) log({ level: 'warn', code: 'LEARNING', message });
    }
    // After an error, the error must stay the last line of the log.
    if ((await node.exited) !== 0) return EXIT.NEGATIVE;
    log({ level: 'info', code: 'STOPPED', message: `${name} has stopped.` });
    return EXIT.OK;
  } finally {
    await api?.close();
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

function apiOptions({ api, apiTokenFile, apiOrigins = [] }: Settings) {
  const token = apiTokenFile === undefined ? undefined : readTextSync(apiTokenFile).trim();
  return { ...(api as ReturnType<typeof SETTINGS.api.parse>), token, origins: apiOrigins };
}

async function loadAgent(home: string, settings: Settings, log: Log): Promise<NodeAgent> {
  const { models: files = [], timeoutPhase } = settings;
  const agent = new NodeAgent();
  if (timeoutPhase !== undefined) agent.configure({ timeoutPhase });
  agent.addModule('operator', approvals(home), [PROTOCOL_DATA.UPGRADE]);
  try {
    for (const file of files) {
      const { kind, sha256 } = await agent.loadModel(file);
      log({
        level: 'info',
        code: 'MODEL',
        message: `${basename(file)} judges records of kind ${kind}.`,
        data: { sha256 },
      });
    }
  } catch (error) {
    await agent.close();
    throw error;
  }
  if (files.length === 0) {
    const message = 'This validator has no model, so it casts no votes: give --models, or the setting models.';
    log({ level: 'warn', code: 'NO_MODEL', message });
  }
  return agent;
}
