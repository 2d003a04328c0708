/** Finds the fields that a model could do without, but that no row of a table lacks. Such a table shows nothing about their gaps. */
import { Column } from '../../records/column.ts';
import type { Field } from '../../records/fields.ts';
import type { Data } from '../../records/values.ts';

export class GapFinder {
  readonly #unseen = new Map<string, Column>();

  constructor(fields: readonly Field[]) {
    for (const field of fields) this.#unseen.set(field.path, new Column(field.path, 'value', field));
    for (const { path, isOptional } of fields) if (!isOptional) this.#unseen.delete(path);
  }

  /** True if this is the first row that lacks some field. */
  add(data: Data): boolean {
    const before = this.#unseen.size;
    for (const [path, column] of this.#unseen) if (column.find(data) === undefined) this.#unseen.delete(path);
    return this.#unseen.size < before;
  }

  /** The paths of the fields that no row has lacked so far. */
  get unseen(): string[] {
    return [...this.#unseen.keys()];
  }
}
