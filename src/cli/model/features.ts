/** `pq model features`: the values that a model gets for each row of a table, as CSV to train on. */

import { allocateRows, type Extractor, type FeatureArray, type InputSlot } from '../../agent/features/extractor.ts';
import { isTextDefault, TRANSFORMATION_CALL } from '../../agent/features/feature.ts';
import { FieldTally } from '../../agent/features/field-tally.ts';
import { listExtractor } from '../../agent/features/list.ts';
import { LLMModel } from '../../agent/llm/llm-model.ts';
import { ServedModel } from '../../agent/served/served-model.ts';
import type { TableFlags, WindowFlags } from '../../backtest/flags.ts';
import { columnNotes } from '../../backtest/model/columns.ts';
import { joined } from '../../backtest/model/file.ts';
import { DEFAULT_LABEL, type RecordOptions, recordBlocksOf, recordsOf } from '../../backtest/model/records.ts';
import { CountedRow, forLargeTable, openWindowed, type WindowedTable } from '../../backtest/windows/windowed-table.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import { LearnedModel, openModelFile } from '../../member/learning/learned-model.ts';
import { FieldReader } from '../../records/fields.ts';
import { csvCell } from '../../tables/csv-text.ts';
import { readingFor } from '../../tables/field-reading.ts';
import { labelReader } from '../../tables/labels.ts';
import { errorOf, ProblemSummary } from '../../tables/problem.ts';
import { type TableRow, valueIn } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { EXIT, type ExitCode } from '../exit.ts';
import { PRINTING } from './call-progress.ts';
import { CsvBytes } from './csv-bytes.ts';
import { printBytes, printRemarks } from './output.ts';

/** Features that are made at once. A text may have thousands. */
const BATCH_CELLS = 500_000;

export interface FeaturesOptions extends TableFlags, WindowFlags {
  readonly allowOperator: readonly string[];
  readonly input: readonly string[];
  readonly model?: string;
  readonly label: string;
  readonly verbatim?: boolean;
}

interface Features {
  readonly names: readonly string[];
  readonly extractor: Extractor;
  readonly table: Table;
}

/** Writes cells, and counts those that get an apostrophe. */
class Cells {
  readonly lines = new CsvBytes();
  readonly #isVerbatim: boolean;
  #escaped = 0;
  #firstLine = 0;

  constructor({ verbatim = false }: FeaturesOptions) {
    this.#isVerbatim = verbatim;
  }

  /** A missing value is an empty cell, and true is 1. */
  add(value: unknown, line: number): void {
    if (typeof value === 'string') this.lines.addText(this.#cellOf(value, line));
    else this.lines.addNumber(typeof value === 'object' ? Number.NaN : Number(value));
  }

  addFeatures({ tensors }: Extractor, arrays: readonly FeatureArray[], row: number, line: number): void {
    for (let i = 0; i < arrays.length; i++) {
      const { width } = tensors[i]!;
      for (let at = row * width; at < (row + 1) * width; at++) this.add(arrays[i]![at], line);
    }
  }

  addLine(values: readonly unknown[], line: number): void {
    for (const value of values) this.add(value, line);
    this.lines.endLine();
  }

  #cellOf(value: string, line: number): string {
    const text = process.stdout.isTTY ? harmless(value) : value;
    const cell = csvCell(text, this.#isVerbatim);
    if (cell !== text && /^"?'/.test(cell) && !text.startsWith("'") && this.#escaped++ === 0) this.#firstLine = line;
    return cell;
  }

  remarks(): string[] {
    const count = `${plural(this.#escaped, 'cell')} got an apostrophe, first in line ${this.#firstLine}`;
    const advice = 'because a spreadsheet would run such a text as a formula. To train on it, add --verbatim.';
    return this.#escaped === 0 ? [] : [`${count}, ${advice}`];
  }
}

/**
 * Prints one line of features for each record that has all of them, and its label if there are labels. The exit code is 2 if a whole row
 * cannot be read. Throws `RECORD_LABEL`.
 */
export async function printFeatures(path: string, flags: FeaturesOptions): Promise<ExitCode> {
  const options = forLargeTable({ ...flags, listener: PRINTING });
  if (options.windows !== undefined && options.model === undefined && options.input.length === 0)
    return printColumns(await openWindowed(path, options), options);
  const { names, extractor, table } = await (options.model === undefined
    ? listedFeatures(path, options)
    : featuresOfModel(options.model, path, options));
  const reader = new FieldReader(extractor.fields, extractor.refusal);
  const reading = { ...options, needs: readingFor(extractor.fields).needs };
  const hasLabels = await checkLabels(table, reading);
  printRemarks(table.notes);
  const fields = new FieldTally(reader);
  const summary = new ProblemSummary();
  const writer = new Cells(options);
  writer.addLine([...names, ...(hasLabels ? [options.label] : [])], 1);
  let printed = 0;
  for await (const batch of joined(recordBlocksOf(table, reading), Math.ceil(BATCH_CELLS / names.length))) {
    const whole = batch.filter(({ problems }) => problems.length === 0);
    for (const { problems } of batch) for (const problem of problems) summary.add(problem);
    const { rows, places } = reader.readAll(whole.map(({ item }) => item));
    const arrays = allocateRows(extractor, rows.length);
    const lacks = extractor.extract(rows, arrays);
    let next = 0;
    for (let place = 0; place < whole.length; place++) {
      const { item, line, label } = whole[place]!;
      const row = places[next] === place ? next++ : undefined;
      const isWhole = row !== undefined && lacks[row] === 0;
      fields.add(item, line, isWhole);
      if (!isWhole) continue;
      writer.addFeatures(extractor, arrays, row, line);
      if (hasLabels) writer.add(label, line);
      writer.lines.endLine();
      printed += 1;
    }
    await printBytes(writer.lines.take());
  }
  printRemarks([
    ...(printed < table.count ? [`${table.count - printed} of ${table.count} left out`] : []),
    ...summary.lines(),
    ...fields.lines(),
    ...columnNotes(table, [extractor.fields], options),
    ...writer.remarks(),
  ]);
  return summary.hasBrokenRow ? EXIT.USAGE : EXIT.OK;
}

/** Prints every column of a table with windows. A missing value is an empty cell, and the label is 1 or 0. */
async function printColumns(table: WindowedTable, options: FeaturesOptions): Promise<ExitCode> {
  const { label } = options;
  const names = table.columns
    .flatMap(({ name, type, innerNames = [] }) => (type === 'other' ? innerNames : name))
    .filter((name) => name !== label);
  if (label !== DEFAULT_LABEL) table.require(label);
  const labelOf = table.has(label) ? labelReader(options) : undefined;
  const column = table.columns.find(({ name }) => name === label)?.column ?? 1;
  printRemarks(table.notes);
  const summary = new ProblemSummary();
  const writer = new Cells(options);
  writer.addLine([...names, ...(labelOf ? [label] : [])], 1);
  let printed = 0;
  const addCells = cellWriter(table, names, writer);
  for await (const batch of table.batches()) {
    for (const row of batch) {
      for (const problem of row.problems) summary.add(problem);
      if (row.problems.length > 0) continue;
      const reject = labelOf?.(valueIn(row instanceof CountedRow ? row.own : row, label), { line: row.line, column });
      if (typeof reject === 'object' && reject !== null) throw errorOf(reject);
      addCells(row);
      if (reject !== undefined) writer.add(reject, row.line);
      writer.lines.endLine();
      printed += 1;
    }
    await printBytes(writer.lines.take());
  }
  printRemarks([
    ...(printed < table.count ? [`${table.count - printed} of ${table.count} left out`] : []),
    ...summary.lines(),
    ...writer.remarks(),
  ]);
  return summary.hasBrokenRow ? EXIT.USAGE : EXIT.OK;
}

/** Writes these columns of a row. */
function cellWriter(table: WindowedTable, names: readonly string[], writer: Cells): (row: TableRow) => void {
  const { set, envelopeNames, asideNames } = table;
  const windowNames = set?.windows.map(({ name }) => name) ?? [];
  // Windows are read from their list, which is quicker. Only `valueIn` knows a name that also stands beside the data.
  const isListed = [...envelopeNames, ...asideNames].every((name) => !windowNames.includes(name));
  const places = names.map((name) => windowNames.indexOf(name));
  return (row) => {
    const counted = isListed && row instanceof CountedRow ? row : undefined;
    for (let i = 0; i < names.length; i++) {
      const cell = counted && places[i]! >= 0 ? counted.values[places[i]!] : valueIn(counted?.own ?? row, names[i]!);
      writer.add(cell, row.line);
    }
  };
}

/** True if any record has a label. Throws `RECORD_LABEL` before anything is printed. */
async function checkLabels(table: Table, options: RecordOptions): Promise<boolean> {
  const records = recordsOf(table, options);
  if (!table.has(options.label)) return false;
  // Only an unknown label needs its whole row: it does not matter in a row that is left out anyway.
  const labelOf = labelReader(options);
  const labels = new Set<unknown>();
  for await (const batch of table.batches([options.label]))
    for (const row of batch) {
      const label = labelOf(valueIn(row, options.label), { line: row.line, column: 1 });
      labels.add(typeof label === 'object' && label !== null ? 'unknown' : label);
    }
  if (!labels.has('unknown')) return labels.has(true) || labels.has(false);
  let hasLabels = false;
  for await (const { label, problems, labelProblem } of records) {
    if (problems.length === 0 && labelProblem !== null) throw errorOf(labelProblem);
    hasLabels ||= label !== null;
  }
  return hasLabels;
}

async function featuresOfModel(file: string, path: string, options: FeaturesOptions): Promise<Features> {
  const model = await openModelFile(file, { allowOperators: options.allowOperator, isForFields: true });
  if (model instanceof LLMModel)
    throw new UsageError('MODEL_FEATURE', `${file} is a language model: it reads records as text and has no features.`);
  if (model instanceof ServedModel)
    throw new UsageError('MODEL_FEATURE', `${file} is a served model: its server makes the features.`);
  if (model instanceof LearnedModel) {
    const message = `${file} was learned in a network and makes its features itself: name another model, or none.`;
    throw new UsageError('MODEL_LEARNED', message, { file });
  }
  const { input, extractor } = model;
  const { expects, wanted } = readingFor(extractor.fields);
  const table = await openWindowed(path, { ...options, expects, wanted });
  const width = extractor.tensors.reduce((sum, tensor) => sum + tensor.width, 0);
  const names = typeof input === 'string' ? Array.from({ length: width }, (_, i) => `${input} ${i}`) : input;
  return { names, extractor, table };
}

/** The features of `--input`, or without it every field with a number or a text. */
async function listedFeatures(path: string, options: FeaturesOptions): Promise<Features> {
  const slotsOf = (names: readonly string[], texts: ReadonlySet<string> = new Set()): InputSlot[] =>
    names.map((name) => ({ isText: TRANSFORMATION_CALL.test(name) ? isTextDefault(name) : texts.has(name), width: 1 }));
  const calls = options.input.filter((name) => TRANSFORMATION_CALL.test(name));
  const { expects, wanted } = readingFor(calls.length === 0 ? [] : listExtractor(calls, slotsOf(calls)).fields);
  const table = await openWindowed(path, { ...options, expects, wanted: [...wanted, ...options.input] });
  const columns = table.columns.filter(({ name, type }) => type !== 'other' && name !== options.label);
  const names = options.input.length > 0 ? options.input : columns.map(({ name }) => name);
  if (names.length === 0)
    throw new UsageError('RECORD_NONE', `The records of ${table.name} have no fields with numbers or texts.`);
  const texts = new Set(columns.flatMap(({ name, type }) => (type === 'text' ? [name] : [])));
  return { names, extractor: listExtractor(names, slotsOf(names, texts)), table };
}
