/**
 * The quality of a shared model and of forests on labelled tables, beside LightGBM, as medians of several splits:
 * `npm run bench:quality -- [FOLDER] [--lightgbm PYTHON] [--python PYTHON [--against PQ]] [--json F] [--filter TEXT] [--splits N] [--quick]`.
 * The members run the learning code of real nodes, without a network between them. All draws are seeded.
 */
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { quantile } from '../src/backtest/statistics.ts';
import { report } from '../src/bench/report.ts';
import { readTask } from '../src/cli/learning/labelled-file.ts';
import { table } from '../src/cli/ui/table.ts';
import { isPqError } from '../src/common/errors.ts';
import { harmless } from '../src/common/format.ts';
import { generatedRecords } from './quality/generated.ts';
import { leakOf } from './quality/leak.ts';
import { LIBRARIES, ownCategories, SPLITTING_COLUMNS } from './quality/own-categories.ts';
import { privateCopyMeasurements } from './quality/private-copy.ts';
import { type Figures, measurementsOf, Split } from './quality/split.ts';
import { accountRecords } from './robust/data.ts';
import { problemOf } from './robust/own-models.ts';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    json: { type: 'string' },
    /** Part of a name such as `rare-intrusions uneven shared model`, or `leak`. It may be given several times. */
    filter: { type: 'string', multiple: true, default: [''] },
    /** A Python that has the package `lightgbm`. Without it, the rows with trees are left out. */
    lightgbm: { type: 'string' },
    /** A Python with this project's package and its test libraries. It adds the rows `own categories`. */
    python: { type: 'string' },
    /** The `pq.js` of another build, which rehearses those rows too. */
    against: { type: 'string' },
    splits: { type: 'string', default: '5' },
    quick: { type: 'boolean', default: false },
  },
});

const SEEDS = Array.from({ length: options.quick ? 1 : Number(options.splits) }, (_, seed) => seed);
const PUBLIC_TABLES = ['rare-intrusions.csv.gz', 'bank-marketing.csv.gz', 'german-credit.csv.gz'];
const ORIGINS = fileURLToPath(new URL('../data/labels.csv', import.meta.url));
const GENERATED_ROWS = 8000;
const TABLE_ENDING = /\.(?:csv|tsv|ndjson|jsonl|xlsx|parquet)(?:\.gz)?$/;
const folder = positionals[0] ?? fileURLToPath(new URL('../../shared/data', import.meta.url));
const files = (existsSync(folder) ? readdirSync(folder) : []).filter((file) =>
  positionals.length === 0 ? PUBLIC_TABLES.includes(file) : TABLE_ENDING.test(file),
);
const problem = options.lightgbm === undefined ? undefined : problemOf(options.lightgbm);
if (problem !== undefined) {
  console.error(problem);
  process.exit(1);
}
if (files.length === 0)
  console.error(`${folder} has no tables: name a folder with labelled tables, as pq learn reads them.`);
if (options.lightgbm === undefined) console.error('Add --lightgbm PYTHON to compare with trees.');

const rows: { name: string; params: { splits: number }; unit: string; values: Figures; runs: Figures[] }[] = [];
for (const file of files)
  await measureTable(file.replace(TABLE_ENDING, ''), () => readSplits(join(folder, file))).catch((error: unknown) =>
    skip(file, error),
  );
for (const [file, column] of Object.entries(SPLITTING_COLUMNS))
  for (const library of options.python !== undefined && files.includes(file) ? LIBRARIES : []) {
    const against = options.against && resolve(options.against);
    const trial = { python: options.python!, table: resolve(folder, file), column, library, against };
    await measure(`${file.replace(TABLE_ENDING, '')} own categories, ${library}`, async (seed) =>
      ownCategories(trial, seed),
    );
  }
const made =
  positionals.length === 0 ? { accounts: accountRecords(), generated: generatedRecords(GENERATED_ROWS, 0) } : {};
for (const [title, items] of Object.entries(made)) {
  if (items === undefined) continue;
  const columns = Object.entries(items[0]!.data).map(([path, value]) => ({ path, isText: typeof value === 'string' }));
  await measureTable(title, async () => SEEDS.map((seed) => new Split(items, columns, seed)));
}
// Trees and forests read no free text.
if (positionals.length === 0)
  await measureTable('web addresses', () => readSplits(ORIGINS, ['member']), privateCopyMeasurements());
for (const epsilon of [undefined, 8]) {
  const name = `leak test, ${epsilon === undefined ? 'no privacy' : `epsilon ${epsilon}`}`;
  await measure(name, (seed) => leakOf(epsilon === undefined ? undefined : { epsilon }, seed));
}
for (const [header, group] of Map.groupBy(rows, ({ values }) => Object.keys(values).join('\t'))) {
  const cells = group.map(({ name, values }) => [harmless(name), ...Object.values(values).map(cellOf)]);
  console.log(`${table([`medians of ${SEEDS.length}`, ...header.split('\t')], cells).join('\n')}\n`);
}
if (rows.length === 0 && files.length > 0 && process.exitCode === undefined) {
  console.error(`No row has "${options.filter}" in its name. Try --filter "one liar".`);
  process.exitCode = 1;
}
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify({ ...report([]), rows }, null, 2)}\n`);

function isWanted(name: string): boolean {
  return options.filter.some((part) => name.includes(part));
}

async function readSplits(file: string, without: string[] = []): Promise<Split[]> {
  const { task, columns } = await readTask(file, { without, members: 4, liars: 0, rounds: 1 });
  const items = [...task.members.flat(), ...task.heldOut].map((item) => ({
    ...item,
    data: Object.fromEntries(Object.entries(item.data).filter(([name]) => !without.includes(name))),
  }));
  return SEEDS.map((seed) => new Split(items, columns, seed));
}

async function measureTable(
  title: string,
  read: () => Promise<Split[]>,
  all = measurementsOf(options.lightgbm),
): Promise<void> {
  const measurements = Object.entries(all)
    .map(([name, run]) => ({ name: `${title} ${name}`, run }))
    .filter(({ name }) => isWanted(name));
  if (measurements.length === 0) return;
  const splits = await read();
  for (const { name, run } of measurements)
    await measure(name, (seed) => run(splits[seed]!)).catch((error: unknown) => skip(name, error));
}

async function measure(name: string, run: (seed: number) => Promise<Figures>): Promise<void> {
  if (!isWanted(name)) return;
  process.stderr.write(`${harmless(name)}\n`);
  const runs: Figures[] = [];
  for (const seed of SEEDS) runs.push(await run(seed));
  const medianOf = (column: string): number =>
    quantile(
      runs.map((figures) => figures[column]!).sort((a, b) => a - b),
      0.5,
    );
  const values = Object.fromEntries(Object.keys(runs[0]!).map((column) => [column, medianOf(column)]));
  rows.push({ name, params: { splits: SEEDS.length }, unit: 'share of 0 to 1, round, or bytes', values, runs });
}

/** A table that `pq learn` would refuse costs only its own rows. */
function skip(name: string, error: unknown): void {
  if (!isPqError(error)) throw error;
  console.error(harmless(`${name} is left out: ${error.message}`));
  process.exitCode = 1;
}

function cellOf(value: number): string {
  return value > 1 ? String(value) : value.toFixed(3);
}
