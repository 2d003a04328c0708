/** Validators and a client as processes of this machine, for one workload. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { HEAP_GROWTH_FLAG } from '../../src/cli/heap.ts';
import { ChildProcesses } from '../../src/devnet/child-processes.ts';
import { NODE_ENVIRONMENT, NODE_FLAGS } from '../../src/devnet/launch.ts';
import type { SignerName } from '../../src/validator/signer.ts';
import type { Load, LoadOrder } from './client.ts';
import { anonymousMbOf, FLAGS_GIVEN } from './processes.ts';
import type { Workload } from './workload.ts';

/**
 * Where Node.js keeps the compiled code of the processes. A process that does not find its code there loads a compiler for TypeScript, which
 * takes 25 MB. A validator of the package never does that.
 */
const CODE_CACHE = join(tmpdir(), 'pq-bench-code');

const script = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

export class BenchNetwork {
  readonly #folder: string;
  readonly #children: ChildProcess[] = [];
  readonly #processes = new ChildProcesses();
  #client: ChildProcess | undefined;

  private constructor() {
    this.#folder = mkdtempSync(join(tmpdir(), 'pq-bench-'));
  }

  /** Validators and a client process; resolves when all are connected. */
  static async start(workload: Workload, validators: number): Promise<BenchNetwork> {
    const { network, addresses } = await BenchNetwork.startNodes(workload, validators);
    await network.#fork('./client.ts', [workload, validators, ...addresses]);
    network.#client = network.#children.at(-1);
    return network;
  }

  /** Starts validators without a client. `program`: the script that each of them runs, relative to this file. */
  static async startNodes(
    workload: Workload,
    validators: number,
    { program = './node.ts', signer = 'wasm' }: { readonly program?: string; readonly signer?: SignerName } = {},
  ): Promise<{ readonly network: BenchNetwork; readonly addresses: readonly string[] }> {
    await BenchNetwork.#compile(program, [workload, validators, 0, signer]);
    const network = new BenchNetwork();
    const addresses: string[] = [];
    for (let index = 0; index < validators; index++) {
      const home = join(network.#folder, `node-${index}`);
      const first = addresses[0] ?? '';
      addresses.push(
        (await network.#fork<{ address: string }>(program, [workload, validators, index, signer, home, 0, first]))
          .address,
      );
    }
    return { network, addresses };
  }

  /** Starts a validator and stops it, which fills {@link CODE_CACHE}. */
  static async #compile(program: string, args: readonly unknown[]): Promise<void> {
    const network = new BenchNetwork();
    await network.#fork(program, [...args, join(network.#folder, 'node'), 0, '']);
    await network.stop();
  }

  /** Asks each validator for something, and waits for what it answers. */
  ask<Answer>(question: string): Promise<Answer[]> {
    const nodes = this.#children.filter((child) => child !== this.#client);
    return Promise.all(
      nodes.map(async (child) => {
        const answer = once(child, 'message');
        child.send(question);
        return ((await answer) as [Answer])[0];
      }),
    );
  }

  /** One load after the other. */
  async load(order: LoadOrder): Promise<Load> {
    const answer = once(this.#client!, 'message');
    this.#client!.send(order);
    return ((await answer) as [Load])[0];
  }

  anonymousMb(): number {
    return anonymousMbOf(this.#children.filter((child) => child !== this.#client));
  }

  async stop(): Promise<void> {
    for (const child of this.#children.toReversed()) await this.#processes.stop('SIGTERM', [child]);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Starts a process and waits for its first message. */
  async #fork<Message>(name: string, args: readonly unknown[]): Promise<Message> {
    const log = openSync(join(this.#folder, 'log'), 'a');
    const child = fork(script(name), args.map(String), {
      stdio: ['ignore', log, 'inherit', 'ipc'],
      // JSON would turn the figures of a load without decisions, which are NaN, into null.
      serialization: 'advanced',
      execArgv: [...NODE_FLAGS, HEAP_GROWTH_FLAG, ...FLAGS_GIVEN],
      env: { ...NODE_ENVIRONMENT, ...process.env, NODE_COMPILE_CACHE: CODE_CACHE },
    });
    closeSync(log);
    this.#children.push(this.#processes.add(child));
    const exited = once(child, 'exit').then(() => {
      throw new Error(`${name} ${args.join(' ')} ended before it was up`);
    });
    return ((await Promise.race([once(child, 'message'), exited])) as [Message])[0];
  }
}
