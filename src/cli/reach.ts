/** How commands connect to a node: the options for its address and its network, and a session with it. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { Client, type ClientOptions } from '../client/client.ts';
import { DecisionProver } from '../client/http/decision-prover.ts';
import { linkTo, type Trusted } from '../client/qzmq-link.ts';
import { fromHex } from '../common/bytes.ts';
import { isPqError, UsageError } from '../common/errors.ts';
import { shellWord } from '../common/format.ts';
import { homePaths } from '../disk/home-layout.ts';
import { loadKernels } from '../kernels/load.ts';
import { chainFile } from '../node/known-network.ts';
import { chainIdOf, type Genesis } from '../protocol/committee/genesis.ts';
import { withRecordBytes } from '../protocol/committee/record-limit.ts';
import { findNetwork } from '../qzmq/find-network.ts';
import { allDevnets, MAX_DEVNET_VALIDATORS, withOpenMs } from '../validator/devnet.ts';
import { readToken } from './files.ts';
import { type Network, networkWith, readGenesis } from './network.ts';
import { entryOfHome } from './operator/entry.ts';
import { mayRun, ownTokenFile, runningAddress, runsAt } from './operator/running.ts';
import { endpoint, integer } from './options.ts';

export interface NodeChoice {
  readonly endpoint: string;
  readonly genesis?: string | undefined;
  /** Chain of epochs, from `pq committee chain`. */
  readonly epochs?: string;
  /** Size of the development network; the node is asked if it is absent. */
  readonly validators?: number | undefined;
  /** Home of a validator. Its keys are trusted, also before it is a member. */
  readonly home?: string;
  /** File with a client's token. Default: the token of `home`. */
  readonly apiTokenFile?: string;
}

interface ChoiceOptions {
  /** False if the command uses `--home` otherwise. */
  readonly withHome?: boolean;
  /** True if the command needs only the committee. With `--epochs` it then works without a node, and gets no `endpoint`. */
  readonly worksOffline?: boolean;
  /** True if the command has the option `--api`. With it, the command gets no `endpoint`. */
  readonly withApi?: boolean;
}

/** Adds the options of {@link NodeChoice} to a command. */
export function addNodeChoice(
  command: Command,
  { withHome = true, worksOffline = false, withApi = false }: ChoiceOptions = {},
): Command {
  if (withHome) {
    const what = 'home of a validator that runs on this machine, in place of --endpoint and --genesis';
    command.option('--home <folder>', what);
  }
  return command
    .option(
      '--endpoint <host:port>',
      'a running node, e.g. localhost:5001; default: one of pq testnet in this folder',
      endpoint,
    )
    .hook('preAction', async () => {
      const { endpoint, genesis, ...more } = command.opts<Partial<NodeChoice>>();
      const home = withHome ? more.home : undefined;
      if (home !== undefined && genesis === undefined && existsSync(homePaths(home).genesis))
        command.setOptionValue('genesis', homePaths(home).genesis);
      if (withApi && (command.getOptionValue('api') ?? command.getOptionValue('profile')) !== undefined) return;
      const hasFiles = more.epochs !== undefined && command.getOptionValue('genesis') !== undefined;
      if (worksOffline && hasFiles && endpoint === undefined && (home === undefined || !mayRun(home))) return;
      // Another validator may have keys that only the home's chain of epochs proves.
      if (home !== undefined && endpoint !== undefined && more.epochs === undefined)
        command.setOptionValue('epochs', chainFile(home));
      const address =
        endpoint ??
        (home === undefined
          ? await testnetEndpoint()
          : runningAddress(home, ', or name another validator with --endpoint'));
      command.setOptionValue('endpoint', address);
      if (command.getOptionValue('genesis') !== undefined || !existsSync(join('.pq', 'testnet'))) return;
      // A test network with a voting window of its own is none of the development networks that a node can be asked about.
      const file = (await import('../devnet/testnet-layout.ts')).genesisFileAt(address);
      if (file !== undefined) command.setOptionValue('genesis', file);
    })
    .option('--api-token-file <file>', 'file with the token of a client, if the node asks for one')
    .option('--genesis <file>', 'genesis document of its network; default: that of a development network')
    .option('--epochs <file>', 'chain of epochs, for a node that joined after genesis: pq committee chain writes it')
    .option(
      '--validators <n>',
      'size of the development network in genesis; default: the node is asked',
      integer('validators', 1, MAX_DEVNET_VALIDATORS),
    );
}

/** The options with which another command reaches the same node. */
export function sameNode({ home, endpoint, genesis, epochs, apiTokenFile }: NodeChoice): string {
  if (home !== undefined && runsAt(home, endpoint)) return `--home ${shellWord(home)}`;
  const files = Object.entries({ genesis, epochs, 'api-token-file': apiTokenFile });
  const options = files.flatMap(([name, file]) => (file === undefined ? [] : `--${name} ${shellWord(file)}`));
  return [`--endpoint ${endpoint}`, ...options].join(' ');
}

/** Throws `USAGE_ENDPOINT` if no test network runs in this folder. */
async function testnetEndpoint(): Promise<string> {
  // Most calls name an endpoint, and need nothing of the test network.
  const found = (await import('../devnet/testnet-layout.ts')).runningEndpoint();
  if (found !== null) return found;
  const message =
    'No test network runs in this folder: name a node with --endpoint HOST:PORT, or run pq testnet start.';
  throw new UsageError('USAGE_ENDPOINT', message);
}

export interface Reached {
  readonly client: Client;
  readonly network: Network;
}

/** Opens a session. Throws the errors of the files, `QZMQ_…` codes, and `NODE_NOT_KNOWN`. */
export async function reach(choice: NodeChoice, options: Omit<ClientOptions, 'connect'> = {}): Promise<Reached> {
  const network = await networkAt(choice);
  const own = choice.home === undefined ? [] : [await keysOf(choice.home)];
  const tokenFile = choice.apiTokenFile ?? (choice.home && ownTokenFile(choice.home));
  const token = tokenFile ? await readToken(tokenFile) : undefined;
  const connect = linkTo(choice.endpoint, network.committee, [...network.later, ...own], token);
  const checks = new DecisionProver(loadKernels(), network.genesis);
  const client = await Client.connect({ ...options, connect }, checks).catch((error: unknown) => {
    throw isPqError(error, 'QZMQ_NO_ANSWER') ? notKnown(choice) : error;
  });
  return { client, network };
}

/** Runs `work` in a session with the node, and closes the session afterwards. Throws like {@link reach}. */
export async function withClient<Result>(
  choice: NodeChoice,
  work: (client: Client, network: Network) => Promise<Result>,
): Promise<Result> {
  const { client, network } = await reach(choice);
  return work(client, network).finally(() => client.close());
}

async function keysOf(home: string): Promise<Trusted> {
  const { publicKey, ed25519Key, gateKey } = await entryOfHome(home);
  const keys = { publicKey: fromHex(publicKey), ed25519Key: fromHex(ed25519Key), gateKey: fromHex(gateKey) };
  return { validators: [keys] };
}

/** The development network that a node belongs to. `known`: the options that it was made with, if they are given. Throws the codes of {@link findNetwork}. */
export async function devnetAt(
  endpoint: string,
  known: { readonly validators?: number | undefined; readonly openMs?: number; readonly maxRecordBytes?: number },
  connectTimeoutMs?: number,
): Promise<Genesis> {
  const candidates = allDevnets()
    .filter(({ validators }) => known.validators === undefined || validators.length === known.validators)
    .map((genesis) => withRecordBytes(withOpenMs(genesis, known.openMs), known.maxRecordBytes));
  const kernels = loadKernels();
  const chainIds = candidates.map((genesis) => chainIdOf(kernels, genesis));
  return candidates[await findNetwork(endpoint, chainIds, connectTimeoutMs)]!;
}

async function networkAt({ endpoint, genesis, epochs, validators }: NodeChoice): Promise<Network> {
  try {
    if (genesis === undefined) return await networkWith(await devnetAt(endpoint, { validators }), epochs);
    const network = await networkWith(await readGenesis(genesis), epochs);
    await findNetwork(endpoint, [network.committee.chainId]);
    return network;
  } catch (error) {
    if (!isPqError(error, 'QZMQ_OTHER_NETWORK')) throw error;
    const [what, remedy] =
      genesis !== undefined
        ? [`the network of ${genesis}`, 'give the genesis document that its operator uses']
        : validators !== undefined
          ? [`the development network of ${validators}`, 'leave out --validators, and the node is asked']
          : ['a development network', 'give the genesis document of its network with --genesis'];
    const message = `The node at ${endpoint} does not belong to ${what}: ${remedy}.`;
    throw new UsageError(error.code, message, error.data, error);
  }
}

/** The error for a node that belongs to the network, but whose key is neither in genesis nor in the chain of epochs. */
function notKnown({ endpoint, epochs }: NodeChoice): UsageError {
  const which = epochs === undefined ? 'the genesis document' : `the genesis document and ${epochs}`;
  const message =
    `The node at ${endpoint} is none of the validators in ${which}. If it joined later or has new keys, ` +
    'let a member write a new chain of epochs (pq committee chain --home HOME --out epochs.bin), and give --epochs epochs.bin. ' +
    'If either machine is very busy, the handshake may only have been too slow: try again.';
  return new UsageError('NODE_NOT_KNOWN', message, { endpoint });
}
