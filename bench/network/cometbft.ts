/**
 * Four validators of CometBFT that only order records: the application `noop` runs in their processes, and nothing is indexed.
 * They sign with ML-DSA-65, as ours do. `go install github.com/cometbft/cometbft/cmd/cometbft@v0.40.1` builds the program. It needs Linux.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ml_dsa65 } from '@noble/post-quantum/ml-dsa.js';
import { parseJson } from '../../src/common/json.ts';
import { ChildProcesses } from '../../src/devnet/child-processes.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { anonymousMbOf } from '../consensus/processes.ts';
import type { Loaded } from '../consensus/records/load.ts';

const VALIDATORS = 4;
const START_MS = 60_000;
/** /proc counts in hundredths of a second. */
const TICK_MS = 10;
/** The defaults wait a second after each block, and take ten records in a call. */
const SETTINGS = {
  log_level: '"error"',
  proxy_app: '"noop"',
  indexer: '"null"',
  pex: 'false',
  recheck: 'false',
  size: '50000',
  create_empty_blocks: 'false',
  timeout_commit: '"10ms"',
  skip_timeout_commit: 'true',
  flush_throttle_timeout: '"10ms"',
  peer_gossip_sleep_duration: '"10ms"',
  send_rate: '512000000',
  recv_rate: '512000000',
  max_request_batch_size: '1000',
};

interface Answer {
  readonly error?: unknown;
  readonly result?: { readonly data?: { readonly value: { readonly block: { readonly data: { txs: string[] } } } } };
}

export class CometNetwork implements Loaded {
  readonly ports: readonly number[];
  readonly #children: ChildProcess[] = [];
  readonly #agent = new Agent({ keepAlive: true, timeout: 4000 });

  private constructor(ports: readonly number[]) {
    this.ports = ports;
  }

  static async run<Result>(
    program: string,
    firstPort: number | undefined,
    work: (network: CometNetwork) => Promise<Result>,
  ): Promise<Result> {
    const length = 2 * VALIDATORS;
    const ports = firstPort === undefined ? await freePorts(length) : Array.from({ length }, (_, i) => firstPort + i);
    const network = new CometNetwork(ports.splice(0, VALIDATORS));
    const folder = mkdtempSync(join(tmpdir(), 'pq-cometbft-'));
    const processes = new ChildProcesses();
    const run = (...args: string[]) => promisify(execFile)(program, args, { env: { ...process.env, HOME: folder } });
    try {
      const homes = ports.map((_, i) => join(folder, `node${i}`));
      for (const home of homes) writeKey(home);
      await run('testnet', '--v', String(VALIDATORS), '--o', folder, '--populate-persistent-peers=false');
      const ids = await Promise.all(homes.map((home) => run('show-node-id', '--home', home)));
      const peers = ids.map(({ stdout }, i) => `${stdout.trim()}@127.0.0.1:${ports[i]}`);
      for (const [i, home] of homes.entries()) {
        configure(home);
        const args = [
          `--home=${home}`,
          `--rpc.laddr=tcp://127.0.0.1:${network.ports[i]}`,
          `--p2p.laddr=tcp://127.0.0.1:${ports[i]}`,
          `--p2p.persistent_peers=${peers.toSpliced(i, 1).join()}`,
        ];
        network.#children.push(processes.add(spawn(program, ['start', ...args], { stdio: 'ignore' })));
      }
      await network.#untilReady();
      return await work(network);
    } finally {
      await processes.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  }

  get meters(): Loaded['meters'] {
    return this.#children.map(({ pid }) => ({
      stats: async () => {
        const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ').slice(11);
        return { cpuMs: TICK_MS * (Number(user) + Number(system)), aiCpuMs: 0 };
      },
    }));
  }

  /** The height of a validator's last block. */
  async round(port = this.ports[0]): Promise<number> {
    return Number(
      /"latest_block_height": ?"(\d+)"/.exec(await (await fetch(`http://127.0.0.1:${port}/status`)).text())?.[1],
    );
  }

  anonymousMb(): number {
    return anonymousMbOf(this.#children);
  }

  /** A record's id is its text in base64, as blocks show it. */
  async call(port: number, records: readonly string[]): Promise<{ id?: string; code?: string }[]> {
    const ids = records.map((record) => Buffer.from(record).toString('base64'));
    const calls = ids.map((tx, id) => ({ jsonrpc: '2.0', id, method: 'broadcast_tx_async', params: { tx } }));
    const call = request(`http://127.0.0.1:${port}/`, { method: 'POST', agent: this.#agent });
    const [response] = (await once(call.end(JSON.stringify(calls)), 'response')) as [IncomingMessage];
    const answers = [await json(response)].flat() as Answer[];
    return ids.map((id, i) => (answers[i]?.result === undefined ? { code: 'REFUSED' } : { id }));
  }

  async follow(onFinal: (id: string, decision: string) => void): Promise<void> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.ports[0]}/websocket`);
    await once(socket, 'open');
    socket.send(JSON.stringify({ jsonrpc: '2.0', id: 0, method: 'subscribe', params: ["tm.event='NewBlock'"] }));
    await once(socket, 'message');
    socket.addEventListener('message', ({ data }) => {
      for (const id of (parseJson(data) as Answer).result?.data?.value.block.data.txs ?? []) onFinal(id, 'APPROVED');
    });
  }

  async #untilReady(): Promise<void> {
    const untilMs = performance.now() + START_MS;
    for (const port of this.ports) {
      while (!((await this.round(port).catch(() => 0)) > 0)) {
        if (performance.now() > untilMs) throw new Error('CometBFT did not start: check that it is version 0.40.');
        await delay(200);
      }
    }
  }
}

/** `cometbft testnet` makes only Ed25519 keys, but it keeps a key that it finds. */
function writeKey(home: string): void {
  const key = { type: 'cometbft/PrivKeyMlDsa65', value: Buffer.from(ml_dsa65.keygen().secretKey).toString('base64') };
  for (const name of ['config', 'data']) mkdirSync(join(home, name), { recursive: true });
  writeFileSync(join(home, 'config/priv_validator_key.json'), JSON.stringify({ priv_key: key }));
  writeFileSync(join(home, 'data/priv_validator_state.json'), JSON.stringify({ height: '0', round: 0, step: 0 }));
}

function configure(home: string): void {
  const genesis = join(home, 'config/genesis.json');
  writeFileSync(genesis, readFileSync(genesis, 'utf8').replace('"ed25519"', '"ml_dsa_65"'));
  const file = join(home, 'config/config.toml');
  let text = readFileSync(file, 'utf8');
  for (const [name, value] of Object.entries(SETTINGS))
    text = text.replace(new RegExp(`^${name} = .*$`, 'm'), `${name} = ${value}`);
  writeFileSync(file, text);
}
