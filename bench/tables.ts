/**
 * Measures tables against a long history: `npm run build && npm run bench -- tables --data cards.csv.gz [--against FOLDER] [--filter PART,…]`.
 * It needs Linux. The folder has another built package, which imports the history and gets the same loads in alternating turns.
 *
 *   days     four validators with an imported history decide six tables of `pq propose`, and then single records
 *   live     they get single records right after the import
 *   empty    the CPU time of a record without history
 *   slow     tables for a slow model; only on request
 *   import   one validator imports generated payments: 450 000 and 4.5 million, or `--rows N,…`; only on request
 *
 * `empty` and `import` need no `--data`. `--quick` only shows that a part runs. `--port N` takes the ports from N on, in place of free ones.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { headline, report } from '../src/bench/report.ts';
import { THIS_BUILD } from './pace/setup.ts';
import { Comparison } from './tables/comparison.ts';
import { largeImports } from './tables/large-import.ts';

const { values } = parseArgs({
  options: {
    data: { type: 'string' },
    against: { type: 'string' },
    filter: { type: 'string', default: 'days,live,empty' },
    rows: { type: 'string' },
    port: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
});
const { data, against, quick: isQuick } = values;
const folder = mkdtempSync(join(tmpdir(), 'pq-tables-'));
const firstPort = values.port === undefined ? undefined : Number(values.port);
const builds = against === undefined ? [THIS_BUILD] : [THIS_BUILD, resolve(against)];
const comparison = new Comparison({ builds, folder, firstPort, data, isQuick });
const sizes = (values.rows ?? (isQuick ? '20000' : '450000,4500000')).split(',').map(Number);
const parts = new Map<string, () => Promise<void>>([
  ['days', () => comparison.days()],
  ['live', () => comparison.live()],
  ['empty', () => comparison.empty()],
  ['slow', () => comparison.slow()],
  ['import', () => largeImports({ folder, firstPort }, builds, sizes)],
]);
try {
  const wanted = values.filter.split(',');
  if (!wanted.every((name) => parts.has(name))) throw new Error(`--filter takes ${[...parts.keys()].join(', ')}.`);
  for (const name of wanted) await parts.get(name)!();
} finally {
  console.log(['', ...comparison.lines(), headline(report([]))].join('\n'));
  rmSync(folder, { recursive: true });
}
