/** The labels of a table, which its windows see only after `--label-delay`. */
import type { Counter, Placed } from '../../records/windows/counter.ts';
import { addedNamesOf, countsLabels, inputsOf, type WindowSet } from '../../records/windows/window-set.ts';
import { requireLabelColumn } from '../../tables/labels.ts';
import type { Table } from '../../tables/table.ts';
import { UsageError } from '../exit.ts';
import type { WindowFlags } from './options.ts';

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
  readonly #counter: Counter;
  readonly #delayMs: number;
  /** In the order of time. Those before `#shown` are counted. */
  #waiting: Placed[] = [];
  #shown = 0;

  constructor(counter: Counter, delayMs: number) {
    this.#counter = counter;
    this.#delayMs = delayMs;
  }

  add(record: Placed): void {
    const before = this.#waiting.findLastIndex(({ timeMs }) => timeMs <= record.timeMs);
    this.#waiting.splice(Math.max(before + 1, this.#shown), 0, record);
  }

  showUpTo(timeMs: number): void {
    const report = { member: '', change: 1, isOnly: true } as const;
    for (; (this.#waiting[this.#shown]?.timeMs ?? Number.NaN) + this.#delayMs <= timeMs; this.#shown++) {
      for (const [place, { type }] of this.#counter.series.entries())
        if (type === 'labels') this.#counter.report(this.#waiting[this.#shown]!, place, report, 0);
    }
    if (2 * this.#shown > this.#waiting.length) [this.#waiting, this.#shown] = [this.#waiting.slice(this.#shown), 0];
  }
}
