/**
 * Runs `pq model features` beside DuckDB with one thread: `npm run build && npm run bench -- features [--data cards.csv.gz] [--rows N] [--turns N]`.
 * Both compute twelve windows in alternating turns. It compares their values, and prints the processor time of each whole process.
 *
 * Without `--data`, it generates 500 000 payments or `--rows N`. `--alone` leaves DuckDB out, and discards the output.
 * The first run installs DuckDB in `.pq/duckdb`, because nothing else needs it.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { generator } from '../src/agent/training/random.ts';
import { headline, report } from '../src/bench/report.ts';
import { DAY_MS, LABEL_DAYS, WINDOWS } from './features/windows.ts';

const DUCKDB = '@duckdb/node-api@2.0.0-r.1';
const ROOT = join(import.meta.dirname, '..');
const GENERATED = { rowsPerDay: 150_000, customers: 300_000, terminals: 30_000 };
/** The two programs add the amounts of a mean in another order. */
const TOLERANCE = 1e-9;
const USAGE_REPORT = `data:text/javascript,import{writeSync}from'node:fs';process.on('exit',()=>writeSync(3,JSON.stringify(process.resourceUsage())))`;

const { values } = parseArgs({
  options: {
    data: { type: 'string' },
    rows: { type: 'string', default: '500000' },
    turns: { type: 'string', default: '3' },
    alone: { type: 'boolean', default: false },
  },
});

/** One terminal has a twentieth of all payments. */
function generate(file: string, rows: number): void {
  const random = generator(1);
  const among = (count: number): number => 1 + Math.floor(count * random());
  let text = 'ref,time,customer,terminal,amount,fraud\n';
  for (let ref = 0; ref < rows; ref++) {
    const time = new Date(Date.UTC(2018, 6) + (ref * DAY_MS) / GENERATED.rowsPerDay).toISOString().slice(0, 19);
    const terminal = random() < 0.05 ? 0 : among(GENERATED.terminals);
    text += `${ref},${time},${among(GENERATED.customers)},${terminal},${(200 * random() ** 2).toFixed(2)},${Number(random() < 0.008)}\n`;
    if (text.length < 65_536 && ref < rows - 1) continue;
    fs.appendFileSync(file, text);
    text = '';
  }
}

/** Returns the seconds of processor time. */
function measure(name: string, args: readonly string[], output?: string): number {
  const stdout = output === undefined ? 'ignore' : fs.openSync(output, 'w');
  const run = spawnSync(process.execPath, ['--import', USAGE_REPORT, ...args], {
    stdio: ['ignore', stdout, 'pipe', 'pipe'],
  });
  if (stdout !== 'ignore') fs.closeSync(stdout);
  if (run.status !== 0) throw new Error(`${name} has failed: ${run.stderr}`);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(String(run.output[3]));
  const seconds = (userCPUTime + systemCPUTime) / 1e6;
  console.log(
    `${name.padEnd(7)}${seconds.toFixed(1).padStart(7)} s${String(Math.round((1024 * maxRSS) / 1e6)).padStart(7)} MB`,
  );
  return seconds;
}

/** Returns the number of rows. Each program writes the time in its own way, so that column is left out. */
async function requireEqual(own: string, other: string): Promise<number> {
  const linesOf = (file: string): AsyncIterator<string> =>
    createInterface(fs.createReadStream(file))[Symbol.asyncIterator]();
  const lines = linesOf(own);
  const others = linesOf(other);
  const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= TOLERANCE * Math.abs(a);
  for (let rows = -1; ; rows++) {
    const [line, expected] = await Promise.all([lines!.next(), others!.next()]);
    if (line.done && expected.done) return rows;
    const cells: string[] = line.value?.split(',') ?? [];
    const wanted: string[] = expected.value?.split(',') ?? [];
    const isEqual = cells.every((cell, i) => i === 1 || cell === wanted[i] || isNear(Number(cell), Number(wanted[i])));
    if (!isEqual || cells.length !== wanted.length)
      throw new Error(`The values differ:\n${line.value}\n${expected.value}`);
  }
}

const installed = join(ROOT, '.pq/duckdb');
if (!values.alone && !fs.existsSync(join(installed, 'node_modules/@duckdb/node-api')))
  execFileSync('npm', ['install', '--prefix', installed, '--ignore-scripts', DUCKDB], { stdio: 'inherit' });
const folder = fs.mkdtempSync(join(tmpdir(), 'pq-features-'));
const table = join(folder, 'table.csv');
const windows = join(folder, 'windows.json');
const own = join(folder, 'pq.csv');
const other = join(folder, 'duckdb.csv');
try {
  if (values.data === undefined) generate(table, Number(values.rows));
  else fs.writeFileSync(table, (values.data.endsWith('.gz') ? gunzipSync : Buffer.from)(fs.readFileSync(values.data)));
  fs.writeFileSync(windows, JSON.stringify(WINDOWS));
  const options = ['--windows', windows, '--label', 'fraud', '--label-delay', `${LABEL_DAYS}d`, '--zone', 'UTC'];
  const ratios: number[] = [];
  for (let turn = 0; turn < Number(values.turns); turn++) {
    const seconds = measure(
      'pq',
      [join(ROOT, 'build/cli/pq.js'), 'model', 'features', table, ...options],
      values.alone ? undefined : own,
    );
    if (!values.alone)
      ratios.push(seconds / measure('DuckDB', [join(ROOT, 'bench/features/duckdb.ts'), installed, table, other]));
  }
  if (ratios.length > 0) {
    const sorted = ratios.toSorted((a, b) => a - b).map((ratio) => ratio.toFixed(2));
    console.log(`The values of all ${await requireEqual(own, other)} rows are equal.`);
    console.log(`pq takes ${sorted[sorted.length >> 1]} times as long as DuckDB (${sorted[0]}–${sorted.at(-1)}).`);
  }
  console.log(headline(report([])));
} finally {
  fs.rmSync(folder, { recursive: true });
}
