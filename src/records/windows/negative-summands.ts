/** A negative amount would lower a sum, and so make room in a limit. Such a record counts as one that breaks its schema. */
import { Column } from '../column.ts';
import { type DeclaredFields, declaredAt } from '../declared-fields.ts';
import { RecordReader } from '../reader.ts';
import type { Data } from '../values.ts';
import { testOf } from './filter.ts';
import { sourcesOf, summandsOf, type Window, type WindowSet } from './window-set.ts';
import { withComputed } from './window-values.ts';

export class NegativeSummands {
  /** A record passes if none of these is negative. */
  readonly columns: readonly Column<'number'>[];
  readonly #sums: readonly (readonly [Window, Column<'number'>])[];
  readonly #set: WindowSet;
  readonly #reader: RecordReader;

  /** `guarded`: see `guardedIn`. `declared`: the fields of the kind's schema. */
  constructor(set: WindowSet, guarded: readonly string[], declared: DeclaredFields | undefined) {
    this.#sums = set.windows
      .filter((window) => window.measure === 'sum' && guarded.includes(window.name))
      .flatMap((sum) => summandsOf(sum, set).map((path) => [sum, new Column(path, 'number')] as const))
      .filter(([, { path }]) => !(declared && declaredAt(declared, path)?.isSigned));
    this.columns = this.#sums.map(([, column]) => column);
    this.#set = set;
    this.#reader = new RecordReader(sourcesOf(set), undefined, declared);
  }

  breachOf(data: Data): string | undefined {
    for (const [{ name, field, where }, column] of this.#sums) {
      if (!isNegative(column.cellOf(column.find(data), this.#reader.declared))) continue;
      const record = withComputed(this.#reader.of({ data }), this.#set);
      if (isNegative(record.value(new Column(field!, 'number'))) && (!where || testOf(where)(record) !== false))
        return `${column.path} must not be negative, because that would make room in the limit on ${name}. To pass refunds without making room, add "where": "${column.path} > 0" to that window. To make room safely, follow examples/rules/refunds`;
    }
    return undefined;
  }
}

export function isNegative(cell: unknown): boolean {
  return typeof cell === 'number' && cell < 0;
}
