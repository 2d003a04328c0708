/** `pq mask`: prints the part of a masked kind that other members get, as a table or as a schema. It needs no running node. */
import type { Command } from 'commander';
import { stringify } from 'csv-stringify/sync';
import { recordText } from '../../app/record-format.ts';
import type { TableFlags } from '../../backtest/flags.ts';
import { isPqError, UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { checkMasks } from '../../home/mask-notes.ts';
import type { Mask } from '../../records/mask.ts';
import type { RecordSchema } from '../../records/schema.ts';
import { valueAt } from '../../records/values.ts';
import { partSchemaOf } from '../../records/windows/source-schema.ts';
import { type LabelFlags, labelReader } from '../../tables/labels.ts';
import { hideCells, listed, ProblemSummary, problemAt, type RowProblem } from '../../tables/problem.ts';
import { keyOf, kindIn, type TableRow, valueIn } from '../../tables/row.ts';
import { openTable } from '../../tables/table.ts';
import { givenSettings } from '../../validator/given-settings.ts';
import { openSchemas } from '../../validator/policy/masks.ts';
import { parseSettings } from '../../validator/settings.ts';
import { printLines, printRemarks } from '../model/output.ts';
import { addLabelOptions, addTypeOptions, TABLE_HELP } from '../table-options.ts';

interface MaskOptions extends TableFlags, LabelFlags {
  readonly home: string;
  readonly kind?: string;
  readonly key?: string | undefined;
  readonly label?: string;
}

export function addMaskCommand(program: Command): void {
  const group = program.command('mask').description('show masked records as other members get them (docs/masks.md)');
  const add = (name: string): Command =>
    group
      .command(name)
      .requiredOption('--home <folder>', 'home that pq init made')
      .option('--kind <kind>', 'kind of the records; default: the only one with a mask');
  addTypeOptions(addLabelOptions(add('table')))
    .description('print the open fields and pseudonyms of a table as CSV, which other members can import')
    .argument('<file>', TABLE_HELP)
    .option('--key <column>', 'column with the keys, which are masked')
    .option('--label <column>', 'column with the labels, which are printed as 1 and 0')
    .action(printTable);
  add('schema')
    .description('print the JSON Schema of the masked records')
    .action(async (options: MaskOptions) => printLines([JSON.stringify((await schemaFor(options)).document, null, 2)]));
}

/** Throws `USAGE_KIND`, `MASK_CHANGED`, and the errors of the settings. */
async function schemaFor({ home, kind }: MaskOptions): Promise<RecordSchema> {
  const settings = parseSettings(givenSettings(home, {}, process.env));
  const kinds = Object.keys(settings.masks ?? {});
  if (kinds.length === 0)
    throw new UsageError(
      'CONFIG_MASK',
      `${home} has no masks: check --home, or write the setting into its config.yaml.`,
    );
  const [chosen, other] = kinds.filter((each) => each === (kind ?? each));
  if (chosen === undefined || other !== undefined)
    throw new UsageError('USAGE_KIND', `This home has masks for ${kinds.join(', ')}: choose with --kind.`);
  const schemas = await openSchemas(settings);
  checkMasks(home, schemas);
  return schemas.get(chosen)!;
}

/** A part of a table must not pass for all of it, so every row is checked first. Throws `RECORD_ROWS`, `RECORD_HEADER`. */
async function printTable(file: string, options: MaskOptions): Promise<void> {
  const { mask, plain } = await schemaFor(options);
  const named = [...mask!.modes.keys()];
  const schema = await partSchemaOf(plain!, named, false);
  const text = (options.text ?? []).concat(options.key ?? []);
  const uses = (name: string): 'id' | undefined => (named.includes(name) && !mask!.isOpen(name) ? 'id' : undefined);
  hideCells(named.concat(options.key ?? []));
  const table = await openTable(file, { ...options, schema, text, uses });
  const { label, key = table.envelopeNames.find((name) => name === 'key') } = options;
  const paths = named.filter((path) => table.has(path) && path !== label);
  if (paths.length === 0) table.require(named[0] ?? '');
  if (label !== undefined) table.require(label);
  const lacking = named.filter((path) => !table.has(path));
  const keyColumn = paths.includes(key!) ? `${key}_key` : key;
  printRemarks(table.notes);
  if (lacking.length > 0) printRemarks([`The table lacks these fields of the mask: ${listed(lacking)}.`]);
  if (keyColumn !== key) printRemarks([`${key} is a field too, so the keys are in the column ${keyColumn}.`]);

  const cellsOf = (rows: readonly TableRow[]) => maskedCells(rows, mask!, paths, { ...options, key });
  const problems = new ProblemSummary();
  for await (const batch of table.batches()) for (const row of cellsOf(batch)) if ('code' in row) problems.add(row);
  printRemarks(problems.lines());
  if (problems.lines().length > 0)
    throw new UsageError('RECORD_ROWS', 'Some rows cannot be masked, so none was: correct them, and run this again.');
  await printLines([csvLine([keyColumn ?? [], paths, label ?? []].flat())]);
  for await (const batch of table.batches()) await printLines(([...cellsOf(batch)] as unknown[][]).map(csvLine));
}

/** The key, the fields at `paths` and the label of each row. Rows of other kinds are left out. */
function* maskedCells(
  rows: readonly TableRow[],
  mask: Mask,
  paths: readonly string[],
  options: MaskOptions,
): Generator<unknown[] | RowProblem> {
  const { kind } = mask;
  const { key, label } = options;
  const labelOf = labelReader(options);
  const needed = [null, key, label, ...paths];
  for (const row of rows) {
    if ((kindIn(row) ?? kind) !== kind) continue;
    const place = { line: row.line, column: 1 };
    const reject = label === undefined ? null : labelOf(valueIn(row, label), place);
    const problem = row.problems.find(({ field }) => needed.includes(field)) ?? reject;
    if (typeof problem === 'object' && problem !== null) {
      yield problem;
      continue;
    }
    try {
      const record = { kind, data: row.data, ...(key !== undefined && { key: keyOf(valueIn(row, key)) }) };
      // A pseudonym would hide that a key is empty or too long.
      recordText({ ...record, data: {} });
      const outer = mask.outer(record, true);
      const cells = paths.map((path) => valueAt(outer.data, path.split('.')));
      if (key !== undefined) cells.unshift(outer.key);
      if (label !== undefined) cells.push(reject === null ? '' : Number(reject));
      yield cells;
    } catch (error) {
      if (!isPqError(error)) throw error;
      yield problemAt(error.code, error.message.replace(/\.$/, ''), place);
    }
  }
}

/** An import must read the same values, so no cell is changed for spreadsheets. */
function csvLine(cells: unknown[]): string {
  const line = stringify([cells], { eof: false, cast: { boolean: String }, quoted_match: /[;\t\r]|^ | $/ });
  return process.stdout.isTTY ? harmless(line) : line;
}
