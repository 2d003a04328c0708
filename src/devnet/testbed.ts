/** A development network for demonstrations and benchmarks: each validator is a process of this machine, with a client on it. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '../client/client.ts';
import { linkTo } from '../client/qzmq-link.ts';
import { isPqError, PqError } from '../common/errors.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import type { MemberOptions } from '../validator/teaching.ts';
import { ChildProcesses } from './child-processes.ts';
import { launchNode, type NodeLaunch, shippedModel } from './launch.ts';
import { freePorts } from './ports.ts';

/** Time in which all validators must be up and connected, even on a busy machine. A validator that ends is noticed at once. */
const READY_TIMEOUT_MS = 120_000;
const POLL_MS = 100;

interface RunningNode {
  /** From 1. */
  readonly node: number;
  readonly endpoint: string;
  readonly log: string;
  readonly child: ChildProcess;
}

interface TestbedOptions extends Partial<Pick<NodeLaunch, 'environment' | 'signer' | 'genesis' | 'models'>> {
  /** Options of the nodes that learn, in the order of the nodes. */
  readonly members?: readonly MemberOptions[];
  /** One for each node. Default: any free ports. */
  readonly ports?: readonly number[] | undefined;
}

export class Testbed {
  readonly #committee: Committee;
  readonly #nodes: readonly RunningNode[];
  readonly #clients: Client[] = [];
  readonly #processes = new ChildProcesses();

  private constructor(committee: Committee, nodes: readonly RunningNode[]) {
    this.#committee = committee;
    this.#nodes = nodes;
    for (const { child } of nodes) this.#processes.add(child);
  }

  /** Starts one process for each validator of the committee; homes and logs are made under `folder`. */
  static async start(
    committee: Committee,
    folder: string,
    { members = [], ports: chosen, ...options }: TestbedOptions = {},
  ): Promise<Testbed> {
    const ports = chosen ?? (await freePorts(committee.size));
    const first = `localhost:${ports[0]}`;
    const nodes = ports.map((port, i): RunningNode => {
      const node = i + 1;
      const log = join(folder, `node-${node}.log`);
      const launch = {
        node,
        validators: committee.size,
        consensus: committee.rules,
        port,
        peers: i === 0 ? [] : [first],
        models: [shippedModel(node)],
        home: join(folder, `node-${node}`),
        log,
        quiet: true,
        ...options,
        ...members[i],
      };
      return { node, endpoint: `localhost:${port}`, log, child: launchNode(launch, { detached: false }) };
    });
    return new Testbed(committee, nodes);
  }

  get endpoints(): readonly string[] {
    return this.#nodes.map(({ endpoint }) => endpoint);
  }

  /** Calls `listener` with every message that a node (from 0) sends to this process. */
  listen(listener: (node: number, message: unknown) => void): void {
    for (const [i, { child }] of this.#nodes.entries()) child.on('message', (message) => listener(i, message));
  }

  /** A new session with every node, once all are up and connected with each other. Throws `NODE_EXITED`, `TESTBED_TIMEOUT`. */
  async ready(signal: AbortSignal): Promise<Client[]> {
    const deadlineMs = performance.now() + READY_TIMEOUT_MS;
    const clients: Client[] = [];
    for (const node of this.#nodes) clients.push(await this.#connect(node, deadlineMs, signal));
    for (const [i, client] of clients.entries()) {
      while (!(await this.#isReady(client))) await this.#pause(this.#nodes[i]!, deadlineMs, signal);
    }
    return clients;
  }

  /** One more session with a node (from 0). */
  async client(index: number): Promise<Client> {
    const { endpoint } = this.#nodes[index]!;
    const client = await Client.connect({ connect: linkTo(endpoint, this.#committee) });
    this.#clients.push(client);
    return client;
  }

  /** Throws `NODE_EXITED` if a process has ended. */
  requireRunning(): void {
    for (const { node, child, log } of this.#nodes) {
      if (child.exitCode === null && child.signalCode === null) continue;
      const how = child.signalCode === null ? `with code ${child.exitCode}` : `by ${child.signalCode}`;
      throw new PqError('NODE_EXITED', `Node ${node} ended ${how}: ${lastWordOf(log)} (whole log: ${log})`, {
        node,
      });
    }
  }

  /** Closes the sessions and ends the processes: by SIGTERM, and by SIGKILL if that takes too long. */
  async stop(): Promise<void> {
    await Promise.allSettled(this.#clients.map((client) => client.close()));
    await this.#processes.stop();
  }

  async #connect(node: RunningNode, deadlineMs: number, signal: AbortSignal): Promise<Client> {
    for (;;) {
      try {
        return await this.client(node.node - 1);
      } catch (error) {
        if (!isPqError(error)) throw error;
        await this.#pause(node, deadlineMs, signal);
      }
    }
  }

  async #isReady(client: Client): Promise<boolean> {
    const status = await client.status();
    return status.ready && status.peers.length === this.#committee.size - 1;
  }

  async #pause(node: RunningNode, deadlineMs: number, signal: AbortSignal): Promise<void> {
    this.requireRunning();
    if (performance.now() > deadlineMs) {
      const what = `Node ${node.node} is not connected with all others after ${READY_TIMEOUT_MS / 1000} s`;
      throw new PqError('TESTBED_TIMEOUT', `${what}; ${lastWordOf(node.log)} (whole log: ${node.log}).`, {
        node: node.node,
      });
    }
    await delay(POLL_MS, undefined, { signal });
  }
}

/** The last line of a node's log: its error, if it ended with one. */
export function lastWordOf(log: string): string {
  const last = readFileSync(log, 'utf8').trimEnd().split('\n').at(-1) ?? '';
  return last === '' ? 'its log is empty' : `it said last: ${last}`;
}

/** The genesis document of a demonstration that keeps its files in this folder. */
export function genesisIn(folder: string): string {
  return join(folder, 'genesis.json');
}
