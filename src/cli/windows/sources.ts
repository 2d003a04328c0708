/** The columns of a table that windows read. */

import { sourcesOf, type WindowSet } from '../../agent/windows/window-set.ts';
import { UsageError } from '../exit.ts';
import type { TableOptions } from '../table/row.ts';
import { openTable, type Table } from '../table/table.ts';

/** Opens a table whose columns fit a set of windows. Throws `RECORD_HEADER`, and the errors of the table. */
export async function openSources(path: string, set: WindowSet, options: TableOptions): Promise<Table> {
  const sources = sourcesOf(set);
  const expects: TableOptions['expects'] = (name) => {
    const wants = sources.find((field) => field.path === name)?.wants;
    return wants === 'number' || wants === 'text' ? wants : options.expects?.(name);
  };
  const uses: TableOptions['uses'] = (name, kind = set.kind) =>
    sources.find(({ path }) => path === name && kind === set.kind)?.use ?? options.uses?.(name, kind);
  // The column of --time need not be a field of the records.
  const keep = set.time !== undefined && set.time === options.time ? [set.time] : [];
  const table = await openTable(path, { ...options, expects, uses, keep: [...keep, ...(options.keep ?? [])] });
  for (const { path: name } of sources) {
    table.require(name);
    if (table.asideNames.includes(name))
      throw new UsageError('RECORD_FIELD', `A window reads ${name}, which the schema does not declare: add it there.`);
  }
  return table;
}
