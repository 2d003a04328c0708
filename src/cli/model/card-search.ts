/** `pq model score --expect`: searches for the entries of a card with which a model of trees gives the expected scores. */

import type { TreeModel } from '../../agent/tree-model.ts';
import { fieldValue } from '../../records/fields.ts';
import { plural } from '../ui/format.ts';
import { ExpectedScores } from './expected.ts';
import { inBatches } from './file.ts';
import type { RowRecord } from './records.ts';

/** It keeps this many records that differ, and as many that agree. */
const MAX_KEPT = 500;
/** Beside NaN and 0, it tries this many frequent numbers as the missing value. */
const MAX_GUESSES = 4;

type Entries = Readonly<Record<string, unknown>>;

export class CardSearch {
  readonly #model: TreeModel;
  readonly #column: string;
  readonly #differing: RowRecord[] = [];
  readonly #agreeing: RowRecord[] = [];

  /** `column`: the column with the expected scores. */
  constructor(model: TreeModel, column: string) {
    this.#model = model;
    this.#column = column;
  }

  add(record: RowRecord, agrees: boolean): void {
    const kept = agrees ? this.#agreeing : this.#differing;
    if (kept.length < MAX_KEPT && record.problems.length === 0) kept.push(record);
  }

  /** No line if the scores agree, or if no card helps. It names only the entries that the records settle. */
  async lines(): Promise<string[]> {
    if (this.#differing.length === 0) return [];
    const records = [...this.#differing, ...this.#agreeing];
    const fitting: Entries[] = [];
    for (const entries of this.#candidates()) if (await this.#fits(entries, records)) fitting.push(entries);
    const settled = Object.entries(fitting[0] ?? {})
      .filter(([name, value]) => fitting.every((other) => other[name] === value))
      .map(([name, value]) => `"${name}": ${JSON.stringify(value)}`);
    if (settled.length === 0) return [];
    return [
      `With ${settled.join(', ')} in the card, a sample of ${plural(records.length, 'record')} agrees. If the model was trained that way, write this into the card and compare again.`,
    ];
  }

  async #fits(entries: Entries, records: readonly RowRecord[]): Promise<boolean> {
    const model = await this.#model.withFacts(entries);
    const items = records.map(({ item }) => item);
    const scores = await inBatches(items, (some, deadlineMs) => model.score(some, deadlineMs));
    const expected = new ExpectedScores(this.#column);
    return records.every((record, i) => expected.add(record, scores[i]!));
  }

  #candidates(): Entries[] {
    const { library, plan } = this.#model;
    if (library === 'XGBoost')
      return [...new Set([null, 0, ...this.#frequentNumbers()])].flatMap((missingValue) =>
        ['best', 'all'].map((useTrees) => ({ missingValue, useTrees })),
      );
    const numeric = plan.columns.filter(({ categories }) => categories === undefined).map(({ name }) => name);
    return [{ singlePrecision: numeric }, { singlePrecision: [] }];
  }

  #frequentNumbers(): number[] {
    const values = this.#differing.flatMap(({ item }) => [
      ...new Set(this.#model.reader.fields.map(({ path }) => fieldValue(item, path))),
    ]);
    const numbers = values.filter((value) => typeof value === 'number');
    const groups = [...Map.groupBy(numbers, (value) => value)].sort(([, a], [, b]) => b.length - a.length);
    return groups.slice(0, MAX_GUESSES).map(([value]) => value);
  }
}
