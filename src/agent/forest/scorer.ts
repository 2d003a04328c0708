/** Runs a forest on rows that a validator has read by its own columns. So a peer's forest has no say in whether a record is readable. */
import { PqError } from '../../common/errors.ts';
import { childOf } from '../../kernels/twin/leaf-sums.ts';
import { at, type Columns } from '../../records/vector.ts';
import type { Ensemble } from '../trees/ensemble.ts';
import { marginScorer, readInputs } from '../trees/margins.ts';
import type { TrainedTrees } from '../trees/trained.ts';
import type { Column } from './columns.ts';

export class ForestScorer {
  readonly #ensemble: Ensemble;
  /** For each input: its place in a row, and the codes of its categories. */
  readonly #inputs: readonly { readonly place: number; readonly codes: ReadonlyMap<unknown, number> | undefined }[];
  readonly #margins: (values: Float64Array) => Float64Array;

  /** Throws `FOREST_FIELD` if the forest reads a field that is not among the columns, or has another type there. */
  constructor({ ensemble, columns: inputs }: Pick<TrainedTrees, 'ensemble' | 'columns'>, columns: readonly Column[]) {
    this.#inputs = inputs.map(({ name, categories }, input) => {
      // An input that no split reads has no type.
      if (!ensemble.inputColumns.includes(input)) return { place: 0, codes: new Map() };
      const isText = categories !== undefined;
      const place = columns.findIndex((column) => column.path === name && column.isText === isText);
      if (place >= 0) return { place, codes: categories && new Map(categories.map((text, code) => [text, code])) };
      const message = `The forest reads ${JSON.stringify(name)} as ${isText ? 'text' : 'a number'}, and this validator does not learn from such a field: agree with that member on the columns and on ignore.`;
      throw new PqError('FOREST_FIELD', message, { name });
    });
    this.#ensemble = ensemble;
    this.#margins = marginScorer(ensemble);
  }

  /** In log-odds. */
  scores(rows: Columns): Float64Array {
    return this.#margins(this.#valuesOf(rows));
  }

  /** How many of the rows reach each node. */
  covers(rows: Columns): number[] {
    const ensemble = this.#ensemble;
    const [values, inputs] = [this.#valuesOf(rows), new Float64Array(ensemble.width)];
    const covers = Array.from(ensemble.lefts, () => 0);
    for (let row = 0; row < rows.length; row++) {
      readInputs(ensemble, values, row, inputs, 0);
      for (let node of ensemble.roots) {
        for (; ensemble.lefts[node] !== node; node = childOf(ensemble, node, inputs, 0)) covers[node]!++;
        covers[node]!++;
      }
    }
    return covers;
  }

  #valuesOf(rows: Columns): Float64Array {
    const width = this.#inputs.length;
    const values = new Float64Array(rows.length * width);
    for (let i = 0; i < width; i++) {
      const { place, codes } = this.#inputs[i]!;
      for (let row = 0; row < rows.length; row++) {
        const value = at(rows.vectors[place]!, row);
        values[row * width + i] = (codes ? codes.get(value) : (value as number | undefined)) ?? Number.NaN;
      }
    }
    return values;
  }
}
