/** The card payments of the Fraud Detection Handbook, their twelve windows, and the model that is trained on them. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';

export const PQ = join(import.meta.dirname, '../../build/cli/pq.js');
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

export class Cards {
  readonly folder: string;
  readonly header: string;
  /** In the order of time: ref, time, customer, terminal, amount, fraud. */
  readonly lines: readonly string[];

  /** Writes `cards.csv` and `windows.json` into the folder. */
  constructor(file: string, folder: string) {
    const text = gunzipSync(readFileSync(file)).toString();
    const [header = '', ...lines] = text.trimEnd().split('\n');
    [this.folder, this.header, this.lines] = [folder, header, lines];
    const over = { customer: ['1d', '7d', '30d'], terminal: ['8d', '14d', '37d'] };
    const windows = twelveWindows({ customer: 'customer', terminal: 'terminal' }, over);
    writeFileSync(join(folder, 'cards.csv'), text);
    writeFileSync(join(folder, 'windows.json'), JSON.stringify({ kind: 'card', time: 'time', late: 'any', windows }));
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
