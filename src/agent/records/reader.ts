/**
 * The one reader of records. Models, forests, rules, windows and tables get their values from this folder, and convert nothing themselves.
 * A field is a value, absent, or unusable. The folder has no clock and no state of the network. docs/records.md states its rules.
 */
import { LazyData, type ProposalData } from '../proposals.ts';
import type { Cell, Column } from './column.ts';
import { FieldNames, type NamedField } from './names.ts';
import { type Data, type Unusable, type ValueType, valueAt } from './values.ts';

/** A record as the reader needs it. Only some models need its text. */
export type RecordData = Pick<ProposalData, 'data'> & Partial<ProposalData>;

/** Says how a record breaks its schema; undefined if it does not. */
export type SchemaCheck = (data: Data) => string | undefined;

/** Records that are read together. Each column is made once, when a first model, rule or window wants it. */
class Batch {
  readonly reader: RecordReader;
  readonly breaches: readonly (string | undefined)[] | undefined;
  readonly problems: readonly (ReadonlyMap<string, Unusable> | undefined)[];
  readonly #records: readonly Data[];
  #columns: Map<unknown, readonly unknown[]> | undefined;

  constructor(reader: RecordReader, records: readonly Data[], names: FieldNames, check: SchemaCheck | undefined) {
    this.reader = reader;
    this.breaches = check && records.map((data) => check(data));
    this.problems = records.map((data) => names.problemsIn(data));
    this.#records = records;
  }

  cellOf(column: Column, row: number): unknown {
    if (this.#records.length === 1) return column.cellOf(column.find(this.#records[0]!));
    this.#columns ??= new Map();
    let cells = this.#columns.get(column.key);
    if (cells === undefined) {
      cells = this.#records.map((data) => column.cellOf(column.find(data)));
      this.#columns.set(column.key, cells);
    }
    return cells[row];
  }
}

/** A record with its row in the reader's columns. */
export class ReadRecord extends LazyData {
  readonly #batch: Batch;
  readonly #row: number;
  readonly #added: ReadonlySet<string> | undefined;

  constructor(item: RecordData, batch: Batch, row: number, added?: ReadonlySet<string>) {
    super(item.kind ?? '', item.data, () => item.text ?? '');
    this.#batch = batch;
    this.#row = row;
    this.#added = added;
  }

  get reader(): RecordReader {
    return this.#batch.reader;
  }

  /** Says how the record breaks the schema of its kind; undefined if it does not. It never quotes a value. */
  get breach(): string | undefined {
    return this.#batch.breaches?.[this.#row];
  }

  value<Type extends ValueType>(column: Column<Type>): Cell<Type> {
    const problem = this.#batch.problems[this.#row]?.get(column.path);
    if (problem !== undefined) return problem;
    if (this.#added?.has(column.steps[0]!)) return column.cellOf(valueAt(this.data, column.steps));
    return this.#batch.cellOf(column, this.#row) as Cell<Type>;
  }

  /** The same row, but the fields `names` come from `item`. A node adds its windows in this way. */
  with(item: ProposalData, names: ReadonlySet<string>): ReadRecord {
    return new ReadRecord(item, this.#batch, this.#row, names);
  }
}

export class RecordReader {
  readonly #fields: readonly NamedField[];
  readonly #check: SchemaCheck | undefined;
  #names: FieldNames | undefined;
  /** For another reader: a reader of the fields of both. */
  readonly #joined = new WeakMap<RecordReader, RecordReader>();

  /** `fields`: all that anybody wants of these records. */
  constructor(fields: readonly NamedField[], check?: SchemaCheck) {
    this.#fields = fields;
    this.#check = check;
  }

  /** Reads records of one kind together. */
  read(items: readonly RecordData[]): ReadRecord[] {
    this.#names ??= new FieldNames(this.#fields);
    const records = items.map(({ data }) => data);
    const batch = new Batch(this, records, this.#names, this.#check);
    return items.map((item, row) => new ReadRecord(item, batch, row));
  }

  /** Reads one record, unless a reader with all of this one's fields has read it already. */
  of(item: RecordData): ReadRecord {
    if (!(item instanceof ReadRecord)) return this.read([item])[0]!;
    const reader = this.#joined.get(item.reader) ?? this.#join(item.reader);
    return reader === item.reader ? item : reader.read([item])[0]!;
  }

  /** A reader of the same fields, for records whose schema was checked before. */
  withoutSchema(): RecordReader {
    return new RecordReader(this.#fields);
  }

  #join(other: RecordReader): RecordReader {
    const known = new Set(other.#fields.map(({ path, spelling }) => `${spelling} ${path}`));
    const lacking = this.#fields.filter(({ path, spelling }) => !known.has(`${spelling} ${path}`));
    const joined = lacking.length === 0 ? other : new RecordReader([...other.#fields, ...lacking]);
    this.#joined.set(other, joined);
    return joined;
  }
}
