/** The card payments of the Fraud Detection Handbook, their twelve windows, and the model that is trained on them. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';

export const PQ = join(import.meta.dirname, '../../build/cli/pq.js');
export const MASKED_KIND = 'masked.card';
const MEAN_MS = 30 * 86_400_000;
const CENT = 0.01;
export const WINDOW_OPTIONS = ['--windows', 'windows.json', '--label', 'fraud', '--label-delay', '7d'];

/** `over`: three spans for each of the two fields. */
export function twelveWindows(
  fields: { readonly customer: string; readonly terminal: string },
  over: Readonly<Record<'customer' | 'terminal', readonly string[]>>,
): Record<string, object> {
  const values = {
    customer: { count: 'count', mean: 'mean(amount)' },
    terminal: { count: 'count', reported: 'reported' },
  };
  return Object.fromEntries(
    (['customer', 'terminal'] as const).flatMap((by) =>
      over[by].flatMap((span) =>
        Object.entries(values[by]).map(([name, value]) => [
          `${by}_${name}_${span}`,
          { by: fields[by], over: span, value },
        ]),
      ),
    ),
  );
}

export const CARD_WINDOWS = twelveWindows(
  { customer: 'customer', terminal: 'terminal' },
  { customer: ['1d', '7d', '30d'], terminal: ['8d', '14d', '37d'] },
);
const TERMINAL_WINDOWS = Object.fromEntries(
  Object.entries(CARD_WINDOWS).filter(([name]) => name.startsWith('terminal')),
);

/**
 * Adds the ratio that a bank sends in place of its customer: the amount divided by the mean of that customer's earlier payments of 30 days,
 * rounded to a power of √2. It is 1 if there are none.
 */
function withRatios(lines: readonly string[]): string[] {
  const histories = new Map<string, { readonly timeMs: number; readonly amount: number }[]>();
  return lines.map((line) => {
    const cells = line.split(',');
    const timeMs = Date.parse(`${cells[1]}Z`);
    const customer = cells[2]!;
    const amount = Math.max(CENT, Number(cells[4]));
    const earlier = histories.get(customer)?.filter((each) => each.timeMs > timeMs - MEAN_MS) ?? [];
    const mean = earlier.length === 0 ? amount : earlier.reduce((sum, each) => sum + each.amount, 0) / earlier.length;
    const ratio = 2 ** (Math.round(2 * Math.log2(amount / mean)) / 2);
    histories.set(customer, [...earlier, { timeMs, amount }]);
    return cells.toSpliced(-1, 0, ratio.toFixed(4)).join();
  });
}

export class Cards {
  readonly kind: string;
  readonly folder: string;
  readonly header: string;
  /** In the order of time: ref, time, customer, terminal, amount, ratio (only for the masked kind), fraud. */
  readonly lines: readonly string[];

  /** Writes `cards.csv` and `windows.json` into the folder. */
  constructor(file: string, folder: string, kind = 'card') {
    const text = gunzipSync(readFileSync(file)).toString();
    const [header = '', ...lines] = text.trimEnd().split('\n');
    const isMasked = kind === MASKED_KIND;
    this.kind = kind;
    this.folder = folder;
    this.header = isMasked ? header.replace(',fraud', ',ratio,fraud') : header;
    this.lines = isMasked ? withRatios(lines) : lines;
    const windows = isMasked ? TERMINAL_WINDOWS : CARD_WINDOWS;
    this.write('cards.csv', () => true);
    writeFileSync(join(folder, 'windows.json'), JSON.stringify({ kind, time: 'time', late: 'any', windows }));
  }

  /** Writes the rows whose day, such as 2018-08-01, is wanted. `isEarly`: their labels are empty. Returns the file's name. */
  write(name: string, isWanted: (day: string, line: string) => boolean, isEarly = false): string {
    const lines = this.lines.filter((line) => isWanted(line.split(',')[1]!.slice(0, 10), line));
    writeFileSync(
      join(this.folder, name),
      `${[this.header, ...lines.map((line) => (isEarly ? line.slice(0, -1) : line))].join('\n')}\n`,
    );
    return name;
  }

  /** Runs `pq` with its output in a file, and returns its processor time in seconds. */
  async run(args: readonly string[], out: string, nodeFlags: readonly string[] = []): Promise<number> {
    const file = openSync(join(this.folder, out), 'w');
    const report =
      "data:text/javascript,process.on('exit',()=>fs.writeSync(3,JSON.stringify(process.cpuUsage())));import fs from 'node:fs'";
    const child = spawn(process.execPath, [...nodeFlags, '--import', report, PQ, ...args], {
      cwd: this.folder,
      stdio: ['ignore', file, 'inherit', 'pipe'],
    });
    closeSync(file);
    let usage = '';
    child.stdio[3]!.on('data', (part: Buffer) => {
      usage += part.toString();
    });
    const [code] = (await once(child, 'close')) as [number | null];
    if (code !== 0) throw new Error(`pq ${args.join(' ')} ended with ${code}.`);
    const { user, system } = JSON.parse(usage) as NodeJS.CpuUsage;
    return (user + system) / 1e6;
  }

  /** Trains on `training.csv`, and writes `model.txt`, its card and `test.csv`. Returns the figures of each way to see a record. */
  async train(python: string): Promise<Record<string, { readonly precision: number; readonly caught: number }>> {
    const script = join(import.meta.dirname, 'train.py');
    return JSON.parse((await promisify(execFile)(python, [script], { cwd: this.folder })).stdout);
  }
}
