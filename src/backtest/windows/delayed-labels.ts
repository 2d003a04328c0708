/** The labels of a table, which its windows see only after `--label-delay`. */

import { UsageError } from '../../common/errors.ts';
import { addedNamesOf, countsLabels, inputsOf, type WindowSet } from '../../records/windows/window-set.ts';
import { requireLabelColumn } from '../../tables/labels.ts';
import type { Table } from '../../tables/table.ts';
import type { WindowFlags } from '../flags.ts';
import type { Entry } from './table-windows.ts';

/** Undefined if no window counts labels. */
export function labelColumnFor(
  table: Table,
  set: WindowSet,
  options: WindowFlags,
  notes: string[],
): string | undefined {
  const named = options.label === 'label' && !table.has('label') ? undefined : options.label;
  const read = inputsOf(set).find(({ path }) => path === options.label);
  if (read !== undefined) {
    const message = `A window or computed field reads the labels in ${read.path}, which a node does not know at the vote: use the value "reported".`;
    throw new UsageError('USAGE_WINDOWS', message);
  }
  if (named !== undefined && addedNamesOf(set).includes(named))
    throw new UsageError(
      'USAGE_WINDOWS',
      `A window or computed field has the name of the labels, ${named}: rename it.`,
    );
  const window = set.windows.find(countsLabels);
  if (window === undefined) return undefined;
  if (options.labelDelay !== undefined) return requireLabelColumn(table, named, notes);
  const message = `The window ${window.name} counts labels: say how long a label takes to arrive, such as --label-delay 7d.`;
  throw new UsageError('USAGE_WINDOWS', message);
}

/** Warnings about windows that a record leaves before its label arrives. */
export function delayNotes({ windows }: WindowSet, delayMs = 0): string[] {
  return windows
    .filter((window) => countsLabels(window) && window.overMs <= delayMs)
    .map(
      ({ name }) =>
        `The window ${name} will miss the labels: a label counts at its record's time, and that has left the window after --label-delay. Make "over" longer than the delay.`,
    );
}

/** Rows with the label "reject", until the table's time has passed their delay. */
export class DelayedLabels {
  readonly #report: (entry: Entry) => void;
  readonly #delayMs: number;
  /** Those before `#shown` are counted. */
  #waiting: Entry[] = [];
  #shown = 0;
  /** False after the rows of a history that is out of order. */
  #isSorted = true;

  constructor(report: (entry: Entry) => void, delayMs: number) {
    this.#report = report;
    this.#delayMs = delayMs;
  }

  /** It copies the entry's `width` columns, so that their batch can go. No later window ends before `passedMs`. */
  add(entry: Entry, width: number, passedMs = 0): void {
    const { timeMs, values, at } = entry;
    if (timeMs + this.#delayMs <= passedMs) this.#report(entry);
    else {
      this.#isSorted &&= timeMs >= (this.#waiting.at(-1)?.timeMs ?? 0);
      this.#waiting.push({ timeMs, values: values.slice(at, at + width), at: 0 });
    }
  }

  showUpTo(timeMs: number): void {
    if (!this.#isSorted) {
      this.#waiting = this.#waiting.slice(this.#shown).sort((a, b) => a.timeMs - b.timeMs);
      this.#shown = 0;
      this.#isSorted = true;
    }
    while (this.#shown < this.#waiting.length && this.#waiting[this.#shown]!.timeMs + this.#delayMs <= timeMs)
      this.#report(this.#waiting[this.#shown++]!);
    if (2 * this.#shown > this.#waiting.length) [this.#waiting, this.#shown] = [this.#waiting.slice(this.#shown), 0];
  }
}
