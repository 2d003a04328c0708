/** Checks the rows of an import, and makes their records as `pq propose` makes them. */

import { type JsonRecord, recordText } from '../../app/record-format.ts';
import { DEFAULT_LABEL } from '../../backtest/model/records.ts';
import { countedColumnsOf, unusableAmong } from '../../backtest/windows/sources.ts';
import { isPqError } from '../../common/errors.ts';
import { Column } from '../../records/column.ts';
import type { ReadRecord, RecordReader } from '../../records/reader.ts';
import { MAX_AHEAD_MS } from '../../records/time.ts';
import { converted, Unusable } from '../../records/values.ts';
import { sourcesOf, type TimedSet } from '../../records/windows/window-set.ts';
import { withComputed } from '../../records/windows/window-values.ts';
import { isoTextOf } from '../../tables/grid.ts';
import { type LabelFlags, labelReader } from '../../tables/labels.ts';
import { problemAt, quoted, type RowProblem } from '../../tables/problem.ts';
import { keyOf, type TableRow, valueIn, without } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';

export interface RowOptions extends LabelFlags {
  readonly key?: string;
  readonly label: string | undefined;
  readonly time?: string;
  readonly reader: RecordReader;
}

/** `ImportWindowsRequest.Row` of the API's schema as JSON. */
export interface Row {
  readonly record: JsonRecord;
  readonly time: string | undefined;
  readonly label: string | undefined;
}

export interface CheckedRow {
  readonly record: JsonRecord;
  readonly timeMs: number;
  readonly bytes: number;
  /** True if each window lacks a field of its `by`. */
  readonly isUngrouped: boolean;
}

export class ImportRows {
  readonly #table: Table;
  readonly #set: TimedSet;
  readonly #options: RowOptions;
  readonly #labelOf: ReturnType<typeof labelReader>;
  readonly #sources: readonly (string | undefined)[];
  readonly #time: Column<'time'>;
  readonly #columns: readonly Column[];
  /** For each window, the columns of its `by`. */
  readonly #grouping: readonly (readonly Column[])[];
  readonly #latestMs = Date.now() + MAX_AHEAD_MS;

  constructor(table: Table, set: TimedSet, options: RowOptions) {
    this.#table = table;
    this.#set = set;
    this.#options = options;
    this.#labelOf = labelReader(options);
    this.#sources = [...sourcesOf(set).map(({ path }) => path), options.key, options.label];
    this.#time = new Column(set.time, 'time');
    // Only the node has the lists, so it alone can check the fields that need one.
    const computed = (set.fields ?? []).filter(
      ({ name, lists }) =>
        lists.length === 0 && set.windows.some(({ by, field }) => name === field || by.includes(name)),
    );
    this.#columns = [...countedColumnsOf(sourcesOf(set)), ...computed.map(({ name }) => new Column(name, 'value'))];
    this.#grouping = set.windows.map(({ by }) => this.#columns.filter(({ path }) => by.includes(path)));
  }

  /** Rows of other kinds are left out. */
  hasKind({ envelope }: TableRow): boolean {
    return (envelope?.kind ?? this.#set.kind) === this.#set.kind;
  }

  check(row: TableRow): CheckedRow | RowProblem {
    const { line } = row;
    const set = this.#set;
    const problem = row.problems.find(({ field }) => field === null || this.#sources.includes(field));
    if (problem !== undefined) return problem;
    const label = this.#labelIn(row);
    if (typeof label === 'object' && label !== null) return label;
    const read = this.#read(row);
    const unusable = unusableAmong(this.#columns, read);
    if (unusable !== undefined)
      return problemAt('RECORD_VALUE', unusable.cause, this.#placeOf(unusable.path, line), unusable.path);
    const key = this.#keyIn(row);
    if (typeof key === 'string' && converted(key, 'id') instanceof Unusable) {
      const what = `The key ${quoted(key)} was rounded as a number: export the column as text`;
      return problemAt('RECORD_KEY', what, this.#placeOf(this.#options.key ?? '', line));
    }
    const timeMs = this.#timeIn(row, read);
    if (typeof timeMs !== 'number' || timeMs < 0 || timeMs > this.#latestMs) {
      const what = `${quoted(String(valueIn(row, set.time) ?? ''))} is no past time in ISO 8601, such as 2024-03-31T08:20:00Z. With --zone, other notations are read too`;
      return problemAt('RECORD_TIME', what, this.#placeOf(set.time, line));
    }
    const record = this.#recordOf(row);
    const isUngrouped = this.#grouping.every((by) => by.some((column) => read.value(column) === undefined));
    try {
      return { record, timeMs, bytes: Buffer.byteLength(recordText(record)), isUngrouped };
    } catch (error) {
      if (!isPqError(error)) throw error;
      return problemAt(error.code, error.message.replace(/\.$/, ''), { line, column: 1 });
    }
  }

  /** Takes a row that has passed {@link check}. `needsTime`: the node's windows name no field with the time. */
  messageOf(row: TableRow, needsTime: boolean): Row {
    const label = this.#labelIn(row);
    return {
      record: this.#recordOf(row),
      time: needsTime ? isoTextOf(this.#timeIn(row, this.#read(row)) as number) : undefined,
      label: typeof label === 'boolean' ? (label ? 'REJECT' : 'APPROVE') : undefined,
    };
  }

  #read(row: TableRow): ReadRecord {
    return withComputed(this.#options.reader.of(row), this.#set);
  }

  #recordOf(row: TableRow): JsonRecord {
    const { kind } = this.#set;
    const key = this.#keyIn(row);
    const data = without(row.data, this.#options.label ?? DEFAULT_LABEL);
    return key == null ? { kind, data } : { kind, data, key: keyOf(key) };
  }

  #keyIn(row: TableRow): ReturnType<typeof valueIn> {
    const { key } = this.#options;
    return key === undefined ? row.envelope?.key : (valueIn(row, key) ?? '');
  }

  #labelIn(row: TableRow): ReturnType<ReturnType<typeof labelReader>> {
    const { label } = this.#options;
    return label === undefined ? null : this.#labelOf(valueIn(row, label), this.#placeOf(label, row.line));
  }

  /** The column of --time may stand beside the data. */
  #timeIn(row: TableRow, read: ReadRecord): unknown {
    const { time } = this.#set;
    return read.value(this.#time) ?? (time === this.#options.time ? this.#time.cellOf(valueIn(row, time)) : undefined);
  }

  #placeOf(name: string, line: number): { line: number; column: number } {
    return { line, column: this.#table.columns.find((each) => each.name === name)?.column || 1 };
  }
}
