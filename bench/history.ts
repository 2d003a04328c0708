/** Measures what years of history cost. It needs 3 GB of disk. `--quick`: small sizes, to see that it runs. */
import { archiveRows } from './history/archive.ts';

const isQuick = process.argv.includes('--quick');
const rows = await archiveRows(isQuick);
console.log('| what | measured | goal |\n|---|---|---|');
for (const { what, measured, goal, isMet } of rows)
  console.log(`| ${what} | ${measured} | ${goal}${isMet ? '' : ': missed'} |`);
