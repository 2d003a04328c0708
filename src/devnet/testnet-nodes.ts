/** Starts the nodes of the test network, waits for them, and asks for their status. */

import { createReadStream, existsSync, statSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '../client/client.ts';
import type { NodeStatus } from '../client/messages.ts';
import { isInConsensus } from '../client/node-problems.ts';
import { linkTo } from '../client/qzmq-link.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { loadKernels } from '../kernels/load.ts';
import { type Committee, committeeOf } from '../protocol/committee/committee.ts';
import { withTestSecrets } from '../validator/test-secrets.ts';
import { launchNode, NO_MODEL, shippedModel } from './launch.ts';
import { hasShippedModel } from './launch-policy.ts';
import { freePorts, isFree, requireFree } from './ports.ts';
import { lastWordOf } from './testbed.ts';
import {
  FOLDER,
  genesisOf,
  type Member,
  members,
  modelFilesOf,
  readLayout,
  settingsOfNode,
  usualApiPort,
  writeLayout,
} from './testnet-layout.ts';
import type { ProcessState } from './testnet-processes.ts';

export interface MemberStatus {
  /** From 1. */
  readonly node: number;
  readonly endpoint: string;
  /** Port of its API. */
  readonly api: number;
  readonly state: ProcessState;
  readonly pid: number | null;
  /** Null when it does not run or does not answer. */
  readonly status: NodeStatus | null;
}

const READY_TIMEOUT_MS = 60_000;

/** Each node loads the user's models and scores their samples, on the same few cores. */
const READY_WITH_MODELS_MS = 600_000;

const POLL_MS = 200;

/**
 * Starts the nodes that do not run, and waits for all. Another program, such as a test network in another folder, may take the port of
 * an API before the node has it. That node then starts again at a free port, unless the user chose the ports. Throws as {@link waitUntilReady} does.
 */
export async function startNodes(say: (line: string) => void, signal: AbortSignal, traces: boolean): Promise<void> {
  const logStarts = new Map<number, number>();
  for (let retries = readLayout().firstPort === undefined ? members().length : 0; ; retries--) {
    await chooseApiPorts();
    const all = members();
    const stopped = all.filter(({ process: running }) => running.state === 'stopped');
    for (const { launch } of stopped)
      logStarts.set(launch.node, existsSync(launch.log) ? statSync(launch.log).size : 0);
    const started = stopped.map((member) => launchMember({ ...member, launch: { ...member.launch, traces } }));
    // Printed after all nodes have started, because this process ends if the reader of its output goes away.
    for (const line of started) say(line);
    try {
      return await waitUntilReady(all, logStarts, signal);
    } catch (error) {
      const hasLostPort = isPqError(error, 'NODE_EXITED') && error.message.includes('API_PORT');
      if (!hasLostPort || retries === 0) throw error;
    }
  }
}

/** Returns the line to print. Throws `TESTNET_START`. */
function launchMember({ launch, process: running }: Member): string {
  const { flags } = readLayout();
  const settings = settingsOfNode(flags, launch.node - 1);
  // Nodes that start together must not each make a shared secret.
  withTestSecrets({}, FOLDER, launch.node);
  const models = [hasShippedModel(flags, settings) ? shippedModel(launch.node) : NO_MODEL];
  const child = launchNode({ ...launch, models }, { detached: true });
  if (child.pid === undefined)
    throw new PqError('TESTNET_START', `Node ${launch.node} could not be started.`, { node: launch.node });
  running.record(child.pid);
  child.unref();
  return `node ${launch.node} starts: pid ${child.pid}, log ${launch.log}`;
}

/**
 * Chooses the API port of every node that is about to start: the port that belongs to its number, or a free one if another
 * program uses it. A port that the user chose is never replaced. Throws `USAGE_PORT`.
 */
async function chooseApiPorts(): Promise<void> {
  const layout = readLayout();
  const apiPorts = await Promise.all(
    members().map(async ({ launch, process: running }) => {
      if (running.state !== 'stopped') return launch.api!;
      const usual = usualApiPort(layout, launch.node);
      if (layout.firstPort !== undefined) return requireFree(usual).then(() => usual);
      return (await isFree(usual)) ? usual : (await freePorts(1))[0]!;
    }),
  );
  writeLayout({ ...layout, apiPorts });
}

/** True if the node is ready, or has a problem that waiting does not solve. */
function hasStarted(status: MemberStatus['status']): boolean {
  if (status === null) return false;
  return isInConsensus(status.problem) || status.problem === 'NODE_NOT_SIGNING' || status.problem === 'HISTORY_PRUNED';
}

/** All test networks have the same keys. So an answer at a node's port may come from another one, until the node says that it listens. */
async function hasItsPorts({ launch }: Member, start: number | undefined): Promise<boolean> {
  if (start === undefined) return true;
  return (await text(createReadStream(launch.log, { start }))).includes(`node ${launch.node} listens at `);
}

/**
 * `logStarts`: for each node that was just launched, the size of its log before that. Throws `NODE_EXITED`, `TESTNET_TIMEOUT`, and an
 * `AbortError` once `signal` is aborted.
 */
async function waitUntilReady(
  all: readonly Member[],
  logStarts: ReadonlyMap<number, number>,
  signal: AbortSignal,
): Promise<void> {
  const committee = committeeOf(loadKernels(), genesisOf(readLayout()));
  const deadlineMs =
    performance.now() + (modelFilesOf(readLayout()).length > 0 ? READY_WITH_MODELS_MS : READY_TIMEOUT_MS);
  for (const member of all) {
    while (
      !(await hasItsPorts(member, logStarts.get(member.launch.node))) ||
      !hasStarted(await askStatus(member, committee))
    ) {
      const { launch, process: running } = member;
      if (running.state === 'paused') break;
      // If later nodes have ended, this one would wait in vain for its quorum.
      const ended = all.find(({ process: other }) => other.state === 'stopped');
      if (ended !== undefined) {
        const { node, log } = ended.launch;
        throw new PqError('NODE_EXITED', `Node ${node} ended; ${lastWordOf(log)} (whole log: ${log})`, { node });
      }
      if (performance.now() > deadlineMs)
        throw new PqError('TESTNET_TIMEOUT', `Node ${launch.node} is not ready: see ${launch.log}.`, {
          node: launch.node,
        });
      await delay(POLL_MS, undefined, { signal });
    }
  }
}

export async function statusOf(member: Member, committee: Committee): Promise<MemberStatus> {
  const { launch, endpoint, process: running } = member;
  const { state, pid } = running;
  const status = state === 'running' ? await askStatus(member, committee) : null;
  return { node: launch.node, endpoint, api: launch.api!, state, pid, status };
}

/** Null when the node does not answer. */
async function askStatus({ endpoint }: Member, committee: Committee): Promise<NodeStatus | null> {
  let client: Client | null = null;
  try {
    client = await Client.connect({ connect: linkTo(endpoint, committee) });
    return await client.status();
  } catch (error) {
    if (!isPqError(error)) throw error;
    return null;
  } finally {
    await client?.close();
  }
}
