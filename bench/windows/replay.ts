/** Four validators decide two weeks of the card payments day by day, and publish each day's labels a week later. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { type Cards, MASKED_KIND, PQ, WINDOW_OPTIONS } from './cards.ts';
import { undecidedShare } from './disorder.ts';
import { maskSettings } from './masks.ts';

const [FIRST_DAY, DAYS, DELAY_DAYS] = ['2018-08-01', 14, 7];
const BANKS = 4;
const DISORDER_MS = 10_000;
/** The table's times name no zone. */
const ZONE = ['--zone', 'UTC'];

/** The customer is hidden. */
const MASK = { open: ['time', 'amount', 'ratio'], shared: ['terminal'] };

const dayAt = (offset: number): string =>
  new Date(Date.parse(FIRST_DAY) + offset * 86_400_000).toISOString().slice(0, 10);

export interface Replayed {
  /** Shares of the test week's records, and of its frauds. */
  readonly equal: number;
  readonly caught: number;
  readonly rehearsedCaught: number;
  /** Shares of the last day that stay undecided when it is sent again: sorted, and shuffled within ten seconds. Empty for the masked kind. */
  readonly undecided: readonly number[];
  /** Records a second of each day's `pq propose`, with the start of that command. */
  readonly dayRates: readonly number[];
}

export async function replay(cards: Cards): Promise<Replayed> {
  const { folder, kind } = cards;
  const isMasked = kind === MASKED_KIND;
  const rowsOf = (name: string): string[][] =>
    readFileSync(join(folder, name), 'utf8')
      .trimEnd()
      .split('\n')
      .slice(1)
      .map((line) => line.split(','));
  const schema = join(folder, 'card.schema.json');
  await cards.run(['schema', 'cards.csv', '--label', 'fraud', '--windows', 'windows.json', '--out', schema], 'out');
  const undecided: number[] = [];
  const dayRates: number[] = [];
  const members = Array.from({ length: BANKS }, () => ['--member', 'model.txt']).flat();
  await cards.run(
    [
      'rehearse',
      'cards.csv',
      ...members,
      ...WINDOW_OPTIONS,
      '--schema',
      schema,
      ...ZONE,
      '--keep-thresholds',
      '--out',
      'rehearsed.csv',
    ],
    'rehearsal.txt',
  );
  const rehearsed = new Map(
    rowsOf('rehearsed.csv').map(([line, ...cells]) => [cards.lines[Number(line) - 2]!.split(',')[0]!, cells]),
  );
  const decided = new Map<string, string>();
  const settings = ['--windows', join(folder, 'windows.json'), '--schemas', JSON.stringify({ [kind]: schema })];
  const options = {
    pq: PQ,
    validators: BANKS,
    model: join(folder, 'model.txt'),
    settings,
    ...(isMasked && { settingsOf: maskSettings(folder, MASK) }),
    genesis: ['--keep-records', '40d'],
  };
  await RecordsNetwork.run(options, async ({ ports }) => {
    const apiOf = (bank: number): string[] => ['--api', String(ports[bank % BANKS])];
    const importAll = (file: string, more: readonly string[] = []): Promise<unknown> =>
      Promise.all(
        ports.map((_, bank) =>
          cards.run(['windows', 'import', file, '--key', 'ref', ...ZONE, ...more, ...apiOf(bank)], 'out'),
        ),
      );
    const labelled = ['--label', 'fraud'];
    await importAll(
      cards.write('history.csv', (day) => day < dayAt(-DELAY_DAYS)),
      labelled,
    );
    await importAll(
      cards.write('history.csv', (day) => day >= dayAt(-DELAY_DAYS) && day < FIRST_DAY, true),
      labelled,
    );
    for (let offset = 0; offset < DAYS; offset++) {
      const known = cards.write('labels.csv', (day, line) => day === dayAt(offset - DELAY_DAYS) && line.endsWith(',1'));
      if (offset < DELAY_DAYS) await importAll(known, labelled);
      else
        await cards.run(
          ['report', known, '--key', 'ref', ...labelled, '--publish', ...apiOf(offset - DELAY_DAYS)],
          'out',
        );
      const payments = cards.write('day.csv', (day) => day === dayAt(offset));
      const startMs = performance.now();
      await cards.run(['propose', payments, '--key', 'ref', ...ZONE, ...labelled, ...apiOf(offset)], 'decided.csv');
      const seconds = (performance.now() - startMs) / 1000;
      const rows = rowsOf('decided.csv');
      dayRates.push(rows.length / seconds);
      for (const [key, , , decision] of rows) decided.set(key!, decision!);
    }
    if (isMasked) return;
    for (const [i, disorderMs] of [0, DISORDER_MS].entries())
      undecided.push(await undecidedShare(ports[0]!, rowsOf('day.csv'), i + 1, disorderMs));
  });
  const test = rowsOf('test.csv') as [ref: string, fraud: string][];
  if (!test.every(([ref]) => decided.has(ref))) throw new Error('Some payments of the test week have no decision.');
  const frauds = test.filter(([, fraud]) => fraud === '1');
  const share = (rows: typeof test, holds: (ref: string) => boolean): number =>
    rows.filter(([ref]) => holds(ref)).length / rows.length;
  return {
    undecided,
    dayRates,
    equal: share(test, (ref) => rehearsed.get(ref)!.includes(decided.get(ref)!)),
    caught: share(frauds, (ref) => decided.get(ref) !== 'APPROVED'),
    rehearsedCaught: share(frauds, (ref) => !rehearsed.get(ref)!.includes('APPROVED')),
  };
}
