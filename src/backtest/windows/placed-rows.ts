/** Reads from each row of a table what its windows count. */
import { Column } from '../../records/column.ts';
import { type ReadRecord, RecordReader } from '../../records/reader.ts';
import { placedTimeOf } from '../../records/windows/counter.ts';
import { inputsOf, sourcesOf, type WindowSet } from '../../records/windows/window-set.ts';
import { unusableIn, type WindowValue } from '../../records/windows/window-values.ts';
import { type LabelFlags, labelReader } from '../../tables/labels.ts';
import { errorOf, problemAt, quoted, type RowProblem } from '../../tables/problem.ts';
import { kindIn, plainRow, type TableRow, valueIn } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { rowTimeOf } from '../../tables/times.ts';
import type { Entry } from './table-windows.ts';
import type { WindowColumns } from './window-columns.ts';

/** Its time is NaN for a row of another kind, and for one that cannot be read. */
export interface PlacedRow extends Entry {
  readonly row: TableRow;
  /** True if its label is "reject". */
  readonly isReported: boolean;
  /** The problem of each unusable field, by its path. */
  readonly unusable?: ReadonlyMap<string, string> | undefined;
  /** The value of each window that the row itself makes unknown. */
  readonly faults?: readonly (WindowValue | undefined)[];
}

/** Milliseconds since 1970; undefined unless this column of a record has a time. */
export function timeIn(record: ReadRecord, column: Column<'value'>): number | undefined {
  const text = record.value(column);
  return typeof text === 'string' ? rowTimeOf(text)?.ms : undefined;
}

/** No policy is known before training. The model may read any column of a header, such as Time beside time. */
export function readerFor(table: Table, set: WindowSet): RecordReader {
  const header = table.columns.flatMap(({ name, column }) =>
    column > 0 ? ({ path: name, wants: 'text' } as const) : [],
  );
  return new RecordReader([...inputsOf(set), ...header], undefined, table.declared);
}

/** `cause`: such as `amount is text and must be a number`. */
export function unknownWindow({ line }: TableRow, cause: string): RowProblem {
  const message = `A window cannot use line ${line}, because ${cause}.`;
  return { code: 'RECORD_VALUE', message, line, column: 0, field: null, cause };
}

/** How another part reads the rows. */
interface RowView {
  readonly reader: RecordReader;
  readonly counted: (data: TableRow['data']) => TableRow['data'];
  readonly countsBreaches: boolean;
  /** False if `counted` changes nothing. */
  readonly hasMask: boolean;
}

export class PlacedRows {
  readonly columns: WindowColumns;
  /** The column with the labels, if a window counts them. */
  readonly label: string | undefined;
  readonly reader: RecordReader;
  readonly counted: RowView['counted'];
  readonly countsBreaches: boolean;
  readonly hasMask: boolean;
  readonly #table: Table;
  readonly #flags: LabelFlags;

  constructor(table: Table, columns: WindowColumns, label: string | undefined, flags: LabelFlags, view?: RowView) {
    this.columns = columns;
    this.label = label;
    this.reader = view?.reader ?? readerFor(table, columns.set);
    this.counted = (data) => view?.counted(data) ?? data;
    this.countsBreaches = view?.countsBreaches ?? false;
    this.hasMask = view?.hasMask ?? false;
    this.#table = table;
    this.#flags = flags;
  }

  /** It counts nothing. Throws `RECORD_LABEL`, after the rows before that label. */
  async *batches(): AsyncGenerator<PlacedRow[]> {
    const { label, columns } = this;
    const { set, width } = columns;
    const labelOf = labelReader(this.#flags);
    const labelColumn = this.#columnOf(label);
    const time = new Column(set.time, 'value');
    const sources = new Set(sourcesOf(set).map(({ path }) => path));
    const { reader } = new RecordReader(sourcesOf(set)).of(this.reader.of({ data: {} }));
    const isLost = ({ field, code }: RowProblem): boolean =>
      field === null ? code !== 'RECORD_SCHEMA' || !this.countsBreaches : sources.has(field);
    const nowMs = Date.now();
    for await (const batch of this.#table.batches()) {
      const values = new Float64Array(width * batch.length);
      const records = reader.read(this.hasMask ? batch.map(({ data }) => ({ data: this.counted(data) })) : batch);
      const placed: PlacedRow[] = [];
      for (let i = 0; i < batch.length; i++) {
        const row = batch[i]!;
        const at = width * i;
        if (row.problems.some(isLost) || (kindIn(row) ?? set.kind) !== set.kind) {
          const problems = row.problems.map((each) => (isLost(each) ? { ...each, field: null } : each));
          placed.push({ row: { ...plainRow(row), problems }, timeMs: Number.NaN, values, at, isReported: false });
          continue;
        }
        const reject = label && labelOf(valueIn(row, label), { line: row.line, column: labelColumn });
        if (typeof reject === 'object' && reject !== null) {
          yield placed;
          throw errorOf(reject);
        }
        const statedMs = timeIn(records[i]!, time) ?? -1;
        const timeMs = statedMs < 0 ? Number.NaN : placedTimeOf(statedMs, nowMs);
        const own = {
          row: Number.isNaN(timeMs) ? this.#untimed(row) : row,
          timeMs,
          values,
          at,
          isReported: reject === true,
        };
        placed.push(columns.write(records[i]!, values, at) ? own : this.#withFaults(own, records[i]!, nowMs));
      }
      yield placed;
    }
  }

  #columnOf(wanted: string | undefined): number {
    return this.#table.columns.find(({ name }) => name === wanted)?.column ?? 0;
  }

  #untimed(row: TableRow): TableRow {
    const { time } = this.columns.set;
    const what = `${quoted(String(valueIn(row, time) ?? ''))} is no time for a window: write a past time as ISO 8601, such as 2024-03-31T08:20:00Z`;
    const problem = problemAt('RECORD_TIME', what, { line: row.line, column: this.#columnOf(time) });
    return { ...plainRow(row), problems: [...row.problems, problem] };
  }

  /** A validator's counter says what is wrong, so a table gets the same words. */
  #withFaults(placed: PlacedRow, read: ReadRecord, nowMs: number): PlacedRow {
    const { counter } = this.columns;
    const record = counter.place(counter.read(read), nowMs, true);
    const faults = counter.valuesOf(record).map((value) => (unusableIn(value) === undefined ? undefined : value));
    return { ...placed, unusable: record.unusable, faults };
  }
}
