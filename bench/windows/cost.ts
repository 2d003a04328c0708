/** The time and the memory that windows take: in a table, in a network, and in a validator with many values. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_BATCH } from '../../src/api/limits.ts';
import { HttpNode } from '../../src/client/http-node.ts';
import { highestRates } from '../consensus/records/highest-rate.ts';
import { RecordsClient } from '../consensus/records/load.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { type Cards, PQ, WINDOW_OPTIONS } from './cards.ts';

const [TREES, FIRST_RATE, P99_LIMIT_MS] = [100, 1250, 1000];
const HEAP = ['--max-old-space-size=500'];
const FEW_VALUES = 1000;

/** Processor seconds of `pq model features` for the table, and for one with `times` as many customers and terminals. */
export async function tableSeconds(cards: Cards, times: number): Promise<[large: number, small: number]> {
  const file = join(cards.folder, 'large.csv');
  writeFileSync(file, `${cards.header}\n`);
  for (let from = 0; from < cards.lines.length; from += MAX_BATCH) {
    const copies = cards.lines.slice(from, from + MAX_BATCH).flatMap((line) => {
      const [ref, time, customer, terminal, ...rest] = line.split(',');
      const numbered = (value: string | undefined, copy: number): number => times * Number(value) + copy;
      return Array.from({ length: times }, (_, copy) =>
        [numbered(ref, copy), time, numbered(customer, copy), numbered(terminal, copy), ...rest].join(),
      );
    });
    appendFileSync(file, `${copies.join('\n')}\n`);
  }
  const secondsOf = (name: string): Promise<number> =>
    cards.run(['model', 'features', name, ...WINDOW_OPTIONS], 'out', HEAP);
  return [await secondsOf('large.csv'), await secondsOf('cards.csv')];
}

/** The highest rates of four validators with twelve windows and with none. */
export function rates(): Promise<number[]> {
  const options = { pq: PQ, validators: 4, trees: TREES };
  return RecordsNetwork.run({ ...options, hasWindows: true }, (windowed) =>
    RecordsNetwork.run(options, async (plain) => {
      const clients = [await RecordsClient.connect(windowed, 'windows'), await RecordsClient.connect(plain, 'none')];
      const subjects = clients.map((client) => ({
        firstStep: 0,
        async holds(perSecond: number, seconds: number): Promise<boolean> {
          const { approved, latencyMs, cpuUs } = await client.load(perSecond, seconds);
          process.stderr.write(
            `${client.name}: ${perSecond}/s, p99 ${Math.round(latencyMs.p99)} ms, ${Math.round(cpuUs)} µs\n`,
          );
          return approved >= perSecond * seconds && latencyMs.p99 <= P99_LIMIT_MS;
        },
      }));
      return highestRates(subjects, FIRST_RATE, false);
    }),
  );
}

/** The peak of a validator's private memory in MB, while it imports `values` records with a value each, and as many with few values. */
export async function memoryMb(folder: string, values: number): Promise<[many: number, few: number]> {
  const file = join(folder, 'count.json');
  writeFileSync(file, JSON.stringify({ kind: 'card', windows: { count: { by: 'card', over: '7d', value: 'count' } } }));
  const peakWith = (records: number, different: number): Promise<number> =>
    RecordsNetwork.run({ pq: PQ, validators: 1, trees: 1, settings: ['--windows', file] }, async (network) => {
      const node = new HttpNode(`http://127.0.0.1:${network.ports[0]}`, undefined);
      const time = new Date().toISOString();
      let peak = 0;
      for (let from = 0; from < records; from += MAX_BATCH) {
        const rows = Array.from({ length: MAX_BATCH }, (_, i) => ({
          record: { key: String(from + i), data: { card: (from + i) % different } },
          time,
        }));
        await node.call('ImportWindows', { kind: 'card', rows }, 60_000);
        peak = Math.max(peak, network.anonymousMb());
        if (from % 500_000 === 0) process.stderr.write(`${from} of ${records} records: ${Math.round(peak)} MB\n`);
      }
      return peak;
    });
  return [await peakWith(values, values), await peakWith(values, FEW_VALUES)];
}
