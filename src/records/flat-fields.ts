/**
 * The rows of a table share their names. So the reader looks at these names once, and then takes each value from its place in a list.
 * This file knows no rule about names: it asks the reader about records that are made for the question.
 */
import type { Column } from './column.ts';
import type { FieldNames } from './names.ts';
import { onlyField } from './record-layout.ts';
import { valuesNamed } from './spellings.ts';
import type { Data } from './values.ts';

/** The fields of a record as a list. Each value is a number, a boolean or a text that is not empty; undefined for an absent field. */
export interface FlatRow {
  readonly fields: FlatFields;
  readonly values: readonly unknown[];
}

export class FlatFields {
  /** A record with every field. The value of each is its place in the list. */
  readonly places: Data;
  /** The names that lead to each field. */
  readonly steps: readonly (readonly string[])[];
  readonly #isHarmless = new WeakMap<FieldNames, boolean>();
  readonly #sources = new WeakMap<Column, number | null>();

  constructor(steps: FlatFields['steps'], places: Data) {
    this.steps = steps;
    this.places = places;
  }

  /** True if no field makes a wanted one unusable. A field does the most harm in a record that has nothing else. */
  isHarmlessTo(names: FieldNames): boolean {
    return this.#isHarmless.getOrInsertComputed(names, () =>
      this.steps.every((steps) => names.problemsIn(onlyField(steps)) === undefined),
    );
  }

  /** The only place of a column's value, or one behind the list if no field has it. Null if the column needs the whole record. */
  sourceOf(column: Column): number | null {
    let source = this.#sources.get(column);
    if (source === undefined) {
      const found = column.find(this.places) ?? this.steps.length;
      const hasRival =
        column.spelling && valuesNamed(this.places, column.path, column.spelling).some((each) => each !== found);
      source = typeof found === 'number' && !hasRival ? found : null;
      this.#sources.set(column, source);
    }
    return source;
  }
}
