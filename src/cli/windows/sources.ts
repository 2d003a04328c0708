/** The columns of a table that windows read. */
import { sourcesOf, type WindowSet } from '../../agent/windows/window-set.ts';
import type { TableOptions } from '../table/row.ts';
import { openTable, type Table } from '../table/table.ts';

/** Opens a table whose columns fit a set of windows. Throws `RECORD_HEADER`, and the errors of the table. */
export async function openSources(path: string, set: WindowSet, options: TableOptions): Promise<Table> {
  const sources = sourcesOf(set);
  const expects: TableOptions['expects'] = (name) => {
    const wants = sources.find((field) => field.path === name)?.wants;
    return wants === 'number' || wants === 'text' ? wants : options.expects?.(name);
  };
  const table = await openTable(path, { ...options, expects });
  for (const field of sources) table.require(field.path);
  return table;
}
