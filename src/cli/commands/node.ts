/** `pq node`: one validator of the well-known development network, without any set-up. INSECURE by design. */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import type { Command } from 'commander';
import type { ModuleVerdict } from '../../agent/modules.ts';
import { ANY_KIND, PROTOCOL_DATA } from '../../agent/proposals.ts';
import { Desk } from '../../api/desk.ts';
import type { Api } from '../../api/server.ts';
import { equalBytes } from '../../bytes.ts';
import type { Topic } from '../../client/messages.ts';
import { loadKernels } from '../../kernels/load.ts';
import {
  DEFAULT_DEVNET_VALIDATORS,
  devnetGenesis,
  devnetHome,
  devnetSeed,
  MAX_DEVNET_VALIDATORS,
  requireLoopback,
  withOpenMs,
} from '../../node/devnet.ts';
import { checkTimeoutPhase, openMsFor } from '../../node/drive/time-limit.ts';
import { homePaths, initHome, readGenesis } from '../../node/home.ts';
import { NodeAgent } from '../../node/learning/learned-model.ts';
import type { Log } from '../../node/log.ts';
import { type Node, startNode } from '../../node/node.ts';
import { openIdentity, type SignerName } from '../../node/signer.ts';
import { type Committee, committeeOf } from '../../protocol/committee/committee.ts';
import { chainIdOf, DEFAULT_PARAMETERS, type Genesis } from '../../protocol/committee/genesis.ts';
import { formatEndpoint, isSameEndpoint } from '../../qzmq/endpoint.ts';
import { type ApiCommandOptions, addApi, withApi } from '../api-options.ts';
import { shippedModel } from '../devnet/launch.ts';
import { EXIT, type ExitCode, UsageError } from '../exit.ts';
import { addMember, learningOf, type MemberOptions, reportStates, teach } from '../learning/member.ts';
import { readGenesis as readGenesisFile } from '../network.ts';
import { addSigner, collect, endpoint, integer, offsetMs } from '../options.ts';
import { devnetSizeAt } from '../reach.ts';
import { addRetention, historyOf, type RetentionOptions } from '../retention.ts';
import { OPEN_MS_OPTION, TIMEOUT_PHASE_OPTION } from '../time-options.ts';
import { PHASE_TOPICS, PhasePrinter } from '../ui/phases.ts';
import { harmless, Terminal } from '../ui/terminal.ts';

interface NodeCommandOptions extends RetentionOptions, ApiCommandOptions, MemberOptions {
  readonly node: number;
  readonly port: number;
  readonly host: string;
  readonly peer: readonly string[];
  /** Number of validators in the network. Default: see {@link sizeOf}. */
  readonly validators?: number;
  readonly model: readonly string[];
  readonly timeoutPhase?: number;
  readonly openMs?: number;
  readonly genesis?: string;
  readonly allowOperator: readonly string[];
  readonly home?: string;
  readonly advertise?: string;
  readonly clockOffsetMs?: number;
  readonly joining?: boolean;
  readonly signer: SignerName;
  readonly quiet?: boolean;
}

/** The options, with the size of the network filled in. */
interface Settings extends NodeCommandOptions {
  readonly validators: number;
}

const HOST = '127.0.0.1';
/** Used instead of a model's file. */
const NO_MODEL = 'none';
/** Time that a peer has to accept a connection when it is asked for the size of the network. Milliseconds. */
const PEER_TIMEOUT_MS = 1_000;
/** The node logs these topics itself, so they are not printed as events. */
const LOGGED_TOPICS: readonly Topic[] = ['alarm', 'evidence', 'quorum'];

export function addNodeCommand(program: Command): void {
  addMember(addApi(addSigner(addRetention(program.command('node')), 'openssl')))
    .description('run a validator of the development network: loopback only, keys known to everybody')
    .requiredOption('--node <n>', 'which validator, from 1', integer('node', 1, MAX_DEVNET_VALIDATORS))
    .requiredOption('--port <port>', 'port to listen at', integer('port', 1, 65_535))
    .option(
      '--peer <host:port>',
      'a node that runs, may be given several times; one is enough to find the rest',
      collect(endpoint),
      [],
    )
    .option(
      '--validators <n>',
      `validators of the network in genesis; default: a peer is asked, else ${DEFAULT_DEVNET_VALIDATORS}`,
      integer('validators', 1, MAX_DEVNET_VALIDATORS),
    )
    .option(
      '--model <file>',
      'ONNX (or .json) model to judge with, one per kind of records; none: no model; default: a shipped one',
      collect(String),
      [],
    )
    .option(
      '--allow-operator <name>',
      'let models use this operator, such as Loop; may be given several times',
      collect(String),
      [],
    )
    .option(...TIMEOUT_PHASE_OPTION)
    .option(...OPEN_MS_OPTION)
    .option('--genesis <file>', 'genesis document of a development network with other modules; the same for every node')
    .option('--home <folder>', 'where its state is kept; default: .pq/devnet-…')
    .option('--host <address>', 'loopback address to listen at', HOST)
    .option('--advertise <host:port>', 'address that peers should dial, if the node listens at another one', endpoint)
    .option('--clock-offset-ms <n>', 'run with a clock that is wrong by this time', offsetMs('clock-offset-ms'))
    .option('--joining', 'the node is not in the network yet: it follows, and signs after an upgrade has added it')
    .option('--quiet', 'print no phases')
    .action(async (options: NodeCommandOptions) => {
      // The API comes first, so that a port in use is noticed before other work.
      process.exitCode = await withApi(options, (api) => runNode(options, api));
    });
}

async function runNode(given: NodeCommandOptions, api: Api | undefined): Promise<ExitCode> {
  const options = { ...given, validators: await sizeOf(given) };
  const joining = options.joining === true;
  if (options.node > options.validators && !joining) {
    const what =
      `There is no node ${options.node} in a network of ${options.validators}: give --joining if it is to join this network, ` +
      'or begin a larger one with --validators, the same for every node.';
    throw new UsageError('NODE_INDEX', what, { node: options.node, validators: options.validators });
  }
  requireLoopback(options.host);
  if (options.advertise !== undefined) requireLoopback(hostOf(options.advertise));
  const history = historyOf(options);
  const learning = learningOf(options);
  const terminal = new Terminal(process.stdout, process.env);
  const usual = devnetOf(options);
  const home = options.home ?? devnetHome(options.validators, options.node - 1, usual.parameters.openMs);
  const genesis = options.genesis === undefined ? await genesisOf(home, usual) : await readGenesisFile(options.genesis);
  checkWindow(options, genesis, home);
  const committee = committeeOf(loadKernels(), genesis);
  printBanner(terminal, options, committee);
  const seed = devnetSeed(options.node - 1);
  if (!existsSync(homePaths(home).genesis)) await initHome(home, { genesis, seed, joining });
  else if (options.home === undefined) await requireThisRelease(home, committee.chainId, usual);
  const identity = openIdentity(seed, options.signer);
  const agent = await loadAgent(terminal, options);
  try {
    const node = await startNode({
      home,
      genesis,
      identity,
      joining,
      listen: { host: options.host, port: options.port },
      peers: options.peer,
      ...(options.advertise === undefined ? {} : { advertise: options.advertise }),
      ...(options.clockOffsetMs === undefined ? {} : { clockOffsetMs: options.clockOffsetMs }),
      history,
      learning,
      agent,
      log: logTo(new Terminal(process.stderr, process.env)),
    });
    if (api !== undefined) {
      api.attach(new Desk(node, { kernels: loadKernels(), saltKey: identity.saltKey, genesis }));
      terminal.line(`its page and API are at ${api.url}`);
    }
    if (genesis.parameters.openMs !== DEFAULT_PARAMETERS.openMs) {
      const file = homePaths(home).genesis;
      terminal.line(`its voting window is ${genesis.parameters.openMs} ms, so clients need --genesis ${file}`);
    }
    if (options.learn !== undefined) {
      reportStates(node);
      const { lines, warnings } = await teach(node, options.learn, options).catch(async (error: unknown) => {
        await node.stop();
        throw error;
      });
      for (const line of [...lines, ...warnings]) terminal.line(line);
    }
    return await serve(terminal, node, options.node, options.quiet === true);
  } finally {
    // A node that did not start has not closed its agent. The agent's child processes would keep this process alive.
    await agent.close();
    identity.signing.close?.();
  }
}

/** The development network that the options describe. The voting window of a network of one node fits that node's models. */
function devnetOf({ validators, openMs, timeoutPhase, joining, genesis }: Settings): Genesis {
  const isAlone = validators === 1 && joining !== true && genesis === undefined;
  const fitting = isAlone && timeoutPhase !== undefined ? openMsFor(timeoutPhase) : undefined;
  return withOpenMs(devnetGenesis(validators), openMs ?? fitting);
}

/** Throws `NODE_OTHER_CHAIN` if the network has another voting window than `--open-ms`, and `CONFIG_TIMEOUT_PHASE` before a home is made. */
function checkWindow(options: Settings, { parameters }: Genesis, home: string): void {
  const { openMs = parameters.openMs, timeoutPhase } = options;
  if (openMs !== parameters.openMs) {
    const message = `${options.genesis ?? home} has a voting window of ${parameters.openMs} ms: leave out --open-ms, or begin a new network.`;
    throw new UsageError('NODE_OTHER_CHAIN', message, { home, openMs });
  }
  const isFirstEpoch = options.joining !== true && !existsSync(homePaths(home).genesis);
  if (isFirstEpoch && timeoutPhase !== undefined) checkTimeoutPhase(timeoutPhase, openMs);
}

/**
 * Throws `NODE_OTHER_CHAIN` if the home in the usual place is left over from another release. It is not used for a home that the
 * user named, which may have any genesis document.
 */
async function requireThisRelease(home: string, chainId: Uint8Array, usual: Genesis): Promise<void> {
  const kernels = loadKernels();
  if (equalBytes(chainIdOf(kernels, usual), chainId)) return;
  const message = `${home} is of another development network, maybe that of another release: delete this folder, or choose another --home.`;
  throw new UsageError('NODE_OTHER_CHAIN', message, { home });
}

/**
 * The size of the development network, if `--validators` is not given: from the home, else from the first peer that answers, else
 * the default.
 */
async function sizeOf({ validators, home, peer, port, host }: NodeCommandOptions): Promise<number> {
  if (validators !== undefined) return validators;
  if (home !== undefined && existsSync(homePaths(home).genesis)) return (await readGenesis(home)).validators.length;
  const others = peer.filter((address) => !isSameEndpoint(address, formatEndpoint({ host, port })));
  const asked = others.map((address) => devnetSizeAt(address, PEER_TIMEOUT_MS));
  return Promise.any(asked).catch(() => DEFAULT_DEVNET_VALIDATORS);
}

/**
 * The genesis document of the home, whose agreed parameters may differ from those of other development networks. Throws
 * `NODE_OTHER_CHAIN` for another size.
 */
async function genesisOf(home: string, usual: Genesis): Promise<Genesis> {
  if (!existsSync(homePaths(home).genesis)) return usual;
  const validators = usual.validators.length;
  const genesis = await readGenesis(home);
  if (genesis.validators.length === validators) return genesis;
  const message = `${home} belongs to a network of ${genesis.validators.length}: leave out --validators, or choose another --home.`;
  throw new UsageError('NODE_OTHER_CHAIN', message, { home, validators });
}

/** Prints warnings and errors, and the message that there is a quorum. */
function logTo(terminal: Terminal): Log {
  return ({ level, code, message }) => {
    if (level === 'info' && code !== 'QUORUM') return;
    const style = { info: 'green', warn: 'yellow', error: 'red' } as const;
    terminal.line(terminal.paint(style[level], harmless(`${level} ${code}: ${message}`)));
  };
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':'));
}

/** Prints phases until a signal, a fatal error, or the end of the parent process. */
async function serve(terminal: Terminal, node: Node, number: number, quiet: boolean): Promise<ExitCode> {
  terminal.line(`node ${number} listens at ${node.address}; Ctrl-C stops it`);
  const { problem, members } = node.status();
  if (problem === 'NODE_NO_QUORUM')
    terminal.line(`waiting for others of the ${members.length}: nothing is decided before there is a quorum`);
  const names = members.map(({ name }) => name);
  const printer = new PhasePrinter(terminal, node.index ?? -1, names, { kind: 'all' });
  const topics = quiet ? [] : PHASE_TOPICS.filter((topic) => !LOGGED_TOPICS.includes(topic));
  node.subscribe(topics, (event) => printer.handle(event));
  const stop = (): void => void node.stop();
  process.once('SIGINT', stop).once('SIGTERM', stop).once('disconnect', stop);
  const code = await node.exited;
  process.removeListener('SIGINT', stop).removeListener('SIGTERM', stop).removeListener('disconnect', stop);
  // The channel to the parent process would keep this one alive.
  process.disconnect?.();
  // After an error, the error must stay the last line of the log.
  if (code === 0) terminal.line(`node ${number} has stopped`);
  return code === 0 ? EXIT.OK : EXIT.NEGATIVE;
}

/** Approves everything that passes the checks, because the development network is for trying things out. */
const approveAll: ModuleVerdict = { verdict: 'approve', weight: 1 };

async function loadAgent(terminal: Terminal, options: NodeCommandOptions): Promise<NodeAgent> {
  const agent = new NodeAgent();
  if (options.timeoutPhase !== undefined) agent.configure({ timeoutPhase: options.timeoutPhase });
  agent.addModule('devnet-protocol', approveAll, Object.values(PROTOCOL_DATA));
  const named = options.model.filter((name) => name !== NO_MODEL);
  const files = options.model.length > 0 ? named : [shippedModel(options.node)];
  try {
    for (const file of files) {
      const { kind, sha256 } = await agent.loadModel(file, { allowOperators: options.allowOperator });
      const judged = kind === ANY_KIND ? 'payments and records of every kind' : `kind ${kind}`;
      terminal.line(`model ${basename(file)} judges ${judged}  (sha256 ${sha256.slice(0, 16)}…)`);
    }
    return agent;
  } catch (error) {
    await agent.close();
    throw error;
  }
}

function printBanner(terminal: Terminal, options: Settings, committee: Committee): void {
  const { size, faulty, quorum } = committee;
  terminal.line(
    terminal.paint(
      'red',
      'INSECURE development network: its keys are known to everybody, it listens on the loopback only',
    ),
  );
  const tolerance =
    faulty > 0
      ? `tolerates f = ${faulty} faulty; a quorum of ${quorum} decides`
      : `tolerates f = 0 faulty: all ${size} must be up and vote for anything to be decided`;
  if (options.node > size) {
    terminal.line(
      `node ${options.node} is not one of the ${size} yet: they answer it after an upgrade that lets it join ` +
        '(pq committee consent, then pq committee propose --join)',
    );
  } else terminal.line(`node ${options.node} of ${size}, which ${tolerance}`);
}
