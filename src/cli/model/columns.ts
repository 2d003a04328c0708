/** Compares the columns of a table with the fields that a model reads. */
import { type Field, WHOLE_RECORD } from '../../agent/features/fields.ts';
import { withoutSpaces } from '../../agent/features/spaced-names.ts';
import { exportedName } from '../../agent/onnx/exported-names.ts';
import { UsageError } from '../exit.ts';
import { listed } from '../table/problem.ts';
import type { Table } from '../table/table.ts';

/** The names by which a model may know a column: its own, that of an ONNX export, and that of LightGBM. */
export function namesOfColumn(column: string): string[] {
  return [column, exportedName(column), withoutSpaces(column)];
}

/** The fields that no column can fill. `unsent`: a column that is no part of the records. */
export function fieldsWithoutColumn({ columns }: Table, fields: readonly Field[], unsent?: string): Field[] {
  const names = columns.flatMap(({ name }) => (name === unsent ? [] : namesOfColumn(name)));
  const fills = (name: string, path: string): boolean => name === path || name.startsWith(`${path}.`);
  return fields.filter(({ path }) => path !== WHOLE_RECORD && !names.some((name) => fills(name, path)));
}

export function columnsText({ name, columns }: Table): string {
  return `The columns of ${name} are: ${listed(columns.map((column) => column.name))}`;
}

/**
 * Throws `RECORD_FIELD` if a model would take a field as missing in every row, because no column has its name. A model that needs such a
 * field abstains, so that is only a note.
 */
export function requireColumns(
  table: Table,
  models: readonly (readonly Field[])[],
  { allowMissing = [], unsent }: { readonly allowMissing?: readonly string[]; readonly unsent?: string | undefined },
): string[] {
  const lacks = models.map((fields) =>
    fieldsWithoutColumn(table, fields, unsent).filter(({ path }) => !allowMissing.includes(path)),
  );
  const pathsOf = (fields: readonly Field[]): string[] => [...new Set(fields.map(({ path }) => path))];
  const unnoticed = pathsOf(lacks.filter((fields) => fields.every(({ isOptional }) => isOptional)).flat());
  if (unnoticed.length > 0) {
    const message = `No column is called ${listed(unnoticed)}, which a model reads and would take as missing. Rename the column, or give --allow-missing FIELD for each field that these records do not have. ${columnsText(table)}`;
    throw new UsageError('RECORD_FIELD', message, { fields: unnoticed });
  }
  const needed = pathsOf(lacks.flat().filter(({ isOptional }) => !isOptional));
  return needed.length === 0
    ? []
    : [`No column is called ${listed(needed)}, so a model that needs it abstains. ${columnsText(table)}`];
}
