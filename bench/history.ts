/**
 * Measures what years of history cost. It needs 3 GB of disk. `--quick`: only to see that it runs; its sizes are too small to compare.
 * `--folder FOLDER`: keeps the
 * archives there for the next run. `--only archive`, `--only newcomer` or `--only rate`: one of the parts. The last one needs `npm run build`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { archiveRows } from './history/archive.ts';
import { newcomerRows } from './history/newcomer.ts';
import { rateRow } from './history/rate.ts';
import type { Row } from './history/rows.ts';

const { values } = parseArgs({
  options: { quick: { type: 'boolean', default: false }, folder: { type: 'string' }, only: { type: 'string' } },
});
const folder = values.folder ?? mkdtempSync(join(tmpdir(), 'pq-history-'));
const rows: Row[] = [];
const isWanted = (part: string): boolean => (values.only ?? part) === part;
try {
  if (isWanted('archive')) rows.push(...(await archiveRows(folder, values.quick)));
  if (isWanted('newcomer')) rows.push(...(await newcomerRows(folder, values.quick)));
  if (isWanted('rate')) rows.push(await rateRow(values.quick));
} finally {
  if (values.folder === undefined) rmSync(folder, { recursive: true });
}
console.log('| what | measured | goal |\n|---|---|---|');
for (const { what, measured, goal, isMet } of rows)
  console.log(`| ${what} | ${measured} | ${goal}${isMet ? '' : ': missed'} |`);
