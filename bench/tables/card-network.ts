/** Validators that judge card payments with 150 trees. The first one gets all tables, and is measured. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { type NetworkOptions, RecordsNetwork } from '../consensus/records/network.ts';
import { writeNativeTrees } from '../consensus/records/workload.ts';
import { CARD_WINDOWS } from '../windows/cards.ts';
import type { Stall } from './stall-probe.ts';

export const HEADER = 'ref,time,customer,terminal,amount,fraud';
const TABLE_OPTIONS = ['--key', 'ref', '--zone', 'UTC', '--label', 'fraud'];
const TREES = 150;
const SAMPLE_MS = 250;
/** A validator is quiet if it writes fewer bytes than these in a time that includes a flush of the windows. */
const QUIET = { bytes: 1_000_000, ms: 6500 };
const PROPERTIES = {
  time: { type: 'string', format: 'date-time' },
  customer: { type: 'integer' },
  terminal: { type: 'integer' },
  amount: { type: 'number', minimum: 0 },
};

export interface CardOptions extends Pick<NetworkOptions, 'firstPort' | 'settings'> {
  /** The folder of a built package. */
  readonly build: string;
  /** A folder for the policy's files. */
  readonly folder: string;
  readonly validators?: number;
  readonly windows?: Record<string, object>;
  /** A home with whose windows each validator begins. */
  readonly history?: string;
}

export interface TableRun {
  readonly output: string;
  readonly seconds: number;
  /** The highest private memory of any validator. */
  readonly memoryMb: number;
}

export function copyWindows(from: string, to: string): void {
  mkdirSync(homePaths(to).data, { recursive: true, mode: 0o700 });
  for (const part of ['windows', 'windowRows', 'windowImports'] as const)
    cpSync(homePaths(from)[part], homePaths(to)[part], { recursive: true });
}

export class CardNetwork {
  readonly network: RecordsNetwork;
  readonly home: string;
  readonly node: HttpNode;
  readonly #pq: string;

  private constructor(network: RecordsNetwork, home: string, pq: string) {
    this.network = network;
    this.home = home;
    this.node = new HttpNode(`http://127.0.0.1:${network.ports[0]}`, undefined);
    this.#pq = pq;
  }

  static run(given: CardOptions, work: (network: CardNetwork) => Promise<void>): Promise<void> {
    const { build, folder, firstPort, history, validators = 4, windows = CARD_WINDOWS, settings = [] } = given;
    const written = (name: string, content: object): string => {
      writeFileSync(join(folder, name), JSON.stringify(content));
      return join(folder, name);
    };
    const schema = { type: 'object', required: Object.keys(PROPERTIES), properties: PROPERTIES };
    const schemas = JSON.stringify({ card: written('schema.json', { ...schema, additionalProperties: false }) });
    const set = written('windows.json', { kind: 'card', time: 'time', late: 'any', windows });
    const model = join(folder, 'model.txt');
    writeNativeTrees(model, TREES, Object.keys(windows), { kind: 'card', fields: ['amount'] });
    const homes: string[] = [];
    const options: NetworkOptions = {
      pq: join(build, 'build/cli/pq.js'),
      validators,
      firstPort,
      model,
      settings: ['--windows', set, '--schemas', schemas, ...settings],
      genesis: ['--keep-records', '40d'],
      nodeFlags: ['--import', join(import.meta.dirname, 'stall-probe.ts')],
      async prepare(home) {
        homes.push(home);
        writeFileSync(`${home}.stalls`, '');
        if (history !== undefined) copyWindows(history, home);
      },
    };
    return RecordsNetwork.run(options, (network) => work(new CardNetwork(network, homes[0]!, options.pq)));
  }

  /** Gives a table to a command of this build. The time includes the command's start. */
  async send(command: 'propose' | 'windows import', file: string): Promise<TableRun> {
    const args = [this.#pq, ...command.split(' '), file, ...TABLE_OPTIONS, '--api', this.node.url];
    const beganMs = performance.now();
    const memoryMb = [this.network.anonymousMb()];
    const timer = setInterval(() => memoryMb.push(this.network.anonymousMb()), SAMPLE_MS);
    try {
      const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 28 });
      return { output: stdout, seconds: (performance.now() - beganMs) / 1000, memoryMb: Math.max(...memoryMb) };
    } finally {
      clearInterval(timer);
    }
  }

  /** Resolves when the flushes and merges have ended. */
  async settled(): Promise<void> {
    for (;;) {
      const before = this.network.writtenBytes();
      await delay(QUIET.ms);
      if (this.network.writtenBytes() < before + QUIET.bytes) return;
    }
  }

  longestStallSince(sinceMs: number): Omit<Stall, 'atMs'> {
    const lines = readFileSync(`${this.home}.stalls`, 'utf8').split('\n').slice(0, -1);
    const stalls = lines.map((line) => JSON.parse(line) as Stall).filter(({ atMs }) => atMs >= sinceMs);
    const longest = (time: keyof Stall): number => stalls.reduce((most, stall) => Math.max(most, stall[time]), 0);
    return { cpuMs: longest('cpuMs'), clockMs: longest('clockMs') };
  }
}
