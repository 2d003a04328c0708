/** `pq model score --expect`: compares the scores of a model with those that it gave where it was trained. */
import { LOGIT_TOLERANCE, scoresAgree, TOLERANCE } from '../../agent/score-agreement.ts';
import { plural } from '../../common/format.ts';
import { valueIn } from '../../tables/row.ts';
import type { RowRecord } from './records.ts';

/** A count of records, with the line of the first. */
export class Occurrences {
  count = 0;
  #line = 0;

  add(line: number): void {
    if (this.count++ === 0) this.#line = line;
  }

  /** No line if there was no such record. */
  lines(what: string): string[] {
    return this.count === 0 ? [] : [`${plural(this.count, 'record')} ${what}, first in line ${this.#line}`];
  }
}

export class ExpectedScores {
  readonly #column: string;
  readonly #unscored = new Occurrences();
  readonly #unexpected = new Occurrences();
  readonly #differing = new Occurrences();
  readonly #otherOdds = new Occurrences();
  #largest: { difference: number; line: number; p: number; expected: number } | null = null;

  constructor(column: string) {
    this.#column = column;
  }

  add({ row, line }: RowRecord, p: number): void {
    const expected = valueIn(row, this.#column);
    if (Number.isNaN(p)) this.#unscored.add(line);
    else if (typeof expected !== 'number') this.#unexpected.add(line);
    else {
      const difference = Math.abs(p - expected);
      if (difference > TOLERANCE) this.#differing.add(line);
      else if (!scoresAgree(p, expected)) this.#otherOdds.add(line);
      if (difference > (this.#largest?.difference ?? -1)) this.#largest = { difference, line, p, expected };
    }
  }

  get #faults(): number {
    return this.#unscored.count + this.#unexpected.count + this.#differing.count + this.#otherOdds.count;
  }

  /** True if every record was compared, and none differs. */
  get isMet(): boolean {
    return this.#faults === 0;
  }

  lines(): string[] {
    const column = this.#column;
    const largest = [this.#largest ?? []].flat().map(({ difference, line, p, expected }) => {
      return `Largest difference from ${column}: ${difference.toFixed(6)} in line ${line} (${p.toFixed(6)} here, ${expected.toFixed(6)} expected).`;
    });
    return [
      ...largest,
      ...this.#differing.lines(`with a difference above ${TOLERANCE}`),
      ...this.#otherOdds.lines(`with a small score whose log-odds differ by more than ${LOGIT_TOLERANCE}`),
      ...this.#unscored.lines('without a score to compare'),
      ...this.#unexpected.lines(`without a number in ${column}`),
      this.isMet ? `All scores agree with ${column}.` : `The scores do not agree with ${column}.`,
    ];
  }
}
