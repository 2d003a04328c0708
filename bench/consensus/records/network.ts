/** A network as operators make it: `pq init`, `pq genesis create` and `pq start`, with default settings. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ChildProcesses } from '../../../src/devnet/child-processes.ts';
import { freePorts } from '../../../src/devnet/ports.ts';
import { anonymousMbOf, FLAGS_GIVEN } from '../processes.ts';
import { consensusFor } from '../rules.ts';
import { openDistance } from './distance.ts';
import { writeNativeTrees, writeSchema, writeTrees, writeWindows } from './workload.ts';

export const environment = (needsTokens = false): NodeJS.ProcessEnv => ({
  ...process.env,
  PQ_PASSWORD: 'only for the benchmark',
  PQ_OPEN_API: String(!needsTokens),
});
const START_MS = 180_000;

export interface NetworkOptions {
  /** The path of `pq.js`. */
  readonly pq: string;
  readonly validators: number;
  /** The network takes three ports for each validator from this one on. Default: any free ones. */
  readonly firstPort?: number | undefined;
  /** The size of a made-up ONNX model, or the path of another model. */
  readonly trees?: number;
  readonly model?: string;
  /** True for twelve windows. */
  readonly hasWindows?: boolean;
  /** True for native trees in place of ONNX. They read the windows too. */
  readonly isNative?: boolean;
  /** True for a schema of the records. */
  readonly hasSchema?: boolean;
  /** True if the APIs ask for a client's token. */
  readonly needsTokens?: boolean;
  /** The `pq.js` of each validator, for a network of several releases. */
  readonly pqOf?: (validator: number) => string;
  /** Proxies add this time to each round trip between validators. */
  readonly roundTripMs?: number;
  /** Further options of `pq genesis create`. */
  readonly genesis?: readonly string[];
  /** Further options of `pq start`, and of Node.js. */
  readonly settings?: readonly string[];
  readonly nodeFlags?: readonly string[];
  /** Options of `pq start` that differ between the validators. */
  readonly settingsOf?: (validator: number) => readonly string[];
  /** Gets the paths of each home and of the file of windows, before the first start. */
  readonly prepare?: (home: string, windows: string) => Promise<void>;
}

export class RecordsNetwork {
  /** The ports of the running validators' APIs on 127.0.0.1. */
  ports: readonly number[];
  /** The time from the start of the processes until all were ready. */
  startMs = 0;
  /** The working folder of the validators. */
  readonly folder = mkdtempSync(join(tmpdir(), 'pq-bench-'));
  readonly #processes = new ChildProcesses();
  readonly #children: ChildProcess[] = [];
  readonly #env: NodeJS.ProcessEnv;

  private constructor(ports: readonly number[], env: NodeJS.ProcessEnv) {
    this.ports = ports;
    this.#env = env;
  }

  /** Runs `work` with a network whose validators are all ready, and stops the network afterwards. */
  static async run<Result>(
    options: NetworkOptions,
    work: (network: RecordsNetwork) => Promise<Result>,
  ): Promise<Result> {
    const { validators, roundTripMs, firstPort } = options;
    const length = 3 * validators;
    const ports = firstPort === undefined ? await freePorts(length) : Array.from({ length }, (_, i) => firstPort + i);
    const network = new RecordsNetwork(ports.splice(0, validators), environment(options.needsTokens));
    const peerPorts = ports.splice(0, validators);
    const proxies = roundTripMs === undefined ? [] : await openDistance(peerPorts, ports, roundTripMs);
    try {
      await network.#start(options, peerPorts, roundTripMs === undefined ? peerPorts : ports);
      return await work(network);
    } finally {
      await network.#processes.stop();
      await Promise.all(proxies.map((proxy) => proxy.close()));
      rmSync(network.folder, { recursive: true, force: true });
    }
  }

  /** The processor time of each validator and of its models, as `readCpu` takes it. */
  get meters() {
    return this.ports.map((port) => ({
      stats: async () => {
        const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
        const msOf = (part: string): number =>
          1000 * Number(new RegExp(`^pq_cpu_seconds_total\\{part="${part}"\\} (\\S+)`, 'm').exec(text)?.[1]);
        return { cpuMs: msOf('node'), aiCpuMs: msOf('models') };
      },
    }));
  }

  get genesis(): unknown {
    return JSON.parse(readFileSync(join(this.folder, 'genesis.json'), 'utf8'));
  }

  /** The round of the first validator. */
  async round(): Promise<number> {
    const text = await (await fetch(`http://127.0.0.1:${this.ports[0]}/metrics`)).text();
    return Number(/^pq_round (\S+)/m.exec(text)?.[1]);
  }

  /** The mean CPU time of the validators' main threads since their start, in milliseconds. It needs Linux. */
  mainThreadMs(): number {
    const times = this.#children.map(({ pid }) => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10));
    return times.reduce((sum, ns) => sum + ns / 1e6, 0) / times.length;
  }

  /** The bytes that the first validator has written to files and sockets. It needs Linux. */
  writtenBytes(): number {
    return Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${this.#children[0]!.pid}/io`, 'utf8'))?.[1]);
  }

  pidOf(validator: number): number {
    return this.#children[validator]!.pid!;
  }

  async killLast(): Promise<void> {
    const child = this.#children.pop()!;
    this.ports = this.ports.slice(0, -1);
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  /** Stops a validator, and starts it again with this `pq.js`, the same options and `more`. Resolves when it is ready. */
  async restart(validator: number, pq: string, more: readonly string[] = []): Promise<void> {
    const child = this.#children[validator]!;
    await this.#processes.stop('SIGTERM', [child]);
    const at = child.spawnargs.indexOf('start') - 1;
    await this.#launch(validator, [...child.spawnargs.with(at, pq).slice(1), ...more]);
    await this.#untilReady();
  }

  anonymousMb(): number {
    return anonymousMbOf(this.#children);
  }

  async #start(
    { pq, trees, hasWindows, isNative, genesis = [], nodeFlags = [], ...options }: NetworkOptions,
    peerPorts: readonly number[],
    listenPorts: readonly number[],
  ): Promise<void> {
    const cwd = this.folder;
    const run = (...args: string[]) => promisify(execFile)(process.execPath, [pq, ...args], { cwd, env: this.#env });
    const homes = peerPorts.map((_, i) => `v${i}`);
    const model = options.model ?? (isNative ? 'model.txt' : 'model.onnx');
    const windows = hasWindows ? writeWindows(join(cwd, 'windows.json')) : [];
    const settings = [...(options.settings ?? []), ...(hasWindows ? ['--windows', 'windows.json'] : [])];
    if (options.hasSchema) settings.push(...writeSchema(join(cwd, 'schema.json')));
    if (trees !== undefined) (isNative ? writeNativeTrees : writeTrees)(join(cwd, model), trees, windows);
    await Promise.all(
      homes.map((home, i) => run('init', '--home', home, '--name', home, '--address', `127.0.0.1:${peerPorts[i]}`)),
    );
    // An earlier build lacks the option, and runs under its own rules.
    const hasOption = (await run('genesis', 'create', '--help')).stdout.includes('--consensus');
    await run(
      'genesis',
      'create',
      ...homes.map((home) => join(home, 'validator.json')),
      '--chain',
      'bench',
      ...(hasOption ? ['--consensus', String(consensusFor(homes.length))] : []),
      ...genesis,
    );
    for (const home of homes) await options.prepare?.(join(cwd, home), join(cwd, 'windows.json'));
    const beganMs = performance.now();
    for (const [i, home] of homes.entries()) {
      const args = [
        'start',
        '--home',
        home,
        '--genesis',
        'genesis.json',
        '--models',
        model,
        '--listen',
        `127.0.0.1:${listenPorts[i]}`,
        '--api',
        `${this.ports[i]}`,
        ...(options.settingsOf?.(i) ?? []),
      ];
      await this.#launch(i, [...FLAGS_GIVEN, ...nodeFlags, options.pqOf?.(i) ?? pq, ...args, ...settings]);
    }
    await this.#untilReady();
    this.startMs = performance.now() - beganMs;
  }

  async #launch(validator: number, args: readonly string[]): Promise<void> {
    const log = openSync(join(this.folder, 'log'), 'a');
    const child = spawn(process.execPath, args, { cwd: this.folder, env: this.#env, stdio: ['ignore', log, log] });
    closeSync(log);
    this.#children[validator] = this.#processes.add(child);
    await once(child, 'spawn');
  }

  async #untilReady(): Promise<void> {
    const untilMs = performance.now() + START_MS;
    for (const port of this.ports) {
      while (!(await fetch(`http://127.0.0.1:${port}/readyz`).catch(() => undefined))?.ok) {
        if (performance.now() > untilMs || this.#children.some(({ exitCode }) => exitCode !== null)) {
          throw new Error(`The validators did not start:\n${readFileSync(join(this.folder, 'log'), 'utf8')}`);
        }
        await delay(200);
      }
    }
  }
}
