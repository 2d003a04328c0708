/**
 * Rows that are places in a block of vectors, and views of such a block with other columns. A step that changes every row, such as a schema
 * or a window, makes a view. Only a row that does not fit into the view becomes an object.
 */
import type { Json, JsonObject } from '../app/record-format.ts';
import { type FlatBlock, type FlatColumn, FlatFields, type FlatRow } from '../records/flat-fields.ts';
import { mostBytesIn } from '../records/size-bound.ts';
import { at, forRowsWith, mapped, type Vector, vectorOf } from '../records/vector.ts';
import { type MutableObject, NO_PROBLEMS, plainRow, put, type Rows, type TableRow } from './row.ts';

export function flatFieldsOf(columns: readonly FlatColumn[], asideNames: readonly string[] = []): FlatFields {
  const places: MutableObject = {};
  for (const [place, { steps }] of columns.entries()) put(places, steps, place);
  return new FlatFields(columns, places, asideNames);
}

export function dataOf({ block, row }: FlatRow): JsonObject {
  const { steps } = block.fields;
  const data: MutableObject = {};
  for (let i = 0; i < steps.length; i++) {
    const value = at(block.vector(i), row) as Json | undefined;
    // Rows may share a word, and their readers may change a list or an object.
    if (value !== undefined) put(data, steps[i]!, typeof value === 'object' ? structuredClone(value) : value);
  }
  return data;
}

export class FlatTableRow implements TableRow, FlatRow {
  readonly line: number;
  readonly problems = NO_PROBLEMS;
  readonly block: FlatBlock;
  readonly row: number;
  #data: JsonObject | undefined;

  constructor(line: number, block: FlatBlock, row: number) {
    this.line = line;
    this.block = block;
    this.row = row;
  }

  get flat(): FlatRow {
    return this;
  }

  get aside(): TableRow['aside'] {
    const { steps, asideNames } = this.block.fields;
    if (asideNames.length === 0) return undefined;
    const values = asideNames.map((name, i) => [name, at(this.block.vector(steps.length + i), this.row)] as const);
    return new Map(values.filter((entry): entry is [string, Json] => entry[1] !== undefined));
  }

  get data(): JsonObject {
    this.#data ??= dataOf(this);
    return this.#data;
  }
}

/** Which columns a view has. By default, it has those of its block. */
interface Shape {
  readonly isDropped?: (column: FlatColumn) => boolean;
  readonly isAside?: (column: FlatColumn) => boolean;
  readonly added?: readonly string[];
}

/** Makes views of one shape. */
export class Views {
  readonly #shape: Shape;
  /** `sources`: for each vector of a view, its place in the block. The added ones have -1, -2 and so on. */
  readonly #layouts = new WeakMap<FlatFields, { readonly fields: FlatFields; readonly sources: readonly number[] }>();

  constructor(shape: Shape) {
    this.#shape = shape;
  }

  /** `changed`: the vectors that differ from those of the block, by their place in it. `addedAt` is called on request. */
  of(block: FlatBlock, changed?: ReadonlyMap<number, Vector>, addedAt?: (index: number) => Vector): FlatBlock {
    const { fields, sources } = this.#layouts.getOrInsertComputed(block.fields, (own) => this.#layoutOf(own));
    const vectors: Vector[] = [];
    const isNew = (source: number): boolean => source < 0 || changed?.has(source) === true;
    const vector = (place: number): Vector => {
      const source = sources[place]!;
      vectors[place] ??= source < 0 ? addedAt!(-1 - source) : (changed?.get(source) ?? block.vector(source));
      return vectors[place];
    };
    const valueBytes = (): number =>
      sources.reduce((sum, source, i) => sum + (isNew(source) ? mostBytesIn(vector(i), true) : 0), block.valueBytes());
    return { fields, count: block.count, vector, valueBytes };
  }

  /** Returns a function that takes a row's values for the added columns. Give it all rows of a batch before anybody reads one. */
  filler<Value>(cellOf: (value: Value) => unknown): (flat: FlatRow, values: readonly Value[]) => FlatRow {
    let last: { readonly block: FlatBlock; readonly view: FlatBlock; readonly all: (readonly Value[])[] } | undefined;
    return ({ block, row }, values) => {
      if (block !== last?.block) {
        const all = new Array<readonly Value[]>(block.count);
        const addedAt = (i: number): Vector => vectorOf(block.count, (each) => all[each] && cellOf(all[each][i]!));
        last = { block, view: this.of(block, undefined, addedAt), all };
      }
      last.all[row] = values;
      return { block: last.view, row };
    };
  }

  #layoutOf({ names, steps, asideNames }: FlatFields): { fields: FlatFields; sources: number[] } {
    const { isDropped, isAside, added = [] } = this.#shape;
    const kept = names.map((name, i) => ({ name, steps: steps[i]!, source: i })).filter((each) => !isDropped?.(each));
    const inside = [
      ...kept.filter((each) => !isAside?.(each)),
      ...added.map((name, i) => ({ name, steps: [name], source: -1 - i })),
    ];
    const aside = [
      ...kept.filter((each) => isAside?.(each)),
      ...asideNames.map((name, i) => ({ name, source: names.length + i })),
    ];
    const fields = flatFieldsOf(
      inside,
      aside.map(({ name }) => name),
    );
    return { fields, sources: [...inside, ...aside].map(({ source }) => source) };
  }
}

/** The change of a column's values. It returns null for a value whose row needs the change of a whole row. */
export interface CellChange {
  readonly change: (value: unknown) => unknown;
  readonly keepsNumbers: boolean;
}

/** How a change of rows is made column by column. */
export interface ColumnChange extends Pick<Shape, 'isAside'> {
  /** Undefined for a column that stays as it is. */
  readonly cellsOf: (column: FlatColumn, row: TableRow) => CellChange | undefined;
  /** The function that it returns is false for a changed row that needs the change of a whole row after all. */
  readonly acceptsIn?: (view: FlatBlock) => (row: FlatTableRow) => boolean;
}

/** `change` gets a row that it may alter. `byColumns` must give the same results; without it, every row becomes an object. */
export function mappedRows(rows: Rows, change: (row: TableRow) => TableRow, byColumns: ColumnChange | undefined): Rows {
  const views = new Views(byColumns ?? {});
  function changeOf(first: TableRow, block: FlatBlock): (row: TableRow) => TableRow {
    const changed = new Map<number, Vector>();
    const odd = new Set<number>();
    for (const [place, name] of block.fields.names.entries()) {
      const cells = byColumns!.cellsOf({ name, steps: block.fields.steps[place]! }, first);
      if (cells === undefined) continue;
      const vector = mapped(block.vector(place), cells.change, cells.keepsNumbers);
      changed.set(place, vector);
      forRowsWith(vector, isNull, (row) => odd.add(row));
    }
    const view = views.of(block, changed);
    const accepts = byColumns!.acceptsIn?.(view);
    return (row) => {
      const result = new FlatTableRow(row.line, view, row.flat!.row);
      return odd.has(result.row) || accepts?.(result) === false ? change(plainRow(row)) : result;
    };
  }
  function changedBatch(batch: readonly TableRow[]): TableRow[] {
    const made = new Map<FlatBlock, ReturnType<typeof changeOf>>();
    return batch.map((row) => {
      const { flat } = row;
      if (flat === undefined) return change(row);
      if (byColumns === undefined) return change(plainRow(row));
      if (!made.has(flat.block)) made.set(flat.block, changeOf(row, flat.block));
      return made.get(flat.block)!(row);
    });
  }
  return {
    ...rows,
    async *batches(needed) {
      for await (const batch of rows.batches(needed)) yield changedBatch(batch);
    },
  };
}

const isNull = (word: unknown): boolean => word === null;
