/** Reads the file of a model's sample. */
import { isPqError, type PqError } from '../common/errors.ts';
import type { Field } from '../records/fields.ts';
import type { Column, TableOptions, TableRow } from '../tables/row.ts';
import { GapFinder } from './features/gap-finder.ts';

export const SCORE_COLUMN = 'python_p';
/** A load scores this many rows. It scores a later row only if that is the first to lack some field. */
const MAX_SCORED_ROWS = 1000;

/** The rows to score, and the `column` with their scores. Throws the result of `refuse` if the file is no table. */
export async function readSample(
  path: string,
  fields: readonly Field[],
  expects: NonNullable<TableOptions['expects']>,
  refuse: (problem: string) => PqError,
): Promise<{ rows: TableRow[]; columns: readonly Column[]; column: string; required: string[] }> {
  const { openTable } = await import('../tables/table.ts');
  try {
    const table = await openTable(path, { expects, isMultiline: () => true, encodingSetting: null });
    const gaps = new GapFinder(fields);
    const rows: TableRow[] = [];
    for await (const row of table.rows()) if (gaps.add(row.data) || rows.length < MAX_SCORED_ROWS) rows.push(row);
    const column = table.has(SCORE_COLUMN) ? SCORE_COLUMN : table.columns.at(-1)!.name;
    return { rows, columns: table.columns, column, required: gaps.unseen };
  } catch (error) {
    if (isPqError(error, 'FILE_TEXT')) throw refuse(`cannot be read (${error.message})`);
    throw refuse(`cannot be read as a table (${(error as { code?: string }).code ?? String(error)})`);
  }
}
