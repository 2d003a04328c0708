/** The stored layout of the network of `pq testnet`, and the nodes that follow from it. */

import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { SharedModelSpec } from '../app/learning/model-spec.ts';
import { isPqError, UsageError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';
import { replaceJsonFile } from '../disk/replace-file.ts';
import { withConsensus, withPooled } from '../home/new-genesis.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { withRecordBytes } from '../protocol/committee/record-limit.ts';
import { isSameEndpoint } from '../qzmq/endpoint.ts';
import { devnetGenesis, withKeptDays, withOpenMs } from '../validator/devnet.ts';
import { type PolicyFlags, policySettings } from '../validator/policy/flags.ts';
import { POLICY_SETTINGS, type RetentionSettings, type Settings } from '../validator/settings.ts';
import type { SignerName } from '../validator/signer.ts';
import type { NodeLaunch } from './launch.ts';
import { NodeProcess } from './testnet-processes.ts';

export const FOLDER = join('.pq', 'testnet');
export const GENESIS_FILE = join(FOLDER, 'genesis.json');
/** The API of node 1 is at the port after this one, if that is free. */
export const API_PORT_BASE = 8100;
export const LAYOUT_FILE = join(FOLDER, 'testnet.json');

/** The network as `init` created it. */
export interface Layout {
  readonly version: 2;
  readonly ports: readonly number[];
  /** The port of node 1's API, if the user chose it. The other APIs follow, and then `ports`. */
  readonly firstPort?: number;
  /** Ports of the APIs at the last start. */
  readonly apiPorts?: readonly number[];
  /** How much of the past every node keeps. */
  readonly history?: RetentionSettings;
  /** Default: wasm, because everybody knows the keys anyway. */
  readonly signer?: SignerName;
  /** The policy of the last start, with absolute paths. */
  readonly flags: PolicyFlags;
  /** The voting window in genesis, milliseconds; absent if it is the default. */
  readonly openMs?: number;
  /** The days for which genesis keeps records; absent if no window needs more than the default. */
  readonly keptDays?: number;
  /** The limit for records in genesis; absent unless the user chose it. */
  readonly maxRecordBytes?: number;
  /** The consensus rules in genesis; absent for rules 2. */
  readonly consensus?: 3;
  /** Kinds that are decided by pooled score, sorted; absent if there is none. */
  readonly pooled?: readonly string[];
  /** The models that the members train together; absent for the model of the sample payments. */
  readonly sharedModels?: readonly SharedModelSpec[];
}

/** Version 1 had no number, and a field for each flag. `ruled` is a copy of the settings in `rulesFile`, or the rules of `--rules`. */
interface Layout1 extends Omit<Layout, 'version' | 'flags'>, Omit<PolicyFlags, keyof Layout> {
  readonly version?: undefined;
  readonly memberModels?: NonNullable<PolicyFlags['members']>;
  readonly ruled?: PolicyFlags;
  readonly rulesFile?: string;
  /** True if a node has read other rules from that file than `ruled`. */
  readonly hasLaterRules?: true;
}

export interface Member {
  readonly launch: NodeLaunch;
  readonly process: NodeProcess;
  readonly endpoint: string;
}

export function genesisOf(layout: Layout): Genesis {
  const { ports, openMs, consensus, keptDays, maxRecordBytes, pooled = [], sharedModels } = layout;
  const genesis = withKeptDays(withOpenMs(devnetGenesis(ports.length, sharedModels), openMs), keptDays);
  return withPooled(withConsensus(withRecordBytes(genesis, maxRecordBytes), consensus), pooled);
}

export function usualApiPort({ firstPort = API_PORT_BASE + 1 }: Layout, node: number): number {
  return firstPort + node - 1;
}

/** The endpoint of the first node that runs; null if there is none. Throws `TESTNET_LAYOUT`. */
export function runningEndpoint(): string | null {
  if (!hasLayout()) return null;
  return members().find(({ process: node }) => node.state === 'running')?.endpoint ?? null;
}

/** The genesis document of the network in this folder, if `endpoint` is one of its nodes and clients cannot guess the document. */
export function genesisFileAt(endpoint: string): string | undefined {
  return memberAt(endpoint)?.launch.genesis;
}

/** The API and the genesis file of the node at `endpoint`, if it belongs to the network in this folder. */
export function apiAt(endpoint: string): { api: string; genesis: string } | undefined {
  const port = memberAt(endpoint)?.launch.api;
  return port === undefined ? undefined : { api: `127.0.0.1:${port}`, genesis: GENESIS_FILE };
}

function memberAt(endpoint: string): Member | undefined {
  try {
    return members().find((member) => isSameEndpoint(member.endpoint, endpoint));
  } catch (error) {
    // The endpoint may belong to another network, so a missing or damaged test network is no error here.
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}

/** The APIs of the nodes that run, the genesis file and the user's models; null without a network. Throws `TESTNET_LAYOUT`. */
export function runningNetwork(): { apis: string[]; genesis: string; models: readonly string[] } | null {
  if (!hasLayout()) return null;
  const running = members().filter(({ process: node }) => node.state === 'running');
  const apis = running.map(({ launch }) => `127.0.0.1:${launch.api}`);
  return { apis, genesis: GENESIS_FILE, models: modelFilesOf(readLayout()) };
}

/** The policy of one node, from 0. Tests change no vote, so the file of `--rules` may have some. Throws `HOME_MISSING` and `CONFIG_…`. */
export function settingsOfNode(flags: PolicyFlags, index: number): Settings {
  return policySettings(
    flags,
    index,
    POLICY_SETTINGS.filter((name) => name !== 'tests'),
  );
}

/** The user's models, of all nodes together. None while the settings cannot be read: running nodes keep their policy. */
export function modelFilesOf({ flags }: Layout): string[] {
  try {
    return [...new Set([...(settingsOfNode(flags, 0).models ?? []), ...(flags.members ?? []).flat()])];
  } catch (error) {
    if (isPqError(error)) return [];
    throw error;
  }
}

/** Throws `TESTNET_MISSING`, `TESTNET_LAYOUT`. */
export function members(): Member[] {
  const layout = readLayout();
  const { ports, apiPorts = [], history = {}, signer = 'wasm', openMs, pooled } = layout;
  const hasOwnGenesis =
    openMs || pooled || layout.consensus || layout.keptDays || layout.maxRecordBytes || layout.sharedModels;
  const endpoints = ports.map((port) => `localhost:${port}`);
  return ports.map((port, i) => {
    const node = i + 1;
    // The path is absolute, because it also identifies the process.
    const home = resolve(FOLDER, `node-${node}`);
    const log = join(FOLDER, `node-${node}.log`);
    const peers = endpoints.filter((_, other) => other !== i);
    const api = apiPorts[i] ?? usualApiPort(layout, node);
    const launch = {
      node,
      validators: ports.length,
      consensus: layout.consensus ?? (2 as const),
      port,
      peers,
      home,
      log,
      ...history,
      signer,
      api,
      testnet: LAYOUT_FILE,
      ...(hasOwnGenesis && { genesis: GENESIS_FILE }),
    };
    return { launch, process: new NodeProcess(join(FOLDER, `node-${node}.pid`), home), endpoint: endpoints[i]! };
  });
}

export function readLayout(): Layout {
  if (!hasLayout())
    throw new UsageError('TESTNET_MISSING', `There is no network under ${FOLDER} here: run pq testnet start.`);
  return layoutIn(LAYOUT_FILE);
}

/** Throws `TESTNET_LAYOUT`. */
export function layoutIn(file: string): Layout {
  try {
    const stored = parseJson(readFileSync(file, 'utf8')) as Layout | Layout1;
    const layout = stored.version === undefined ? fromVersion1(stored) : stored;
    const { version, flags, ports } = layout;
    if (version === 2 && flags && ports.length > 0 && ports.every((port) => Number.isInteger(port))) return layout;
  } catch {
    // Not JSON, or without ports.
  }
  throw new UsageError('TESTNET_LAYOUT', `${file} is damaged: run pq testnet init --force.`);
}

function fromVersion1(layout: Layout1): Layout {
  const { models, memberModels: members, reject, allowOperator, schemas, plugins, windows, ...others } = layout;
  const { timeoutPhase, policy, review, ruled, rulesFile, hasLaterRules, ...network } = others;
  const rules = rulesFile !== undefined && (hasLaterRules || existsSync(rulesFile)) ? { rules: rulesFile } : ruled;
  const parts = { policy, models, members, reject, allowOperator, schemas, plugins, windows, timeoutPhase };
  const flags = Object.entries({ ...parts, review: review && { [String(review)]: {} } }).filter(([, value]) => value);
  return { ...network, version: 2, flags: { ...rules, ...Object.fromEntries(flags) } };
}

export function writeLayout(layout: Layout): void {
  replaceJsonFile(LAYOUT_FILE, layout);
}

export function hasLayout(): boolean {
  return existsSync(LAYOUT_FILE);
}

/** True if a node runs or is paused. */
export function hasLiveNode(): boolean {
  return members().some(({ process: running }) => running.state !== 'stopped');
}
