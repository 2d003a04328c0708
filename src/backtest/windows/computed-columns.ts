/** A table with one more column for each computed field. */
import { Column } from '../../records/column.ts';
import type { RecordReader } from '../../records/reader.ts';
import { Unusable } from '../../records/values.ts';
import type { ComputedField } from '../../records/windows/computed-fields.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';
import { withComputed } from '../../records/windows/window-values.ts';
import { FlatTableRow, Views } from '../../tables/flat-rows.ts';
import { ProblemSummary, type RowProblem } from '../../tables/problem.ts';
import { kindIn, plainRow, type TableRow } from '../../tables/row.ts';
import { readersOf, type Table } from '../../tables/table.ts';
import type { Receiver } from './windowed-table.ts';

/**
 * `table` has its windows already. A field that cannot be computed is a problem of its cell, so it costs the row only where it is needed.
 * With `remark`, a rehearsal judges such a row too, and only remarks on it.
 */
export function withComputedColumns(
  table: Table,
  set: WindowSet,
  reader: RecordReader,
  remark?: Receiver['remark'],
): Table {
  const { fields = [] } = set;
  const names = fields.map(({ name }) => name);
  const columns = names.map((name) => new Column(name, 'value'));
  const isReplaced = (name: string | null): boolean => names.includes(name?.split('.')[0] ?? '');
  const views = new Views({ isDropped: ({ steps }) => names.includes(steps[0]!), added: names });
  let hasRemarked = false;

  /** A flat row stays flat, unless one of its fields is unknown or an empty text. */
  function computedRow(row: TableRow, unknown: ProblemSummary, fill: ReturnType<Views['filler']>): TableRow {
    const { line, flat, values = [] } = row;
    if (row.problems.some(({ field }) => field === null) || (kindIn(row) ?? set.kind) !== set.kind) return row;
    const record = withComputed(reader.of(row), set, values);
    const cells = record.cells(columns);
    if (flat !== undefined && cells.every((cell) => typeof cell !== 'object' && cell !== '')) {
      const place = fill(flat, cells);
      return Object.assign(new FlatTableRow(line, place.block, place.row), { values });
    }
    const data = { ...row.data };
    const problems = row.problems.filter(({ field }) => !isReplaced(field));
    for (const [i, { name, reads }] of fields.entries()) {
      // An unreadable cell is absent from the data, but the field must not take it as missing.
      const unread = row.problems.find(({ field }) => reads.some(({ path }) => path === field));
      const value = cells[i];
      delete data[name];
      if (unread !== undefined) problems.push({ ...unread, field: name });
      else if (!(value instanceof Unusable)) Object.assign(data, value !== undefined && { [name]: value });
      else if (remark) unknown.add(unknownField(row, name, value));
      else problems.push(unknownField(row, name, value));
    }
    return { ...plainRow(row), data, problems, values };
  }

  async function* batches(): AsyncGenerator<TableRow[]> {
    const unknown = new ProblemSummary();
    for await (const batch of table.batches()) {
      const fill = views.filler((cell) => cell);
      yield batch.map((row) => computedRow(row, unknown, fill));
    }
    if (!hasRemarked) remark?.(unknown.lines());
    hasRemarked = true;
  }
  const replaced = table.columns.filter(({ name }) => isReplaced(name));
  return {
    ...table,
    notes: [...table.notes, ...replaced.map(({ name }) => `A computed field replaces the column ${name}.`)],
    columns: [
      ...table.columns.filter((column) => !replaced.includes(column)),
      ...fields.map((field) => ({ name: field.name, type: typeOf(field, table), column: 0 })),
    ],
    ...readersOf((needed) => (needed?.some(isReplaced) === false ? table.batches(needed) : batches())),
    has: (name) => names.includes(name) || table.has(name),
    require: (name) => (names.includes(name) ? undefined : table.require(name)),
  };
}

/** An expression that shows no type passes on one of the columns that it reads. */
function typeOf({ gives, reads }: ComputedField, { columns }: Table): 'number' | 'text' {
  if (gives !== undefined) return gives === 'text' ? 'text' : 'number';
  const read = columns.filter(({ name }) => reads.some(({ path }) => path === name));
  return read.every(({ type }) => type === 'text') ? 'text' : 'number';
}

function unknownField({ line }: TableRow, name: string, { problem }: Unusable): RowProblem {
  const cause = `${name} ${problem}`;
  return { code: 'RECORD_VALUE', message: `In line ${line}, the field ${cause}.`, line, column: 0, field: name, cause };
}
