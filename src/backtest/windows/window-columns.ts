/** The numbers that windows take from the rows of a table. A batch of rows shares one array, in which each number has its column. */
import { Column } from '../../records/column.ts';
import { looseForm } from '../../records/loose-form.ts';
import type { ReadRecord } from '../../records/reader.ts';
import { Unusable } from '../../records/values.ts';
import { Counter } from '../../records/windows/counter.ts';
import { NO_PAGE, Rows } from '../../records/windows/page.ts';
import { bothSeriesFor } from '../../records/windows/series.ts';
import { isSignedOrFraction } from '../../records/windows/sources.ts';
import type { TimedSet } from '../../records/windows/window-set.ts';
import { withComputed } from '../../records/windows/window-values.ts';
import { writeFingerprint } from './fingerprint.ts';

/** The first column of each part of a series. A group is a fingerprint, in two columns. */
export interface SeriesColumns {
  readonly group: number;
  /** The group whose value the row gets. */
  readonly lookup: number;
  readonly numbers: number;
  /** It holds 0 if `where` leaves the row out. Absent without `where`. */
  readonly match: number | undefined;
}

/** The cells that fill some columns. */
interface Part {
  readonly sort: 'group' | 'lookup' | 'numbers' | 'distinct';
  readonly cells: readonly number[];
  readonly at: number;
  readonly isLoose: boolean;
}

export class WindowColumns {
  readonly set: TimedSet;
  /** It holds no buckets. It gives the series, and words the problems of a row. */
  readonly counter: Counter;
  readonly series: readonly SeriesColumns[];
  /** The number of columns. */
  width = 0;
  /** Rows count alike if they agree in so many first columns. */
  readonly countedWidth: number;
  readonly #parts = new Map<string, Part>();
  readonly #partList: readonly Part[];
  readonly #columns: Column[] = [];
  readonly #cells: unknown[] = [];

  /** `guarded`: see `guardedIn`. */
  constructor(set: TimedSet, guarded: readonly string[] = []) {
    this.set = set;
    let id = 0;
    const ofWindows = bothSeriesFor(set, guarded, [], () => ++id);
    this.counter = new Counter(set, ofWindows, { read: () => NO_PAGE, change: () => new Rows() }, '');
    const { series, sources } = this.counter;
    const counted = sources.readings.map(({ by, fields, test, form }, place) => ({
      group: this.#add('group', by, form === 'loose'),
      numbers: this.#add(series[place]!.type === 'distinct' ? 'distinct' : 'numbers', fields),
      match: test && this.width++,
    }));
    this.countedWidth = this.width;
    this.series = counted.map((own, place) => {
      const { for: lookups, form } = sources.readings[place]!;
      return { ...own, lookup: lookups ? this.#add('lookup', lookups, form === 'loose') : own.group };
    });
    this.#partList = [...this.#parts.values()];
  }

  /** Series share their equal parts. */
  #add(sort: Part['sort'], cells: readonly number[], isLoose = false): number {
    const name = `${sort} ${cells} ${isLoose}`;
    if (!this.#parts.has(name)) {
      this.#parts.set(name, { sort, cells, at: this.width, isLoose });
      this.width += sort === 'numbers' ? cells.length : 2;
      for (const i of cells)
        this.#columns[i] = new Column(this.counter.sources.written[i]!.path, sort === 'numbers' ? 'number' : 'id');
    }
    return this.#parts.get(name)!.at;
  }

  /** Writes a record's columns from `at` on. Returns false if a cell is unusable, or a `where` cannot be computed. */
  write(own: ReadRecord, values: Float64Array, at: number): boolean {
    const { set, sources } = this.counter;
    const record = withComputed(own, set);
    const cells = this.#cells;
    const looseCell = (cell: unknown, i: number): unknown =>
      typeof cell !== 'string' || isSignedOrFraction(cell, record.value(sources.written[i]!), this.#columns[i]!, record)
        ? cell
        : looseForm(cell);
    let isSound = true;
    for (let i = 0; i < this.#columns.length; i++) {
      cells[i] = this.#columns[i]!.cellOf(record.value(sources.written[i]!), record.reader.declared);
      if (cells[i] instanceof Unusable) isSound = false;
    }
    for (const part of this.#partList) {
      if (part.sort !== 'numbers')
        writeFingerprint(part.isLoose ? cells.map(looseCell) : cells, part.cells, values, at + part.at);
      else
        for (let i = 0; i < part.cells.length; i++) {
          const cell = cells[part.cells[i]!];
          values[at + part.at + i] = typeof cell === 'number' ? cell : Number.NaN;
        }
    }
    for (let place = 0; sources.hasFilters && place < this.series.length; place++) {
      const match = sources.readings[place]!.test?.(record);
      if (match !== undefined) values[at + this.series[place]!.match!] = typeof match === 'string' ? -1 : Number(match);
      if (typeof match === 'string') isSound = false;
    }
    return isSound;
  }
}
