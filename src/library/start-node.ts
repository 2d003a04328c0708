import { existsSync, rmSync } from 'node:fs';
import { Desk } from '../api/desk.ts';
import { type Api, openApi } from '../api/server.ts';
import { toHex } from '../bytes.ts';
import type { Identity } from '../crypto/identity.ts';
import { PqError } from '../errors.ts';
import { loadKernels } from '../kernels/load.ts';
import { devnetGenesis, devnetIdentity, devnetSeed, requireLoopback, withOpenMs } from '../node/devnet.ts';
import { openMsFor } from '../node/drive/time-limit.ts';
import { homePaths, initHome, readGenesis, readSeed } from '../node/home.ts';
import { type Log, stderrLog } from '../node/log.ts';
import { startNode as startValidator } from '../node/node.ts';
import { openIdentity, type SignerName } from '../node/signer.ts';
import { type Genesis, parseGenesis } from '../protocol/committee/genesis.ts';
import { requireEndpoint } from '../qzmq/endpoint.ts';
import type { Agent } from './agent.ts';
import type { OwnNode } from './decisions.ts';
import { LocalNode } from './local-node.ts';
import { temporaryHome } from './temporary-home.ts';

const LOOPBACK = { host: '127.0.0.1', port: 0 } as const;

/** Where the API of a node listens, and who may call. */
export interface OwnApiOptions {
  /** 0 takes a free port. */
  readonly port: number;
  /** Default: 127.0.0.1. */
  readonly host?: string;
  /** At least 16 characters without spaces. Required beyond the loopback. */
  readonly token?: string;
  /** Pages of these origins may call, such as `https://desk.example`. */
  readonly origins?: readonly string[];
}

/** Options of {@link startNode}. */
export interface StartNodeOptions {
  /** Judges the proposals. The node closes it when it stops, or does not start. */
  readonly agent: Agent;
  /**
   * Folder of the node's keys and state. A member of a network needs one that `initHome` made. A network of one node makes the folder
   * itself. Default: a temporary folder, deleted when the node stops.
   */
  readonly home?: string;
  /**
   * The parsed genesis document of the network to join. Default: that of `home`, or else a network of this one node, to try things out. Its
   * voting window then fits the agent's `timeoutPhase`.
   */
  readonly genesis?: unknown;
  /** Opens the keystore in `home`. */
  readonly password?: string;
  /** The validator's master seed, 32 bytes, in place of a keystore. */
  readonly seed?: Uint8Array;
  /** The implementation that makes signatures. `openssl` is for real validators; `wasm` is faster, for keys that are no secret. */
  readonly signer?: SignerName;
  /** HOST:PORT of other validators; one is enough to find the rest. */
  readonly peers?: readonly string[];
  /** HOST:PORT at which other validators reach this one. Default: a free port of 127.0.0.1. */
  readonly listen?: string;
  /**
   * The port of the API for other programs, 0 for a free one; or all options of the API. Default: no API. docs/api.md describes it.
   */
  readonly api?: number | OwnApiOptions;
  /** Default: warnings and errors on stderr. */
  readonly log?: Log;
}

/**
 * Starts a validator in this process: alone, to try things out, or as a member of a real network. Options are checked before anything
 * starts, and a failure leaves nothing running.
 *
 * Throws `NODE_VERSION`, `AGENT_MISSING`, `AGENT_IN_USE`, `QZMQ_BAD_ADDRESS`, `DEVNET_LOOPBACK`, `GENESIS_…`, `HOME_MISSING`, `KEYSTORE_…`, `NODE_NO_KEY`,
 * `NODE_NOT_A_VALIDATOR`, `NODE_OTHER_CHAIN`, `CONFIG_TIMEOUT_PHASE`, `API_…`, and the codes of the store and the transport.
 *
 * @example
 * const node = await startNode({ agent });
 * const { accepted, decision } = await node.propose({ kind: 'order', data: { amount: 50 } });
 * await node.stop();
 */
export async function startNode(options: StartNodeOptions): Promise<OwnNode> {
  // An older version fails later, with an error that does not name the cause.
  if (!('withResolvers' in Promise)) {
    const message = `photon-quasar needs Node.js 22.12 or newer, and this is ${process.versions.node}: install a newer one.`;
    throw new PqError('NODE_VERSION', message);
  }
  // Programs in JavaScript can leave it out.
  if (options?.agent === undefined) {
    throw new PqError('AGENT_MISSING', 'A node needs an agent: startNode({ agent: new Agent() }).');
  }
  const { agent, log = stderrLog } = options;
  agent.claim();
  const temporary = options.home === undefined && options.genesis === undefined ? temporaryHome() : null;
  const cleanUp = (): void => {
    if (temporary !== null) rmSync(temporary, { recursive: true, force: true });
  };
  let api: Api | undefined;
  let signing: Identity['signing'] | undefined;
  try {
    const listen = options.listen === undefined ? LOOPBACK : requireEndpoint(options.listen);
    const { peers = [] } = options;
    for (const peer of peers) requireEndpoint(peer);
    const home = temporary ?? options.home ?? missingHome('A member of a network needs');
    const { genesis, identity } = await memberOf(home, options, listen.host);
    ({ signing } = identity);
    if (options.api !== undefined) {
      api = await openApi({ log, ...(typeof options.api === 'object' ? options.api : { port: options.api }) });
    }
    const validator = await startValidator({ home, genesis, identity, listen, peers, agent, log });
    void validator.exited.then(() => {
      identity.signing.close?.();
      cleanUp();
    });
    const desk = new Desk(validator, { kernels: loadKernels(), saltKey: identity.saltKey, genesis });
    api?.attach(desk);
    const node = new LocalNode(validator, desk, genesis, api?.url ?? null);
    const unused = agent.attach(node);
    if (unused > 0) {
      const message = `${unused} of the agent's training data are left out: no shared model of this network reads them.`;
      log({ level: 'warn', code: 'TRAINING_UNUSED', message });
    }
    return node;
  } catch (error) {
    await api?.close();
    await agent.close();
    signing?.close?.();
    cleanUp();
    throw error;
  }
}

interface Member {
  readonly genesis: Genesis;
  readonly identity: Identity;
}

async function memberOf(home: string, options: StartNodeOptions, host: string): Promise<Member> {
  const { log = stderrLog } = options;
  if (!existsSync(homePaths(home).genesis)) {
    if (options.genesis !== undefined) missingHome(`${home} is not`);
    const genesis = withOpenMs(devnetGenesis(1), openMsFor(options.agent.config.timeoutPhase));
    await initHome(home, { genesis, seed: devnetSeed(0) });
  }
  const genesis = options.genesis === undefined ? await readGenesis(home) : parseGenesis(options.genesis);
  if (!isTrial(genesis)) {
    return { genesis, identity: openIdentity(await seedOf(home, options), options.signer ?? 'openssl', log) };
  }
  requireLoopback(host);
  return { genesis, identity: openIdentity(devnetSeed(0), options.signer ?? 'wasm', log) };
}

/** True for the network of one that is made here: everybody knows its key. */
function isTrial({ validators }: Genesis): boolean {
  return validators.length === 1 && validators[0]!.publicKey === toHex(devnetIdentity(0).signing.publicKey);
}

function seedOf(home: string, { seed, password }: StartNodeOptions): Uint8Array | Promise<Uint8Array> {
  if (seed !== undefined) return seed;
  if (password !== undefined) return readSeed(home, password);
  throw new PqError('NODE_NO_KEY', `Give the password of the keystore in ${home}, or the validator's seed.`, { home });
}

function missingHome(what: string): never {
  throw new PqError('HOME_MISSING', `${what} a home with the validator's keys: make one with initHome.`);
}
