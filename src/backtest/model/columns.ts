/** The one check of a table's columns against the fields that models read. */

import { UsageError } from '../../common/errors.ts';
import { type Field, WHOLE_RECORD } from '../../records/fields.ts';
import { exportedName, withoutSpaces } from '../../records/spellings.ts';
import { indexAdvice, listed } from '../../tables/problem.ts';
import type { Table } from '../../tables/table.ts';

export interface ColumnOptions {
  /** Fields that the records are known not to have. */
  readonly allowMissing?: readonly string[] | undefined;
  /** The column with the labels, which is no part of the records. */
  readonly label?: string | undefined;
}

/** The fields of each model. */
type Models = readonly (readonly Field[])[];

export function fills(column: string, { path, spelling }: Field): boolean {
  const spelt = spelling === undefined ? column : { exported: exportedName, withoutSpaces }[spelling]?.(column);
  return column === path || spelt === path || column.startsWith(`${path}.`);
}

/** The fields that no column can fill. */
export function fieldsWithoutColumn({ columns }: Table, fields: readonly Field[], label?: string): Field[] {
  const names = columns.flatMap(({ name, innerNames = [] }) => [name, ...innerNames]).filter((name) => name !== label);
  const lists = columns.filter(({ type }) => type === 'other').map(({ name }) => `${name}.`);
  const isInList = ({ path }: Field): boolean =>
    lists.some((list) => path.startsWith(list) && /^(?:\d+|length)(?:\.|$)/.test(path.slice(list.length)));
  return fields.filter(
    (field) => field.path !== WHOLE_RECORD && !isInList(field) && !names.some((name) => fills(name, field)),
  );
}

/** `unnoticed`: the fields that a model would take as missing in every row. `needed`: the fields without which a model abstains. */
function lacksOf(table: Table, models: Models, options: ColumnOptions): Record<'unnoticed' | 'needed', string[]> {
  const { allowMissing = [], label } = options;
  const lacks = models.map((fields) => fieldsWithoutColumn(table, fields, label));
  const pathsOf = (fields: readonly Field[]): string[] =>
    [...new Set(fields.map(({ path }) => path))].filter((path) => !allowMissing.includes(path));
  const judging = lacks.filter((fields) => fields.every(({ isOptional }) => isOptional));
  return { unnoticed: pathsOf(judging.flat()), needed: pathsOf(lacks.flat().filter(({ isOptional }) => !isOptional)) };
}

export const MISSING_ADVICE =
  'Rename the column, or give --allow-missing FIELD for each field that these records do not have.';

export const columnsText = (table: Table): string =>
  `The columns of ${table.name} are: ${listed(table.columns.map(({ name }) => name))}${table.unstoredIndex === undefined ? '' : `.${indexAdvice(table)}`}`;

function unnoticedText(paths: readonly string[], { label = '' }: ColumnOptions): string {
  const taken = paths.includes(label)
    ? ` A column ${label} counts as the label, unless --label names another one.`
    : '';
  return `No column is called ${listed(paths)}, which a model, window or limit reads and takes as missing.${taken}`;
}

/** Names the fields that have no column. It is for commands that only show scores, and for a validator that must start. */
export function columnNotes(table: Table, models: Models, options: ColumnOptions): string[] {
  const { unnoticed, needed } = lacksOf(table, models, options);
  const notes = [
    ...(unnoticed.length > 0 ? [unnoticedText(unnoticed, options)] : []),
    ...(needed.length > 0 ? [`No column is called ${listed(needed)}, so a model that needs it abstains.`] : []),
  ];
  return notes.length === 0 ? [] : [[...notes, columnsText(table)].join(' ')];
}

/** As {@link columnNotes}, but throws `RECORD_FIELD` if a model would take a field as missing in every row, and still judge. */
export function requireColumns(table: Table, models: Models, options: ColumnOptions): string[] {
  const { unnoticed } = lacksOf(table, models, options);
  if (unnoticed.length === 0) return columnNotes(table, models, options);
  const message = `${unnoticedText(unnoticed, options)} ${MISSING_ADVICE} ${columnsText(table)}`;
  throw new UsageError('RECORD_FIELD', message, { fields: unnoticed });
}
