/** Measures what years of history cost. It needs 3 GB of disk. `--quick`: small sizes, to see that it runs. */
import { archiveRows } from './history/archive.ts';
import { newcomerRow } from './history/newcomer.ts';

const isQuick = process.argv.includes('--quick');
const rows = await archiveRows(isQuick);
const newcomer = await newcomerRow(isQuick);
rows.push({
  what: `time until a newcomer makes blocks, after ${newcomer.commits.join(' and ')} commits`,
  measured: `${newcomer.ms.map(Math.round).join(' and ')} ms`,
  goal: 'at most twice',
  isMet: newcomer.ratio <= 2,
});
console.log('| what | measured | goal |\n|---|---|---|');
for (const { what, measured, goal, isMet } of rows)
  console.log(`| ${what} | ${measured} | ${goal}${isMet ? '' : ': missed'} |`);
