/** The columns of a table that windows read. */

import { UsageError } from '../../common/errors.ts';
import { Column } from '../../records/column.ts';
import type { Field } from '../../records/fields.ts';
import type { ReadRecord } from '../../records/reader.ts';
import { Unusable } from '../../records/values.ts';
import { limitBehind } from '../../records/windows/declared-limits.ts';
import { inputsOf, type WindowSet } from '../../records/windows/window-set.ts';
import type { TableOptions } from '../../tables/row.ts';
import type { Source } from '../../tables/source.ts';
import { openTable, type Table } from '../../tables/table.ts';
import { columnsText } from '../model/columns.ts';

/** Opens a table that has the `sources` of a set. Throws `RECORD_HEADER`, and the errors of the table. */
export async function openSources(
  path: string | Source,
  set: WindowSet,
  options: TableOptions,
  sources = inputsOf(set),
): Promise<Table> {
  const expects: TableOptions['expects'] = (name) => {
    const wants = sources.find((field) => field.path === name)?.wants;
    return wants === 'number' || wants === 'text' ? wants : options.expects?.(name);
  };
  const uses: TableOptions['uses'] = (name, kind = set.kind) =>
    sources.find(({ path }) => path === name && kind === set.kind)?.use ?? options.uses?.(name, kind);
  const reads = (name: string): boolean => sources.some(({ path }) => path === name) || options.reads?.(name) === true;
  // The column of --time need not be a field of the records.
  const keep = set.time !== undefined && set.time === options.time ? [set.time] : [];
  const wanted = [...sources.map((field) => field.path), ...(options.wanted ?? [])];
  const table = await openTable(path, {
    ...options,
    expects,
    uses,
    reads,
    wanted,
    keep: [...keep, ...(options.keep ?? [])],
  });
  for (const { path: name } of sources) {
    const field = set.fields?.find(({ reads }) => reads.some((each) => each.path === name));
    const limit = field && limitBehind(set, field.name);
    const user =
      field === undefined ? 'A window' : limit === undefined ? `The field ${field.name}` : `The limit ${limit}`;
    if (field !== undefined && !table.has(name))
      throw new UsageError(
        'RECORD_HEADER',
        `${user} reads ${name}, but no column has that name. ${columnsText(table)}`,
      );
    table.require(name);
    if (table.asideNames.includes(name))
      throw new UsageError('RECORD_FIELD', `${user} reads ${name}, which the schema does not declare: add it there.`);
  }
  return table;
}

/** The fields that windows read, apart from times. */
export function countedColumnsOf(sources: readonly Field[]): Column[] {
  return sources.flatMap(({ path, wants, use }) =>
    use === 'time' ? [] : new Column(path, wants === 'number' ? wants : (use ?? 'value')),
  );
}

/** The first of these columns that is unusable in a record, with a clause that says why. */
export function unusableAmong(
  columns: readonly Column[],
  record: ReadRecord,
): { readonly path: string; readonly problem: string; readonly cause: string } | undefined {
  for (const column of columns) {
    const value = record.value(column);
    if (value instanceof Unusable)
      return { path: column.path, problem: value.problem, cause: `${column.path} ${value.problem}` };
  }
  return undefined;
}
