/** The machine of all operators: one folder with their homes and logs, the ports, and the processes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, mkdirSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { basename, join } from 'node:path';
import { runPq } from '../cli/members.ts';
import { Running } from '../cli/running.ts';
import type { Model, Release } from './model.ts';

/** These ports are below those that the system gives to connections, so the port of a stopped validator stays free. */
const PORTS = { first: 24_000, last: 25_999, perMachine: 100 };
const SHIFTED_CLOCK = new URL('../compatibility/shifted-clock.ts', import.meta.url);

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class Machine {
  readonly folder: string;
  /** The validators and signers that should run, by their homes. */
  readonly processes = new Map<string, Running>();
  /** All that were ever started, with their homes. */
  readonly started: { readonly home: string; readonly process: Running }[] = [];
  readonly #programOf: (release: Release) => string;
  /** Listens at the first port of this machine's range, so that other runs take another range. */
  readonly #reservation: Server;
  #port: number;
  #names = 0;
  #shiftMs = 0;
  #environment = {};
  #isClosed = false;

  private constructor(folder: string, programOf: (release: Release) => string, reservation: Server, port: number) {
    this.folder = folder;
    this.#programOf = programOf;
    this.#reservation = reservation;
    this.#port = port;
    mkdirSync(this.path('logs'));
  }

  static async open(folder: string, programOf: (release: Release) => string): Promise<Machine> {
    for (let port = PORTS.first; port < PORTS.last; port += PORTS.perMachine) {
      const server = createServer().listen(port, '127.0.0.1');
      const isFree = await once(server, 'listening').catch(() => false);
      if (isFree) return new Machine(folder, programOf, server, port);
    }
    throw new Error(`The ports from ${PORTS.first} to ${PORTS.last} are in use: end other runs.`);
  }

  newPort(): number {
    return ++this.#port;
  }

  /** A name for a new file or folder. */
  newName(prefix: string): string {
    return `${prefix}-${++this.#names}`;
  }

  path(...names: string[]): string {
    return join(this.folder, ...names);
  }

  /** The time of this machine's processes, in ISO 8601. */
  now(): string {
    return new Date(Date.now() + this.#shiftMs).toISOString();
  }

  /** Moves the clock on for all processes that start from now on. */
  passTime(ms: number): void {
    this.#shiftMs += ms;
    this.#environment = { NODE_OPTIONS: `--import=${SHIFTED_CLOCK}`, CLOCK_SHIFT_MS: String(this.#shiftMs) };
  }

  /** Adds a text to the log of all commands. */
  note(text: string): void {
    appendFileSync(this.path('logs', 'commands.log'), `${new Date().toISOString()} ${text}\n`);
  }

  /** Runs `pq` of a release, whatever its exit code. No word of `line` has a space. */
  async attempt(release: Release, line: string): Promise<Ended> {
    const ended = await runPq(this.folder, line, this.#programOf(release), this.#environment);
    this.note(`$ pq ${line}  (${release}, exit code ${ended.code})\n${ended.stdout}${ended.stderr}`);
    return ended;
  }

  /** Runs `pq`, which must succeed, and returns its standard output. */
  async pq(release: Release, line: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(release, line);
    assert.ok(code === 0, `pq ${line} ended with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  start(home: string, release: Release, line: string): Running {
    assert.ok(!this.#isClosed && !this.processes.has(home), `${home} must not start now`);
    this.note(`$ pq ${line} &  (${release})`);
    const process = new Running(line.split(' '), this.folder, this.#programOf(release), this.#environment);
    for (const stream of [process.child.stdout!, process.child.stderr!]) {
      stream.on('data', (chunk: Buffer) => appendFileSync(this.path('logs', `${basename(home)}.log`), chunk));
    }
    this.processes.set(home, process);
    this.started.push({ home, process });
    return process;
  }

  /** After SIGTERM, the process must end with exit code 0. */
  async stop(home: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const process = this.processes.get(home);
    if (process === undefined) return;
    this.note(`${signal} to ${home}`);
    this.processes.delete(home);
    await process.stop(signal);
    if (signal === 'SIGTERM') assert.equal(await process.code(), 0, `the exit code of ${home} after SIGTERM`);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#reservation.close();
    await Promise.all(this.started.map(({ process }) => process.stop('SIGKILL')));
  }
}

/** The machine and the model, as events and checks get them. */
export interface Network {
  readonly machine: Machine;
  readonly model: Model;
}
