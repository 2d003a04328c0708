/** Checks the rows of an import, and makes their records as `pq propose` makes them. */

import { type JsonRecord, recordText } from '../../app/record-format.ts';
import { DEFAULT_LABEL } from '../../backtest/model/records.ts';
import { countedColumnsOf, unusableAmong } from '../../backtest/windows/sources.ts';
import { isPqError } from '../../common/errors.ts';
import { Column } from '../../records/column.ts';
import type { ReadRecord, RecordReader } from '../../records/reader.ts';
import { MAX_AHEAD_MS } from '../../records/time.ts';
import { converted, Unusable } from '../../records/values.ts';
import { unusableText } from '../../records/windows/declared-limits.ts';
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

interface ImportRows {
  /** Rows of other kinds are left out. */
  hasKind(row: TableRow): boolean;
  check(row: TableRow): CheckedRow | RowProblem;
  /** Takes a row that has passed the check. `needsTime`: the node's windows name no field with the time. */
  messageOf(row: TableRow, needsTime: boolean): Row;
}

export function importRowsOf(table: Table, set: TimedSet, options: RowOptions): ImportRows {
  const { kind } = set;
  const labelOf = labelReader(options);
  const sources = [...sourcesOf(set).map(({ path }) => path), options.key, options.label];
  const placeOf = (name: string, line: number) => ({
    line,
    column: table.columns.find((each) => each.name === name)?.column || 1,
  });
  const time = new Column(set.time, 'time');
  // Only the node has the lists, so it alone can check the fields that need one.
  const computed = (set.fields ?? []).filter(
    ({ name, lists }) => lists.length === 0 && set.windows.some(({ by, field }) => name === field || by.includes(name)),
  );
  const columns = [...countedColumnsOf(sourcesOf(set)), ...computed.map(({ name }) => new Column(name, 'value'))];
  const grouping = set.windows.map(({ by }) => columns.filter(({ path }) => by.includes(path)));
  const latestMs = Date.now() + MAX_AHEAD_MS;
  const readOf = (row: TableRow): ReadRecord => withComputed(options.reader.of(row), set);
  const keyIn = (row: TableRow) => (options.key === undefined ? row.envelope?.key : (valueIn(row, options.key) ?? ''));
  const labelIn = (row: TableRow) =>
    options.label === undefined ? null : labelOf(valueIn(row, options.label), placeOf(options.label, row.line));
  // The column of --time may stand beside the data.
  const timeIn = (row: TableRow, read: ReadRecord): unknown =>
    read.value(time) ?? (set.time === options.time ? time.cellOf(valueIn(row, set.time)) : undefined);
  const recordOf = (row: TableRow, key = keyIn(row)): JsonRecord => {
    const data = without(row.data, options.label ?? DEFAULT_LABEL);
    return key == null ? { kind, data } : { kind, data, key: keyOf(key) };
  };
  const check: ImportRows['check'] = (row) => {
    const { line } = row;
    const problem = row.problems.find(({ field }) => field === null || sources.includes(field)) ?? labelIn(row);
    if (typeof problem === 'object' && problem !== null) return problem;
    const read = readOf(row);
    const { path, problem: cause } = unusableAmong(columns, read) ?? {};
    if (path !== undefined)
      return problemAt('RECORD_VALUE', unusableText(set, path, cause!), placeOf(path, line), path);
    const key = keyIn(row);
    if (typeof key === 'string' && converted(key, 'id') instanceof Unusable) {
      const what = `The key ${quoted(key)} was rounded as a number: export the column as text`;
      return problemAt('RECORD_KEY', what, placeOf(options.key ?? '', line));
    }
    const timeMs = timeIn(row, read);
    if (typeof timeMs !== 'number' || timeMs < 0 || timeMs > latestMs) {
      const what = `${quoted(String(valueIn(row, set.time) ?? ''))} is no past time in ISO 8601, such as 2024-03-31T08:20:00Z. With --zone, other notations are read too`;
      return problemAt('RECORD_TIME', what, placeOf(set.time, line));
    }
    const record = recordOf(row, key);
    const isUngrouped = grouping.every((by) => by.some((column) => read.value(column) === undefined));
    try {
      return { record, timeMs, bytes: Buffer.byteLength(recordText(record)), isUngrouped };
    } catch (error) {
      if (!isPqError(error)) throw error;
      return problemAt(error.code, error.message.replace(/\.$/, ''), { line, column: 1 });
    }
  };
  const messageOf: ImportRows['messageOf'] = (row, needsTime) => {
    const label = labelIn(row);
    return {
      record: recordOf(row),
      time: needsTime ? isoTextOf(timeIn(row, readOf(row)) as number) : undefined,
      label: typeof label === 'boolean' ? (label ? 'REJECT' : 'APPROVE') : undefined,
    };
  };
  return { hasKind: ({ envelope }) => (envelope?.kind ?? kind) === kind, check, messageOf };
}
