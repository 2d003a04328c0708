/** `npm run bench:windows`: what windows gain on simulated card payments, and what they cost. Run `npm run build` first. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cards, WINDOW_OPTIONS } from './windows/cards.ts';
import { memoryMb, rates, tableSeconds } from './windows/cost.ts';
import { replay } from './windows/replay.ts';

const { values: options } = parseArgs({
  options: {
    filter: { type: 'string', default: 'quality,network,table,rate,memory' },
    data: { type: 'string', default: '../shared/data/cards.csv.gz' },
    /** It needs the packages lightgbm, pandas and scikit-learn. */
    python: { type: 'string', default: 'python3' },
    values: { type: 'string', default: '10000000' },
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

const folder = mkdtempSync(join(tmpdir(), 'pq-bench-'));
try {
  const cards = wants('quality', 'network', 'table') ? new Cards(options.data, folder) : undefined;
  if (wants('quality', 'network')) await quality(cards!);
  if (wants('network')) {
    const { equal, caught, rehearsedCaught, undecided } = await replay(cards!);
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
  if (wants('memory')) {
    const [many, few] = await memoryMb(folder, Number(options.values));
    const figures = `${Math.round(many - few)} MB (${Math.round(many)} against ${Math.round(few)})`;
    show(`more memory with ${options.values} values than with 1000`, figures, {
      text: 'at most 200 MB',
      isMet: many - few <= 200,
    });
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
