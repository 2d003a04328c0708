/** The card payments as a history and the days after it. Each payment is a line of CSV. */
import { readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { HEADER } from './card-network.ts';

const LAST_DAYS = 14;
/** A quick run takes one of so many customers. */
const QUICK_SHARE = 25;

export interface Payments {
  readonly history: readonly string[];
  readonly days: readonly (readonly string[])[];
}

export function readPayments(file: string, isQuick: boolean): Payments {
  const all = gunzipSync(readFileSync(file)).toString().trimEnd().split('\n').slice(1);
  const lines = isQuick ? all.filter((line) => Number(line.split(',')[2]) % QUICK_SHARE === 0) : all;
  const days = [...Map.groupBy(lines, (line) => line.split(',')[1]!.slice(0, 10)).values()];
  return { history: days.slice(0, -LAST_DAYS).flat(), days: days.slice(-LAST_DAYS) };
}

/** Returns the file's path. */
export function writeTable(file: string, lines: readonly string[]): string {
  writeFileSync(file, `${HEADER}\n${lines.join('\n')}\n`);
  return file;
}

export function recordOf(line: string): object {
  const [key, time, customer, terminal, amount] = line.split(',');
  const data = { time: `${time}Z`, customer: Number(customer), terminal: Number(terminal), amount: Number(amount) };
  return { kind: 'card', key, data };
}
