/** Reads from each row of a table what its windows count. */
import { randomBytes } from 'node:crypto';
import { RecordReader } from '../../records/reader.ts';
import { Counter, type Placed } from '../../records/windows/counter.ts';
import { seriesFor } from '../../records/windows/series.ts';
import { inputsOf, sourcesOf, type TimedSet, type WindowSet } from '../../records/windows/window-set.ts';
import { type LabelFlags, labelReader } from '../../tables/labels.ts';
import { errorOf, problemAt, quoted, type RowProblem } from '../../tables/problem.ts';
import { kindIn, type TableRow, valueIn } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { TablePages } from './table-pages.ts';
import type { TemporaryPages } from './temporary-pages.ts';

export interface PlacedRow {
  readonly row: TableRow;
  /** Absent for a row of another kind, and for one that cannot be read. */
  readonly record?: Placed;
  /** True if its label is "reject". */
  readonly isReported?: boolean;
}

/** A counter with empty windows. */
export function counterOf(set: TimedSet, disk: TemporaryPages): Counter {
  let id = 0;
  const series = seriesFor(set, [], () => ++id);
  return new Counter(set, series, new TablePages(disk), randomBytes(16).toString('hex'));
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
}

export class PlacedRows {
  readonly set: TimedSet;
  /** The column with the labels, if a window counts them. */
  readonly label: string | undefined;
  readonly reader: RecordReader;
  readonly counted: RowView['counted'];
  readonly #table: Table;
  readonly #flags: LabelFlags;

  constructor(table: Table, set: TimedSet, label: string | undefined, flags: LabelFlags, view?: RowView) {
    this.set = set;
    this.label = label;
    this.reader = view?.reader ?? readerFor(table, set);
    this.counted = (data) => view?.counted(data) ?? data;
    this.#table = table;
    this.#flags = flags;
  }

  /** It counts nothing. Throws `RECORD_LABEL`. */
  async *read(counter: Counter): AsyncGenerator<PlacedRow> {
    const { set, label } = this;
    const labelOf = labelReader(this.#flags);
    const columnOf = (wanted?: string): number => this.#table.columns.find(({ name }) => name === wanted)?.column ?? 0;
    const [timeColumn, labelColumn] = [columnOf(set.time), columnOf(label)];
    const sources = new Set(sourcesOf(set).map(({ path }) => path));
    const nowMs = Date.now();
    for await (const row of this.#table.rows()) {
      const { line, data } = row;
      const problems = row.problems.map((each) => (sources.has(each.field ?? '') ? { ...each, field: null } : each));
      if (problems.some(({ field }) => field === null) || (kindIn(row) ?? set.kind) !== set.kind) {
        yield { row: { ...row, problems } };
        continue;
      }
      const record = counter.place(counter.read(this.reader.of({ data: this.counted(data) })), nowMs, true);
      const reject = label && labelOf(valueIn(row, label), { line, column: labelColumn });
      if (typeof reject === 'object' && reject !== null) throw errorOf(reject);
      if (Number.isNaN(record.timeMs)) {
        const time = quoted(String(valueIn(row, set.time) ?? ''));
        const what = `${time} is no time for a window: write a past time as ISO 8601, such as 2024-03-31T08:20:00Z`;
        yield {
          row: { ...row, problems: [...problems, problemAt('RECORD_TIME', what, { line, column: timeColumn })] },
        };
      } else yield { row, record, isReported: reject === true };
    }
  }
}
