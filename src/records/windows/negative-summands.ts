/** A negative value would lower a sum, and so make room in a limit. Such a record counts as one that breaks its schema. */
import { Column } from '../column.ts';
import { type DeclaredFields, declaredAt } from '../declared-fields.ts';
import { type ReadRecord, RecordReader } from '../reader.ts';
import type { Data } from '../values.ts';
import { computedNamed } from './computed-fields.ts';
import { testOf } from './filter.ts';
import { sourcesOf, type Window, type WindowSet } from './window-set.ts';
import { withComputed } from './window-values.ts';

export class NegativeSummands {
  /** Each sum with the column of its value. */
  readonly sums: readonly (readonly [Window, Column<'number'>])[];
  readonly #set: WindowSet;
  readonly #reader: RecordReader;

  /** `guarded`: see `guardedIn`. `declared`: the fields of the kind's schema. A declared limit leaves out negative values itself. */
  constructor(set: WindowSet, guarded: readonly string[], declared: DeclaredFields | undefined) {
    this.#set = set;
    this.#reader = new RecordReader(sourcesOf(set), undefined, declared);
    this.sums = set.windows
      .filter(({ name, measure }) => measure === 'sum' && guarded.includes(name) && !set.ofLimits?.includes(name))
      .filter(({ field }) => !this.#isSigned(field!))
      .map((sum) => [sum, new Column(sum.field!, 'number')]);
  }

  breachOf(data: Data): string | undefined {
    const isSure = ([{ computed }, column]: (typeof this.sums)[number]): boolean =>
      computed === undefined && !isNegative(column.cellOf(column.find(data), this.#reader.declared));
    const sum = this.sums.every(isSure) ? undefined : this.loweredBy(this.#reader.of({ data }));
    return (
      sum &&
      `${sum.field} must not be negative, because that would make room in a limit on ${sum.name}. To pass refunds, declare that limit in the setting limits, with "where" or "refunds", and let no rule, check or module read ${sum.name}`
    );
  }

  /** The first sum that this record would lower. */
  loweredBy(record: ReadRecord): Window | undefined {
    for (let i = 0; i < this.sums.length; i++) {
      const [sum, column] = this.sums[i]!;
      const whole = sum.computed ? withComputed(record, this.#set) : record;
      if (!isNegative(whole.value(column)) || (sum.where && testOf(sum.where)(whole) === false)) continue;
      // A computed value may be negative because of fields that the schema declares as signed.
      const negative = computedNamed(this.#set, column.path)?.reads.filter(({ path }) =>
        isNegative(record.value(new Column(path, 'number'))),
      );
      if (!negative?.length || !negative.every(({ path }) => this.#isSigned(path))) return sum;
    }
    return undefined;
  }

  #isSigned(path: string): boolean {
    const { declared } = this.#reader;
    return !computedNamed(this.#set, path) && declared !== undefined && declaredAt(declared, path)?.isSigned === true;
  }
}

function isNegative(cell: unknown): boolean {
  return typeof cell === 'number' && cell < 0;
}
