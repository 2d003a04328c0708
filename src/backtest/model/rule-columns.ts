/**
 * Finds the columns and cells that rules and windows read, and that a table lacks.
 *
 * A table needs no column for an optional field that a veto reads, unless it has an undeclared column, which could be a misspelling.
 */

import { UsageError } from '../../common/errors.ts';
import { type DeclaredFields, declaredAt } from '../../records/declared-fields.ts';
import { type Field, fieldValue } from '../../records/fields.ts';
import { plainText } from '../../records/values.ts';
import { listed } from '../../tables/problem.ts';
import type { TableRow } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { type ColumnOptions, columnsText, fieldsWithoutColumn, MISSING_ADVICE } from './columns.ts';
import { Occurrences } from './expected.ts';

/** The fields on which a veto depends. `names`: as in `Rulebook.vetoes`. */
export function vetoFields(fields: readonly Field[], names: ReadonlySet<unknown> | undefined): Field[] {
  return fields.filter(({ path }) => names?.has(path.split('.')[0]));
}

/**
 * The fields that the table may lack, because the schema makes them optional. There are none if an undeclared column could be a
 * misspelling. `used`: the columns with another purpose, such as the key.
 */
export function optionalPaths(
  table: Table,
  fields: readonly Field[],
  declared: DeclaredFields | undefined,
  used: readonly (string | undefined)[],
): string[] {
  const names = [...table.columns.map(({ name }) => name), ...table.asideNames];
  if (declared === undefined || names.some((name) => !used.includes(name) && !declaredAt(declared, name))) return [];
  const isOptional = (path: string): boolean =>
    path.split('.').some((_, i, steps) => declared.get(steps.slice(0, i + 1).join('.'))?.isRequired === false);
  return fields.map(({ path }) => path).filter((path) => declaredAt(declared, path) && isOptional(path));
}

function lackingPaths(table: Table, fields: readonly Field[], { allowMissing, label }: ColumnOptions): string[] {
  const paths = fieldsWithoutColumn(table, fields, label).map(({ path }) => path);
  return [...new Set(paths).difference(new Set(allowMissing))];
}

/** Throws `RECORD_FIELD` if a field of a veto has no column. */
export function requireVetoColumns(table: Table, vetoed: readonly Field[], options: ColumnOptions): void {
  const fields = lackingPaths(table, vetoed, options);
  if (fields.length === 0) return;
  const message = `No column is called ${listed(fields)}, which a veto reads. ${MISSING_ADVICE} ${columnsText(table)}`;
  throw new UsageError('RECORD_FIELD', message, { fields });
}

export function ruleColumnNotes(table: Table, fields: readonly Field[], options: ColumnOptions): string[] {
  const paths = lackingPaths(table, fields, options);
  return paths.length === 0
    ? []
    : [`No column is called ${listed(paths)}, which a rule reads and takes as missing. ${columnsText(table)}`];
}

/** Counts the rows that lack a field. A kind with a schema needs no count, because its schema allows or refuses each gap. */
export class Absences {
  readonly #rows = new Map<string, Occurrences>();

  add(
    row: Pick<TableRow, 'data' | 'line' | 'flat'>,
    fields: readonly Pick<Field, 'path'>[],
    reader: 'window' | 'veto',
  ): void {
    for (const path of new Set(fields.map((field) => field.path))) {
      const value = fieldValue(row, path) ?? '';
      if (typeof value !== 'string' || plainText(value) !== '') continue;
      const what = `without ${path}, which a ${reader} reads`;
      if (!this.#rows.has(what)) this.#rows.set(what, new Occurrences());
      this.#rows.get(what)!.add(row.line);
    }
  }

  lines(): string[] {
    return [...this.#rows].flatMap(([what, rows]) => rows.lines(what));
  }
}
