/** Turns the cells of a grid into typed rows. */
import type { Json } from '../../app/record-format.ts';
import { ColumnProfile, type Notation, notationOf, numberIn, Unreadable } from './column-type.ts';
import { type Grid, type GridRow, isEmpty, namesOf } from './grid.ts';
import { refuseRows, STREAMED } from './limits.ts';
import { readingsOf } from './numbers.ts';
import { errorOf, problemAt, quoted, type RowProblem } from './problem.ts';
import {
  type Column,
  type MutableObject,
  NO_PROBLEMS,
  namedType,
  put,
  type Rows,
  stepsOf,
  type TableOptions,
  type TableRow,
  typeNotes,
} from './row.ts';

interface TypedColumn extends Column {
  readonly steps: readonly string[];
  readonly notation: Notation;
}

const TOTAL = /^(?:(?:grand )?totals?|sum|summe|gesamt|totale|totaal):?$/i;

/** Reads the grid once to find the types. Throws `RECORD_MANY`, `RECORD_COLUMNS` if no row fits the header, and the grid's errors. */
export async function gridRows(grid: Grid, options: TableOptions, notes: string[]): Promise<Rows> {
  const { header } = grid;
  const names = header === null ? (options.headless?.names ?? []) : namesOf(header, notes);
  const widths = header === null ? names.map((_, i) => i + 1) : (grid.widths ?? [names.length]);
  const isHeaderAgain = ({ cells }: GridRow): boolean =>
    header !== null && names.length > 1 && header.cells.every((cell, i) => cell === cells[i]);
  const misfitOf = ({ line, cells }: GridRow): RowProblem | null => {
    if (widths.includes(cells.length) && cells.every((cell, i) => i < names.length || isEmpty(cell))) return null;
    const place = { line, column: Math.min(cells.length, names.length + 1) };
    return problemAt('RECORD_COLUMNS', `A row has ${cells.length} cells where the header has ${names.length}`, place);
  };
  const profiles = names.map(() => new ColumnProfile());
  const { rows: maxRows } = options.limits ?? STREAMED;
  let count = 0;
  let misfits = 0;
  let last: GridRow | undefined;
  let firstMisfit: RowProblem | null = null;
  for await (const batch of grid.rows()) {
    for (const row of batch) {
      if (isHeaderAgain(row)) continue;
      if (++count > maxRows) refuseRows(maxRows);
      const misfit = misfitOf(row);
      if (misfit === null) profileRow(profiles, row, grid.isTyped === true);
      else misfits += 1;
      firstMisfit ??= misfit;
      last = row;
    }
  }
  if (firstMisfit !== null && misfits === count) throw errorOf(firstMisfit);
  const total = last !== undefined && count > 2 ? totalIn(last) : null;
  const columns = typedColumns(grid, names, profiles, options, notes);
  return {
    columns,
    count,
    async *batches() {
      for await (const batch of grid.rows()) {
        yield batch
          .filter((row) => !isHeaderAgain(row))
          .map((row) => {
            const misfit = row.line === total?.line ? total : misfitOf(row);
            return misfit === null ? typedRow(row, columns) : { line: row.line, data: {}, problems: [misfit] };
          });
      }
    },
  };
}

/** The last row of a report often holds sums. As a record, it would be the largest of all. */
function totalIn({ line, cells }: GridRow): RowProblem | null {
  const [first, ...rest] = cells.filter((cell) => !isEmpty(cell));
  if (typeof first !== 'string' || !TOTAL.test(first) || rest.length === 0) return null;
  if (!rest.every((cell) => readingsOf(String(cell)) !== null)) return null;
  const what = `The last row begins with ${quoted(first)} and seems to hold sums: delete it, or move it up if it is a record`;
  return problemAt('RECORD_TOTAL', what, { line, column: cells.indexOf(first) + 1 });
}

function profileRow(profiles: readonly ColumnProfile[], { line, cells }: GridRow, isTyped: boolean): void {
  for (let i = 0; i < profiles.length; i++) {
    const cell = cells[i];
    if (isEmpty(cell)) continue;
    if (typeof cell === 'string' && !isTyped) profiles[i]!.addCell(cell, line);
    else profiles[i]!.addValue(cell, line);
  }
}

function typedColumns(
  { header, usualMark }: Grid,
  names: readonly (string | null)[],
  profiles: readonly ColumnProfile[],
  options: TableOptions,
  notes: string[],
): TypedColumn[] {
  const named = names.flatMap((name, i) => {
    if (name === null) return [];
    const profile = profiles[i]!;
    const given = namedType(name, options) ?? options.expects?.(name);
    if (given === undefined) notes.push(...typeNotes(name, profile));
    return [{ name, column: i + 1, type: given ?? profile.type, marks: profile.marks }];
  });
  const numeric = named.filter(({ type }) => type === 'number');
  const tableMarks = {
    point: numeric.reduce((sum, { marks }) => sum + marks.point, 0),
    comma: numeric.reduce((sum, { marks }) => sum + marks.comma, 0),
  };
  const { decimal } = options;
  const all = new Set(names);
  return named.map(({ marks, ...column }) => {
    const written = String(header?.cells[column.column - 1] ?? column.name);
    return {
      ...column,
      ...(written !== column.name && { repeats: written }),
      steps: stepsOf(column.name, all),
      notation: decimal === undefined ? notationOf(marks, tableMarks, usualMark) : { mark: decimal, isCertain: true },
    };
  });
}

function typedRow({ line, cells }: GridRow, columns: readonly TypedColumn[]): TableRow {
  const data: MutableObject = {};
  let problems = NO_PROBLEMS;
  for (const column of columns) {
    const cell = cells[column.column - 1];
    if (isEmpty(cell)) continue;
    const value = typedValue(cell, column);
    if (value instanceof Unreadable) {
      const place = { line, column: column.column };
      problems = [...problems, problemAt('RECORD_NUMBER', `${column.name} is ${value.reason}`, place, column.name)];
      put(data, column.steps, String(cell));
    } else if (value !== undefined) put(data, column.steps, value);
  }
  return { line, data, problems };
}

function typedValue(cell: Json, { type, notation }: TypedColumn): Json | undefined | Unreadable {
  if (typeof cell === 'object') return cell;
  if (type === 'text') return String(cell);
  return typeof cell === 'boolean' ? cell : numberIn(cell, notation);
}
