/** Finds the rows of a rehearsal whose windows differ from those in a running network. */

import { plural } from '../../common/format.ts';
import type { Field } from '../../records/fields.ts';
import { sourcesOf, type TimedSet, type Window } from '../../records/windows/window-set.ts';
import { ProblemSummary } from '../../tables/problem.ts';
import { Absences } from '../model/rule-columns.ts';
import type { PlacedRow } from './placed-rows.ts';

export class CountRemarks {
  /** The problems of rows that are judged with an unknown window. */
  readonly unknown = new ProblemSummary();
  readonly #longest: Window;
  readonly #absences = new Absences();
  readonly #sources: readonly Field[];
  #rows = 0;
  /** Rows whose longest window begins before the oldest row. */
  #early = 0;
  #oldestMs: number;

  /** `historyMs`: the time at which the history begins. */
  constructor(set: TimedSet, hasSchema: boolean, historyMs = Infinity) {
    this.#sources = hasSchema ? [] : sourcesOf(set).filter(({ use }) => use !== 'time');
    this.#longest = set.windows.reduce((longest, each) => (each.overMs > longest.overMs ? each : longest));
    this.#oldestMs = historyMs;
  }

  add({ timeMs, unusable, row }: PlacedRow): void {
    if (unusable === undefined) this.#absences.add(row, this.#sources, 'window');
    this.#oldestMs = Math.min(this.#oldestMs, timeMs);
    this.#rows += 1;
    if (timeMs < this.#oldestMs + this.#longest.overMs) this.#early += 1;
  }

  lines(): string[] {
    return [
      ...this.#absences.lines(),
      this.#early > 0 &&
        `For ${this.#early} of ${plural(this.#rows, 'row')}, the window ${this.#longest.name} begins before the oldest row. A network with earlier records may decide otherwise: give those with --history FILE.`,
      ...this.unknown.lines(),
    ].filter((line) => line !== false);
  }
}
