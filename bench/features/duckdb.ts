/** `node duckdb.ts FOLDER TABLE OUT` computes the twelve windows with one thread of the DuckDB that is installed in the folder. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { CUSTOMER_DAYS, DAY_MS, LABEL_DAYS, TERMINAL_DAYS } from './windows.ts';

const [folder, table, out] = process.argv.slice(2) as [string, string, string];
const { DuckDBInstance } = createRequire(join(folder, 'package.json'))('@duckdb/node-api');
const quoted = (path: string): string => `'${path.replaceAll("'", "''")}'`;

/** Rows are ordered by their second, and within a second by `ref`, which must be below this. */
const REFS = 2 ** 31;
const DAY_SECONDS = DAY_MS / 1000;

/** A window has the row's own bucket, and 32 buckets before it. */
function frame(by: string, days: number, end = 'current row'): string {
  const over = days * DAY_SECONDS;
  const start = `(${over} + seconds % ${over / 32}) * ${REFS} + ref preceding`;
  return `over (partition by ${by} order by turn range between ${start} and ${end})`;
}

/** The oldest bucket counts only if one of its rows is recent enough. */
function sumsOf(value: string, by: string, days: number): string {
  const over = days * DAY_SECONDS;
  const recent = `over (partition by ${by} order by turn range between ${(over - 1) * REFS} + ref preceding and current row)`;
  const hasLeft = `first_value(seconds) ${recent} // ${over / 32} > seconds // ${over / 32} - 32`;
  return `case when ${hasLeft} then ${value} ${recent} else ${value} ${frame(by, days)} end`;
}

const labelled = `${LABEL_DAYS * DAY_SECONDS * REFS - (REFS - 1)} + ref preceding`;
const columns = [
  ...CUSTOMER_DAYS.flatMap((days) => [
    `${sumsOf('count(*)', 'customer', days)} as customer_count_${days}d`,
    `${sumsOf('avg(amount)', 'customer', days)} as customer_mean_${days}d`,
  ]),
  ...TERMINAL_DAYS.flatMap((days) => [
    `${sumsOf('count(*)', 'terminal', days)} as terminal_count_${days}d`,
    `coalesce(sum(fraud) ${frame('terminal', days, labelled)}, 0) as terminal_reported_${days}d`,
  ]),
];
const rows = `(select *, epoch_ms(time) // 1000 as seconds, seconds * ${REFS} + ref as turn from ${quoted(table)})`;
const connection = await (await DuckDBInstance.create(':memory:', { threads: '1' })).connect();
await connection.run(
  `copy (select ref, time, customer, terminal, amount, ${columns}, fraud from ${rows} order by ref) to ${quoted(out)}`,
);
