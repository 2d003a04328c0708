/**
 * Measures what an audit costs: `npm run build && npm run bench -- audit [--decisions 100000] [--validators 4] [--first-port 8101]`.
 * It runs the commands at a test network, and compares their CPU times.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { percentiles } from '../src/backtest/statistics.ts';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { HttpNode } from '../src/client/http/http-node.ts';
import { THIS_BUILD } from './pace/setup.ts';

interface Usage {
  readonly seconds: number;
  readonly memoryMb: number;
}

const { values } = parseArgs({
  options: {
    decisions: { type: 'string', default: '100000' },
    validators: { type: 'string', default: '4' },
    'first-port': { type: 'string', default: '8101' },
  },
});
const DECISIONS = Number(values.decisions);
const BATCH = 500;
const PROPOSED_ROWS = 20_000;
const PROOF_FILES = 5000;
/** Turns with and without an export, and the lone records of each. */
const TURNS = 4;
const LONE_RECORDS = 25;
const GENESIS = '--genesis .pq/testnet/genesis.json';
/** At its end, a command writes its usage to descriptor 3. */
const PROBE = `data:text/javascript,import { writeSync } from 'node:fs';
process.on('exit', () => {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  writeSync(3, JSON.stringify({ seconds: (userCPUTime + systemCPUTime) / 1e6, memoryMb: maxRSS / 1024 }));
});`;

const folder = mkdtempSync(join(tmpdir(), 'pq-audit-'));
const node = new HttpNode(`http://127.0.0.1:${values['first-port']}`, undefined);
const rows: string[][] = [];
let proposed = 0;

/** Starts `pq`. `flags` are those of Node.js. */
function start(line: string, flags: readonly string[] = [], signal?: AbortSignal): ChildProcess {
  const args = [...flags, join(THIS_BUILD, 'build/cli/pq.js'), ...line.split(' ')];
  return spawn(process.execPath, args, { cwd: folder, signal, stdio: ['ignore', 'ignore', 'ignore', 'pipe'] });
}

async function run(line: string, signal?: AbortSignal): Promise<void> {
  const [code] = await once(start(line, [], signal), 'exit');
  if (code !== 0) throw new Error(`pq ${line} has ended with ${code}.`);
}

async function usageOf(line: string): Promise<Usage> {
  const child = start(line, ['--import', PROBE]);
  const [usage, [code]] = await Promise.all([json(child.stdio[3] as Readable), once(child, 'exit')]);
  if (code !== 0) throw new Error(`pq ${line} has ended with ${code}.`);
  return usage as Usage;
}

function compare(name: string, figure: number, base: number, unit: string, limit: number): void {
  rows.push([
    name,
    `${figure.toFixed(2)} ${unit}`,
    `${base.toFixed(2)} ${unit}`,
    (figure / base).toFixed(2),
    `${limit}`,
  ]);
}

function nextRecord(): object {
  proposed += 1;
  return { kind: 'order', key: `O-${proposed}`, data: { amount: proposed % 300, country: 'FR' } };
}

/** Has so many more records decided, and returns a time just after them. */
async function fill(count: number): Promise<string> {
  for (let sent = 0; sent < count; sent += BATCH) {
    const records = Array.from({ length: Math.min(BATCH, count - sent) }, nextRecord);
    await node.call('ProposeMany', { records, wait: '30s' }, 30_000);
  }
  return new Date().toISOString();
}

async function loneTimes(): Promise<number[]> {
  const times: number[] = [];
  for (let i = 0; i < LONE_RECORDS; i++) {
    await delay(50);
    const beganMs = performance.now();
    await node.call('Propose', { record: nextRecord(), wait: '30s' }, 30_000);
    times.push(performance.now() - beganMs);
  }
  return times;
}

async function measureLoneRecord(exporting: string): Promise<void> {
  const idle: number[] = [];
  const busy: number[] = [];
  for (let turn = 0; turn < TURNS; turn++) {
    idle.push(...(await loneTimes()));
    const stop = new AbortController();
    const exports = (async (): Promise<never> => {
      for (;;) await run(exporting, stop.signal);
    })().catch((error: unknown) => {
      if (!stop.signal.aborted) throw error;
    });
    await delay(1000);
    busy.push(...(await loneTimes()));
    stop.abort();
    await exports;
  }
  compare(
    "a lone record's median time during an export, and without",
    percentiles(busy).p50,
    percentiles(idle).p50,
    'ms',
    2,
  );
}

/** Has records decided up to this total, and measures the commands on all of them. */
async function auditOf(total: number): Promise<{ readonly period: string; readonly usages: Record<string, Usage> }> {
  const period = `--since 1d --until ${await fill(total - proposed)}`;
  // A later commit proves the end of the period.
  await fill(1);
  const usages = {
    'pq proof': await usageOf(`proof ${period} --out whole.jsonl`),
    'pq verify': await usageOf(`verify whole.jsonl ${GENESIS}`),
    'pq verify --out': await usageOf(`verify whole.jsonl ${GENESIS} --out whole.csv`),
  };
  return { period, usages };
}

async function measurePeriods(): Promise<void> {
  const tenth = await auditOf(DECISIONS / 10);
  const { period: whole, usages } = await auditOf(DECISIONS);
  for (const [name, { seconds, memoryMb }] of Object.entries(usages)) {
    compare(`${name}: all decisions, and a tenth`, seconds, tenth.usages[name]!.seconds, 's', 12);
    compare('  its memory', memoryMb, tenth.usages[name]!.memoryMb, 'MB', 1.5);
  }
  const verified = usages['pq verify']!;
  const listed = await usageOf(`decisions ${whole} --records --json`);
  compare('pq verify, and pq decisions --records --json', verified.seconds, listed.seconds, 's', 1.5);
  await measureLoneRecord(`proof ${whole} --out again.jsonl`);
}

async function measureProofs(): Promise<void> {
  const propose = (name: string, more = ''): Promise<Usage> => {
    const lines = Array.from({ length: PROPOSED_ROWS }, (_, i) => `${name}-${i},${i % 300},FR\n`);
    writeFileSync(join(folder, `${name}.csv`), `ref,amount,country\n${lines.join('')}`);
    return usageOf(`propose ${name}.csv --key ref --kind order${more}`);
  };
  const plain = await propose('plain');
  const proved = await propose('proved', ' --proofs proofs');
  compare('pq propose with --proofs, and without', proved.seconds, plain.seconds, 's', 2);
  const names = readdirSync(join(folder, 'proofs')).slice(0, PROOF_FILES);
  mkdirSync(join(folder, 'some'));
  for (const name of names) linkSync(join(folder, 'proofs', name), join(folder, 'some', name));
  const one = await usageOf(`verify some/${names[0]} ${GENESIS}`);
  const all = await usageOf(`verify some ${GENESIS}`);
  compare(`pq verify with ${PROOF_FILES} proofs, and with one`, all.seconds, one.seconds, 's', 40);
}

try {
  writeFileSync(join(folder, 'rules.yaml'), 'rules: {order: [{otherwise: approve}]}\n');
  await run(`testnet start --validators ${values.validators} --first-port ${values['first-port']} --rules rules.yaml`);
  await measurePeriods();
  await measureProofs();
  const bytes = Math.round(statSync(join(folder, 'whole.jsonl')).size / DECISIONS);
  console.log(
    `${DECISIONS} decisions of ${values.validators} validators, with ${bytes} bytes for each. Seconds are CPU time.`,
  );
  console.log([...table(['', 'first', 'second', 'ratio', 'at most'], rows), headline(report([]))].join('\n'));
} finally {
  await run('testnet stop');
  rmSync(folder, { recursive: true });
}
