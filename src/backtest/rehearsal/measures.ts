/** Reads the columns of `--amount` and `--time`. A cell that cannot be read is unknown. */

import { UsageError } from '../../common/errors.ts';
import { plural } from '../../common/format.ts';
import { numberIn } from '../../tables/column-type.ts';
import type { DecimalMark } from '../../tables/numbers.ts';
import { quoted } from '../../tables/problem.ts';
import { type TableRow, valueIn } from '../../tables/row.ts';
import { TimeColumn } from '../../tables/times.ts';
import type { RowRecord } from '../model/records.ts';

export interface MeasureOptions {
  readonly amount?: string;
  readonly time?: string;
  readonly decimal?: DecimalMark;
}

/** One value for each record; NaN where it is unknown. */
export interface Measures {
  readonly amounts?: Float64Array;
  readonly times?: ReturnType<TimeColumn['times']>;
}

export class MeasureReader {
  readonly #options: MeasureOptions;
  readonly #amounts: number[] = [];
  readonly #times: TimeColumn;
  /** The first cell of each column that has a value, as an example for messages. */
  readonly #examples = new Map<string, string>();

  constructor(options: MeasureOptions) {
    this.#options = options;
    this.#times = new TimeColumn(options.time ?? '');
  }

  add({ row }: RowRecord): void {
    const { amount, time } = this.#options;
    if (amount !== undefined) this.#amounts.push(this.#numberIn(row, amount));
    if (time !== undefined) this.#times.add(valueIn(row, time), this.#numberIn(row, time), row.line);
  }

  /** `lines`: those of the records. `notes` gets lines about unknown values. Throws `RECORD_NUMBER` and `RECORD_TIME`. */
  finish(lines: readonly number[], notes: string[]): Measures {
    const { amount, time } = this.#options;
    const unknownIn = (values: Float64Array): string[] => {
      const { length } = values.filter(Number.isNaN);
      return length === 0
        ? []
        : [`${plural(length, 'record')}, first in line ${lines[values.findIndex(Number.isNaN)]}`];
    };
    const amounts = amount === undefined ? undefined : Float64Array.from(this.#amounts);
    if (amounts?.every(Number.isNaN)) {
      const message = `No amount can be read, because ${this.#example(amount!)}: write numbers without a currency, or give --decimal.`;
      throw new UsageError('RECORD_NUMBER', message, { column: amount });
    }
    const times = time === undefined ? undefined : this.#times.times();
    if (times?.values.every(Number.isNaN)) {
      const message = `No time can be read, because ${this.#example(time!)}: write dates as 2024-03-31 08:20, or numbers.`;
      throw new UsageError('RECORD_TIME', message, { column: time });
    }
    if (amounts !== undefined) {
      notes.push(...unknownIn(amounts).map((some) => `The amount is unknown for ${some}. No sum includes these.`));
      if (amounts.some((each) => each < 0)) notes.push('Negative amounts count by their size.');
    }
    if (times !== undefined)
      notes.push(...unknownIn(times.values).map((some) => `Left out, because the time is unknown: ${some}.`));
    return { ...(amounts && { amounts }), ...(times && { times }) };
  }

  #example(column: string): string {
    return `the column ${column} ${this.#examples.get(column) ?? 'is empty'}`;
  }

  #numberIn(row: TableRow, column: string): number {
    const cell = valueIn(row, column);
    if (cell !== undefined && !this.#examples.has(column))
      this.#examples.set(
        column,
        `has ${quoted(typeof cell === 'string' ? cell : JSON.stringify(cell))} in line ${row.line}`,
      );
    if (row.problems.some(({ field }) => field === column)) return Number.NaN;
    // JSON often holds amounts as text.
    const { decimal: mark = null } = this.#options;
    const value = typeof cell === 'string' ? numberIn(cell, { mark, isCertain: mark !== null }) : cell;
    return typeof value === 'number' ? value : Number.NaN;
  }
}
