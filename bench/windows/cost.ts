/** The time that windows take in a table and in a network. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_BATCH } from '../../src/client/limits.ts';
import { highestRates } from '../consensus/records/highest-rate.ts';
import { RecordsClient } from '../consensus/records/load.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { type Cards, PQ, WINDOW_OPTIONS } from './cards.ts';

const TREES = 100;
const FIRST_RATE = 1250;
const HEAP = ['--max-old-space-size=500'];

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
      return highestRates(clients, FIRST_RATE, false);
    }),
  );
}
