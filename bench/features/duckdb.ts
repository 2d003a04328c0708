/** `node duckdb.ts FOLDER TABLE OUT` computes the twelve windows with one thread of the DuckDB that is installed in the folder. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { CUSTOMER_DAYS, DAY_MS, LABEL_DAYS, TERMINAL_DAYS } from './windows.ts';

const [folder, table, out] = process.argv.slice(2) as [string, string, string];
const { DuckDBInstance } = createRequire(join(folder, 'package.json'))('@duckdb/node-api');
const quoted = (path: string): string => `'${path.replaceAll("'", "''")}'`;

/** A window has the row's own bucket, and 32 buckets before it. */
function frame(by: string, days: number, end = 'current row'): string {
  const overMs = days * DAY_MS;
  return `over (partition by ${by} order by ms range between ${overMs} + ms % ${overMs / 32} preceding and ${end})`;
}

const labelled = `${LABEL_DAYS * DAY_MS} preceding`;
const columns = [
  ...CUSTOMER_DAYS.flatMap((days) => [
    `count(*) ${frame('customer', days)} as customer_count_${days}d`,
    `avg(amount) ${frame('customer', days)} as customer_mean_${days}d`,
  ]),
  ...TERMINAL_DAYS.flatMap((days) => [
    `count(*) ${frame('terminal', days)} as terminal_count_${days}d`,
    `coalesce(sum(fraud) ${frame('terminal', days, labelled)}, 0) as terminal_reported_${days}d`,
  ]),
];
const rows = `(select *, epoch_ms(time) as ms from ${quoted(table)})`;
const connection = await (await DuckDBInstance.create(':memory:', { threads: '1' })).connect();
await connection.run(
  `copy (select ref, time, customer, terminal, amount, ${columns}, fraud from ${rows} order by ref) to ${quoted(out)}`,
);
