/** Reads a label for a key or an id from each row of a table. */

import { UsageError } from '../../common/errors.ts';
import { rejects } from '../../records/class-names.ts';
import {
  type LabelFlags,
  type LabelReader,
  labelColumnOf,
  labelReader,
  requireLabelColumn,
} from '../../tables/labels.ts';
import { listed, ProblemSummary, problemAt, quoted, type RowProblem } from '../../tables/problem.ts';
import { keyOf, type TableRow, valueIn } from '../../tables/row.ts';
import { openTable, type Table } from '../../tables/table.ts';
import { contradictionsIn } from './contradictions.ts';

export const DEFAULT_KEY = 'key';
const ID = /^[0-9a-f]{64}$/i;

export interface RowOptions extends LabelFlags {
  readonly key?: string;
  readonly id?: string;
  readonly label?: string;
  /** The label of every row. */
  readonly all?: 'approve' | 'reject';
  readonly sheet?: string;
  readonly encoding?: string;
}

export interface LabelRow {
  readonly line: number;
  /** The record's key, or the proposal's id. */
  readonly name: string;
  /** The kind that a row of JSON states beside its data. */
  readonly kind: string | undefined;
  readonly reject: boolean;
}

export interface RowCounts {
  readonly reject: number;
  readonly approve: number;
  /** Rows whose label is empty. They are left out. */
  readonly unlabelled: number;
  /** Labelled rows that state no kind. */
  readonly kindless: number;
}

export class LabelRows {
  readonly #table: Table;
  readonly #options: RowOptions;
  readonly #nameColumn: string;
  readonly #labelColumn: string | undefined;
  /** With `--all`, a column that looks like labels. It must not say the opposite. */
  readonly #statedColumn: string | undefined;
  readonly #read: LabelReader;
  readonly #numbers: ReadonlyMap<string, number>;

  /** `say` gets the reader's notes. Throws `USAGE_KEY`, `USAGE_LABEL`, `RECORD_LABEL`, and the errors of the table. */
  static async open(file: string, options: RowOptions, say: (text: string) => void): Promise<LabelRows> {
    const read = labelReader(options);
    // Keys keep their spelling, such as 007, and no other column is computed with.
    const table = await openTable(file, {
      ...(options.sheet && { sheet: options.sheet }),
      encoding: options.encoding,
      key: options.id ?? options.key ?? DEFAULT_KEY,
      label: options.label,
      expects: () => 'text',
      keepsDecisions: true,
    });
    const notes = [...table.notes];
    const rows = new LabelRows(table, options, read, notes);
    for (const note of notes) say(note);
    return rows;
  }

  private constructor(table: Table, options: RowOptions, read: LabelReader, notes: string[]) {
    const named = options.id ?? options.key;
    if (named === undefined && !table.has(DEFAULT_KEY)) {
      const message = `Name the column with the records' keys: --key COLUMN. There are: ${listed(table.columns.map(({ name }) => name))}.`;
      throw new UsageError('USAGE_KEY', message);
    }
    this.#table = table;
    this.#options = options;
    this.#read = read;
    this.#numbers = new Map(table.columns.map(({ name, column }) => [name, column]));
    this.#nameColumn = named ?? DEFAULT_KEY;
    table.require(this.#nameColumn);
    this.#labelColumn = options.all === undefined ? labelColumnIn(table, options, notes) : undefined;
    this.#statedColumn = options.all === undefined ? undefined : labelColumnOf(table, undefined);
    if (this.#labelColumn === this.#nameColumn)
      throw new UsageError('USAGE_LABEL', 'Keys and labels cannot be in one column: check --key and --label.');
  }

  /** Checks every row. Throws `RECORD_ROWS` after it has told `say` about the bad ones, and `RECORD_LABEL` if no row has a label. */
  async check(say: (text: string) => void): Promise<RowCounts> {
    const problems = new ProblemSummary();
    const counts = { reject: 0, approve: 0, unlabelled: 0, kindless: 0 };
    let bad = 0;
    const refuse = (problem: RowProblem): void => {
      problems.add(problem);
      bad++;
    };
    for await (const row of this.#table.rows()) {
      const read = this.#rowOf(row);
      if (read === null) counts.unlabelled++;
      else if ('code' in read) refuse(read);
      else {
        counts[read.reject ? 'reject' : 'approve']++;
        if (read.kind === undefined) counts.kindless++;
      }
    }
    for await (const { line, name, reject } of contradictionsIn(() => this.all(), counts)) {
      const what = `${quoted(name)} is labelled ${reject ? 'reject' : 'approve'} here, and has the opposite label in another row: keep the right one`;
      refuse(problemAt('RECORD_LABEL_TWICE', what, { line, column: this.#numbers.get(this.#nameColumn) ?? 0 }));
    }
    if (bad > 0) {
      for (const problem of problems.lines()) say(problem);
      const message = `${bad} of ${this.#table.count} rows cannot be reported, so none was: correct them, and run this again.`;
      throw new UsageError('RECORD_ROWS', message, { rows: bad });
    }
    if (counts.reject + counts.approve === 0)
      throw new UsageError('RECORD_LABEL', `No row has a label in the column ${this.#labelColumn}: check --label.`);
    return counts;
  }

  /** The rows that have a label, in the order of the file. */
  async *all(): AsyncGenerator<LabelRow> {
    for await (const row of this.#table.rows()) {
      const read = this.#rowOf(row);
      if (read !== null && !('code' in read)) yield read;
    }
  }

  /** Null for a row without a label. */
  #rowOf(row: TableRow): LabelRow | RowProblem | null {
    const { line, envelope } = row;
    const [nameColumn, labelColumn] = [this.#nameColumn, this.#labelColumn];
    const broken = row.problems.find(({ field }) => field === null || field === nameColumn || field === labelColumn);
    if (broken !== undefined) return broken;
    const placeOf = (name: string) => ({ line, column: this.#numbers.get(name) ?? 0 });
    const reject =
      labelColumn === undefined
        ? this.#options.all === 'reject'
        : this.#read(valueIn(row, labelColumn), placeOf(labelColumn));
    if (typeof reject !== 'boolean') return reject;
    const stated = this.#statedColumn;
    if (stated !== undefined && this.#read(valueIn(row, stated), placeOf(stated)) === !reject)
      return problemAt(
        'RECORD_LABEL',
        `The column ${stated} says the opposite of --all: use --label ${stated}`,
        placeOf(stated),
      );
    const isStated = this.#options.key === undefined && this.#options.id === undefined && envelope?.key != null;
    const value = isStated ? envelope.key : valueIn(row, nameColumn);
    const name = keyOf(value);
    if (this.#options.id !== undefined) {
      if (ID.test(name)) return { line, name: name.toLowerCase(), kind: '', reject };
      return problemAt('RECORD_ID', `${quoted(name)} is no id: an id has 64 hex digits`, placeOf(nameColumn));
    }
    if (name === '') return problemAt('RECORD_KEY', 'The row has a label, but no key', placeOf(nameColumn));
    return { line, name, kind: typeof envelope?.kind === 'string' ? envelope.kind : undefined, reject };
  }
}

function labelColumnIn(table: Table, { label, reject = [], approve = [] }: RowOptions, notes: string[]): string {
  let column: string;
  try {
    column = requireLabelColumn(table, label, notes);
  } catch (error) {
    if (!(error instanceof UsageError) || error.code !== 'RECORD_LABEL') throw error;
    throw new UsageError('RECORD_LABEL', `${error.message} If every row is a chargeback, give --all reject.`);
  }
  if (reject.length + approve.length > 0 || rejects(column.replace(/^is[_ -]?/i, '')) !== false) return column;
  const message = `In a column called ${column}, 1 or yes may mean a good record: say which label is which, such as --approve 1 --reject 0.`;
  throw new UsageError('USAGE_LABEL', message);
}
