/**
 * `npm run bench:windows`: what windows gain on simulated card payments, and what they cost. Run `npm run build` first.
 *
 * `--filter network --data cards.csv.gz --python PYTHON` takes about a quarter of an hour. The table needs the Fraud Detection Handbook's
 * payments from 15 June to 14 August 2018, with the columns `ref,time,customer,terminal,amount,fraud`. PYTHON needs LightGBM, pandas and
 * scikit-learn.
 *
 * `--filter long-run` prints a validator's memory over five million records, and takes up to an hour. Each validator needs 11 GB of disk.
 *
 * `--filter merge` prints the memory that a merge of 4 GB needs, and takes 8 GB of disk.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { spreadOf } from './figures/spread.ts';
import { Cards, MASKED_KIND, WINDOW_OPTIONS } from './windows/cards.ts';
import { rates, tableSeconds } from './windows/cost.ts';
import { maskCosts } from './windows/masks.ts';
import { printMemory } from './windows/memory.ts';
import { mergeRiseMb } from './windows/merge.ts';
import { replay } from './windows/replay.ts';
import { type Scale, scales } from './windows/scale.ts';

const { values: options } = parseArgs({
  options: {
    filter: { type: 'string', default: 'quality,network,masked,mask-cost,table,rate,memory' },
    /** The row mask-cost then takes too few records for a figure. */
    quick: { type: 'boolean', default: false },
    data: { type: 'string', default: '../shared/data/cards.csv.gz' },
    /** It needs the packages lightgbm, pandas and scikit-learn. */
    python: { type: 'string', default: 'python3' },
    values: { type: 'string', default: '10000000' },
    /** For the row long-run, which runs only if `--filter` names it. */
    records: { type: 'string', default: '5000000' },
    validators: { type: 'string', default: '1' },
    'first-port': { type: 'string' },
  },
});
const wants = (...rows: string[]): boolean => rows.some((row) => options.filter.split(',').includes(row));
const percent = (share: number): string => `${(100 * share).toFixed(2)} %`;

function show(what: string, figures: string, goal?: { readonly text: string; readonly isMet: boolean }): void {
  console.log(`${what}: ${figures}${goal ? ` (goal: ${goal.text}; ${goal.isMet ? 'met' : 'MISSED'})` : ''}`);
}

async function quality(cards: Cards): Promise<void> {
  await cards.run(['model', 'features', 'cards.csv', ...WINDOW_OPTIONS], 'training.csv');
  for (const bank of [0, 1, 2, 3]) {
    const file = cards.write('bank.csv', (_, line) => Number(line.split(',')[2]) % 4 === bank);
    await cards.run(['model', 'features', file, ...WINDOW_OPTIONS], `own${bank}.csv`);
  }
  for (const [sees, { precision, caught }] of Object.entries(await cards.train(options.python))) {
    const goal = { text: 'at least 0.61 and 67 %', isMet: precision >= 0.61 && caught >= 0.67 };
    const figures = `average precision ${precision.toFixed(3)}, ${percent(caught)} caught at 1 % false alarms`;
    show(`model that sees "${sees}"`, figures, sees === 'shared' ? goal : undefined);
  }
}

/** `plain`: the share of the fraud that validators catch on plain records. */
async function masked(plain: number): Promise<void> {
  const cards = new Cards(options.data, mkdtempSync(join(folder, 'masked-')), MASKED_KIND);
  await cards.run(['model', 'features', 'cards.csv', ...WINDOW_OPTIONS], 'training.csv');
  await cards.train(options.python);
  const { equal, caught } = await replay(cards);
  show('masked decisions that equal the rehearsal', percent(equal), { text: 'at least 99.5 %', isMet: equal >= 0.995 });
  show('fraud caught with the customer hidden', `${percent(caught)}, against ${percent(plain)} on plain records`, {
    text: 'at most 3 points less',
    isMet: caught >= plain - 0.03,
  });
}

async function scale(customers: number): Promise<void> {
  const loads = [
    { customers: 1000 },
    { customers: customers / 20 },
    { customers: 1000, hasBusyTerminal: true },
    { customers },
  ];
  const [few, some, busy, many] = (await scales(loads)) as [Scale, Scale, Scale, Scale];
  const showCost = (what: string, { cpuUs }: Scale, base: Scale, most: number): void => {
    const figures = `${(cpuUs / base.cpuUs).toFixed(2)} (${Math.round(cpuUs)} against ${Math.round(base.cpuUs)} µs)`;
    show(what, figures, { text: `at most ${most}`, isMet: cpuUs <= most * base.cpuUs });
  };
  showCost(`cost of a record with ${customers} customers, against a twentieth of them`, many, some, 2);
  showCost('cost of a record if one terminal has half of all, against an even load', busy, few, 1);
  const moreMb = many.memoryMb - few.memoryMb;
  const figures = `${Math.round(moreMb)} MB (${Math.round(many.memoryMb)} against ${Math.round(few.memoryMb)})`;
  show(`more memory with ${customers} customers than with 1000`, figures, {
    text: 'at most 200 MB',
    isMet: moreMb <= 200,
  });
  const goal = { text: 'at most 30 s', isMet: many.startMs <= 30_000 };
  show(`start with ${customers} customers`, `${(many.startMs / 1000).toFixed(1)} s`, goal);
}

const folder = mkdtempSync(join(tmpdir(), 'pq-bench-'));
try {
  const cards = wants('quality', 'network', 'masked', 'table') ? new Cards(options.data, folder) : undefined;
  if (wants('quality', 'network', 'masked')) await quality(cards!);
  if (wants('network', 'masked')) {
    const { equal, caught, rehearsedCaught, undecided, dayRates } = await replay(cards!);
    show(`records a second of pq propose, on ${dayRates.length} days`, spreadOf(dayRates));
    show('decisions that equal the rehearsal', percent(equal), { text: 'at least 99.5 %', isMet: equal >= 0.995 });
    const goal = {
      text: 'at least 70 %, and within 3 points',
      isMet: caught >= 0.7 && Math.abs(caught - rehearsedCaught) <= 0.03,
    };
    show('fraud caught', `${percent(caught)}, against ${percent(rehearsedCaught)} in the rehearsal`, goal);
    const [sorted = 0, shuffled = 0] = undecided;
    show(
      'undecided in a day that is shuffled within ten seconds',
      `${percent(shuffled)}, against ${percent(sorted)} sorted`,
      {
        text: 'at most 1 point more',
        isMet: shuffled - sorted <= 0.01,
      },
    );
    if (wants('masked')) await masked(caught);
  }
  if (wants('mask-cost')) {
    const [maskedUs = 0, plainUs = 0] = await maskCosts(folder, options.quick);
    const figures = `${(maskedUs / plainUs).toFixed(2)} (${Math.round(maskedUs)} against ${Math.round(plainUs)} µs)`;
    show("a validator's processor time for a masked record, against a plain one", figures, {
      text: 'at most 1.4',
      isMet: maskedUs <= 1.4 * plainUs,
    });
  }
  if (wants('table')) {
    const [large, small] = await tableSeconds(cards!, 10);
    const figures = `${(large / small).toFixed(1)} (${large.toFixed(0)} against ${small.toFixed(1)} s)`;
    show('processor time at ten times the rows, in a heap of 500 MB', figures, {
      text: 'at most 12',
      isMet: large <= 12 * small,
    });
  }
  if (wants('rate')) {
    const [windowed = 0, plain = 0] = await rates();
    const figures = `${(windowed / plain).toFixed(2)} (${windowed} against ${plain} a second)`;
    show('highest rate with twelve windows, against none', figures, {
      text: 'at least 0.6',
      isMet: windowed / plain >= 0.6,
    });
  }
  if (wants('memory')) await scale(Number(options.values));
  if (wants('merge')) {
    const riseMb = await mergeRiseMb(join(folder, 'runs'), 4e9);
    show('more memory during a merge of 4 GB', `${Math.round(riseMb)} MB`, {
      text: 'at most 50 MB',
      isMet: riseMb <= 50,
    });
  }
  if (wants('long-run')) {
    const firstPort = options['first-port'] === undefined ? undefined : Number(options['first-port']);
    await printMemory({ records: Number(options.records), validators: Number(options.validators), firstPort });
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
