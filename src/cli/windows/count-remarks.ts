/** Finds the rows of a table whose windows differ from those in a running network. */
import type { Field } from '../../agent/features/fields.ts';
import { MAX_AHEAD_MS } from '../../agent/records/time.ts';
import type { Placed } from '../../agent/windows/counter.ts';
import { sourcesOf, type TimedSet, type Window } from '../../agent/windows/window-set.ts';
import { ProblemSummary } from '../../tables/problem.ts';
import type { TableRow } from '../../tables/row.ts';
import { Absences } from '../model/rule-columns.ts';
import { plural } from '../ui/format.ts';

interface Found {
  count: number;
  firstLine?: number;
}

export class CountRemarks {
  /** The problems of rows that are judged with an unknown window. */
  readonly unknown = new ProblemSummary();
  readonly #time: string;
  readonly #longest: Window;
  readonly #isRehearsal: boolean;
  /** These rows see later rows and labels, so a model looks too good. */
  readonly #backwards: Found = { count: 0 };
  readonly #absences = new Absences();
  readonly #sources: readonly Field[];
  #rows = 0;
  /** Rows whose longest window begins before the oldest row. */
  #early = 0;
  #oldestMs: number;
  #newestMs = -Infinity;

  /** `historyMs`: the time at which the history begins. */
  constructor(set: TimedSet, isRehearsal: boolean, historyMs = Infinity) {
    const { time, windows } = set;
    this.#sources = sourcesOf(set).filter(({ use }) => use !== 'time');
    this.#time = time;
    this.#longest = windows.reduce((longest, each) => (each.overMs > longest.overMs ? each : longest));
    this.#isRehearsal = isRehearsal;
    this.#oldestMs = historyMs;
  }

  add({ timeMs, unusable }: Placed, row: TableRow): void {
    const note = (found: Found): void => {
      found.count += 1;
      found.firstLine ??= row.line;
    };
    // Training may see the small disorder that a node sees too. A rehearsal must name every difference.
    if (timeMs < this.#newestMs - (this.#isRehearsal ? 0 : MAX_AHEAD_MS)) note(this.#backwards);
    if (unusable === undefined) this.#absences.add(row, this.#sources, 'window');
    this.#oldestMs = Math.min(this.#oldestMs, timeMs);
    this.#newestMs = Math.max(this.#newestMs, timeMs);
    this.#rows += 1;
    if (timeMs < this.#oldestMs + this.#longest.overMs) this.#early += 1;
  }

  lines(): string[] {
    const where = ({ count, firstLine }: Found): string => `${plural(count, 'row')}, first in line ${firstLine}`;
    const sent = this.#isRehearsal
      ? ' pq propose would not send them in this order, so a network may decide otherwise.'
      : '';
    return [
      this.#backwards.count > 0 &&
        `Time runs backwards in ${where(this.#backwards)}.${sent} Their windows hold later records and labels: sort the table by ${this.#time}, and run this again.`,
      ...this.#absences.lines(),
      this.#isRehearsal &&
        this.#early > 0 &&
        `For ${this.#early} of ${plural(this.#rows, 'row')}, the window ${this.#longest.name} begins before the oldest row. A network with earlier records may decide otherwise: give those with --history FILE.`,
      ...this.unknown.lines(),
    ].filter((line) => line !== false);
  }
}
