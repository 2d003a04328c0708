/** Converts the cells of one row to the types of their columns. */
import type { Json, JsonObject } from '../app/record-format.ts';
import { FlatFields, type FlatRow } from '../records/flat-fields.ts';
import { decimalTextIn, type Notation, numberIn, Unreadable } from './column-type.ts';
import { type GridRow, isEmpty, NOT_CALCULATED } from './grid.ts';
import type { IdColumn, IdReading } from './ids.ts';
import { isMissing } from './numbers.ts';
import { problemAt, quoted } from './problem.ts';
import { type Column, type MutableObject, NO_PROBLEMS, put, type TableRow } from './row.ts';
import { LIST_ADVICE, listIn } from './written-list.ts';

export interface TypedColumn extends Column {
  readonly steps: readonly string[];
  readonly hasLists: boolean;
  readonly notation: Notation;
  /** Present for amounts that become texts. */
  readonly places: number | undefined;
  readonly ids: IdColumn | undefined;
  /** Undefined for ids that something reads as numbers. */
  readonly idReading: IdReading | undefined;
}

class FlatTableRow implements TableRow {
  readonly line: number;
  readonly aside: TableRow['aside'];
  readonly problems: TableRow['problems'];
  readonly flat: FlatRow;
  #data: JsonObject | undefined;

  constructor({ line, aside, problems }: Omit<TableRow, 'data'>, flat: FlatRow) {
    this.line = line;
    this.aside = aside;
    this.problems = problems;
    this.flat = flat;
  }

  get data(): JsonObject {
    this.#data ??= dataOf(this.flat.fields.steps, this.flat.values);
    return this.#data;
  }
}

function dataOf(steps: FlatFields['steps'], values: readonly unknown[]): JsonObject {
  const data: MutableObject = {};
  for (let i = 0; i < steps.length; i++) if (values[i] !== undefined) put(data, steps[i]!, values[i] as Json);
  return data;
}

/** Returns a function that converts a row. `apart` is as for `Rows.batches`. */
export function rowTyper(columns: readonly TypedColumn[], apart: string | undefined): (row: GridRow) => TableRow {
  const steps = columns.filter(({ name }) => name !== apart).map((column) => column.steps);
  const mayBeFlat = apart !== undefined && !columns.some(({ name }) => name.startsWith(`${apart}.`));
  const fields = new FlatFields(steps, dataOf(steps, [...steps.keys()]));
  return ({ line, cells }) => {
    const values = new Array<Json | undefined>(steps.length + 1);
    let count = 0;
    let isFlat = mayBeFlat;
    let aside: TableRow['aside'];
    let problems = NO_PROBLEMS;
    for (const column of columns) {
      const cell = cells[column.column - 1];
      let value = isEmpty(cell) ? undefined : typedValue(cell, column);
      if (typeof value === 'object' || value === '') isFlat = false;
      if (value instanceof Unreadable) {
        const place = { line, column: column.column };
        problems = [...problems, problemAt('RECORD_NUMBER', `${column.name} is ${value.reason}`, place, column.name)];
        value = String(cell);
      }
      if (column.name !== apart) values[count++] = value;
      else if (value !== undefined) aside = new Map().set(apart, value);
    }
    if (isFlat) return new FlatTableRow({ line, aside, problems }, { fields, values });
    return { line, data: dataOf(steps, values), aside, problems };
  };
}

function noList(cell: string): Unreadable | undefined {
  const advice = `If the column has lists, ${LIST_ADVICE}. If it has texts, give --text`;
  return isMissing(cell) ? undefined : new Unreadable(`${quoted(cell)}, which cannot be read as a list. ${advice}`);
}

function typedValue(
  cell: Json,
  { type, notation, places, ids, idReading, hasLists }: TypedColumn,
): Json | undefined | Unreadable {
  if (typeof cell === 'object') return cell;
  if (hasLists && (type === 'other' || String(cell).startsWith('[')))
    return listIn(String(cell)) ?? noList(String(cell));
  if (cell === NOT_CALCULATED) return new Unreadable('a formula without a result: open and save the workbook');
  const refusal = ids?.refusalOf(cell);
  if (refusal !== undefined) return refusal;
  if (idReading !== undefined) return ids!.read(cell, idReading, notation.mark);
  if (type === 'text') return String(cell);
  if (typeof cell === 'boolean') return cell;
  return places === undefined ? numberIn(cell, notation) : decimalTextIn(cell, notation, places);
}
