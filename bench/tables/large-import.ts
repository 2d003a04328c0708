/** One validator imports generated payments with one `pq windows import`. */
import { hash } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { table } from '../../src/cli/ui/table.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { CARD_WINDOWS } from '../windows/cards.ts';
import { CardNetwork, type CardOptions, HEADER } from './card-network.ts';

const DAY_ROWS = 150_000;
const CUSTOMERS = 300_000;
const TERMINALS = 30_000;
const SAMPLE_MS = 2000;
const PROGRESS_MS = 60_000;
const WINDOWS = {
  ...CARD_WINDOWS,
  terminals_7d: { by: 'customer', over: '7d', value: 'distinct(terminal)' },
  customers_30d: { by: 'terminal', over: '30d', value: 'distinct(customer)' },
};

/** Terminal 0 has a twentieth of all payments. */
function lineOf(row: number): string {
  const bytes = hash('sha256', String(row), 'buffer');
  const draw = (i: number): number => bytes.readUInt32LE(4 * i) / 2 ** 32;
  const time = new Date(Date.UTC(2018, 6, 1) + (row * 86_400_000) / DAY_ROWS).toISOString().slice(0, 19);
  const terminal = draw(0) < 0.05 ? 0 : Math.ceil(TERMINALS * draw(1));
  const amount = (200 * draw(2) ** 2).toFixed(2);
  return `${row},${time},${Math.ceil(CUSTOMERS * draw(3))},${terminal},${amount},${Number(draw(4) < 0.008)}\n`;
}

function diskMbOf(home: string): number {
  const { windowPages, windowRows } = homePaths(home);
  const files = [windowPages, windowRows].flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));
  return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0) / 1e6;
}

/** The CPU time of a process and its threads, or of the children for which it has waited. Milliseconds. */
function cpuMsOf(pid: number, of: 'itself' | 'children'): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  const first = of === 'itself' ? 11 : 13;
  return 10 * (Number(fields[first]) + Number(fields[first + 1]));
}

/** Prints one column for each build and size. */
export async function largeImports(
  options: Omit<CardOptions, 'build'>,
  builds: readonly string[],
  sizes: readonly number[],
): Promise<void> {
  const titles: string[] = [];
  const columns: Record<string, number>[] = [];
  for (const rows of sizes)
    for (const [i, build] of builds.entries()) {
      titles.push(`${rows} rows${i === 0 ? '' : ', the other'}`);
      columns.push(await largeImport({ ...options, build }, rows));
      console.error(`${titles.at(-1)}: ${JSON.stringify(columns.at(-1))}`);
    }
  const cells = Object.keys(columns[0]!).map((name) => [name, ...columns.map((column) => column[name]!.toFixed(0))]);
  console.log(table(['an import', ...titles], cells).join('\n'));
}

async function largeImport(options: CardOptions, rows: number): Promise<Record<string, number>> {
  let figures = {};
  const file = join(options.folder, 'generated.csv');
  writeFileSync(file, `${HEADER}\n`);
  for (let first = 0; first < rows; first += DAY_ROWS)
    appendFileSync(
      file,
      Array.from({ length: Math.min(DAY_ROWS, rows - first) }, (_, i) => lineOf(first + i)).join(''),
    );
  await CardNetwork.run({ ...options, validators: 1, windows: WINDOWS }, async (cards) => {
    await cards.settled();
    const beganMs = Date.now();
    const totals = (): number[] => [
      cpuMsOf(cards.network.pidOf(0), 'itself'),
      cpuMsOf(process.pid, 'children'),
      cards.network.writtenBytes(),
    ];
    const before = totals();
    const diskMb: number[] = [];
    const showProgress = (): void => {
      const calls = readdirSync(homePaths(cards.home).windowRows).length;
      const { clockMs } = cards.longestStallSince(beganMs);
      console.log(`${calls} calls, ${diskMbOf(cards.home).toFixed(0)} MB, longest stall ${clockMs.toFixed(0)} ms`);
    };
    const sampler = setInterval(() => diskMb.push(diskMbOf(cards.home)), SAMPLE_MS);
    const progress = setInterval(showProgress, PROGRESS_MS);
    try {
      const { seconds, memoryMb } = await cards.send('windows import', file);
      await cards.settled();
      const stall = cards.longestStallSince(beganMs);
      const [nodeMs, commandMs, written] = totals().map((total, i) => (total - before[i]!) / rows);
      figures = {
        'seconds of the command': seconds,
        'seconds until the merges have ended': (Date.now() - beganMs) / 1000,
        "the validator's CPU time for a row, µs": 1000 * nodeMs!,
        "the command's CPU time for a row, µs": 1000 * commandMs!,
        'bytes written for a row': written!,
        'longest stall in CPU time, ms': stall.cpuMs,
        'longest stall on the clock, ms': stall.clockMs,
        'most memory, MB': memoryMb,
        'most disk, MB': Math.max(...diskMb),
        'disk at the end, MB': diskMbOf(cards.home),
      };
    } finally {
      clearInterval(sampler);
      clearInterval(progress);
    }
  });
  return figures;
}
