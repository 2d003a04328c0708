/** A table with one more column for each window. Its rows are counted in their order, as a node would have seen them. */
import { randomBytes } from 'node:crypto';
import { MAX_AHEAD_MS } from '../../agent/records/time.ts';
import { Counter, type Placed } from '../../agent/windows/counter.ts';
import { seriesFor } from '../../agent/windows/series.ts';
import {
  countsLabels,
  readWindowSets,
  sourcesOf,
  type TimedSet,
  type WindowSet,
} from '../../agent/windows/window-set.ts';
import { dataWithWindows } from '../../agent/windows/window-values.ts';
import { UsageError } from '../exit.ts';
import { labelReader, requireLabelColumn } from '../table/labels.ts';
import { errorOf, problemAt, quoted } from '../table/problem.ts';
import { type TableOptions, type TableRow, valueIn } from '../table/row.ts';
import { openTable, type Table } from '../table/table.ts';
import { harmless } from '../ui/terminal.ts';
import type { WindowFlags } from './options.ts';
import { openSources } from './sources.ts';
import { TablePages } from './table-pages.ts';
import { TemporaryPages } from './temporary-pages.ts';

/** As `openTable`, with the windows of `--windows`. Throws `USAGE_WINDOWS`, `WINDOWS_INVALID`, and the errors of the table. */
export async function openWindowed(path: string, options: TableOptions & WindowFlags): Promise<Table> {
  if (options.windows === undefined) {
    if (options.labelDelay === undefined) return openTable(path, options);
    throw new UsageError('USAGE_WINDOWS', '--label-delay is for windows: give --windows FILE too.');
  }
  const [written] = (await readWindowSets([options.windows])) as [WindowSet];
  const time = written.time ?? options.time;
  if (time === undefined)
    throw new UsageError('USAGE_WINDOWS', `${options.windows} names no "time": give the column as --time COLUMN.`);
  const set = { ...written, time };
  const table = await openSources(path, set, options);
  const notes = [...table.notes];
  const label = labelColumnFor(table, set, options, notes);
  const names = set.windows.map(({ name }) => name);
  const isReplaced = (name: string): boolean => names.includes(name.split('.')[0]!);
  for (const { name } of table.columns) if (isReplaced(name)) notes.push(`A window replaces the column ${name}.`);
  const order = new TimeOrder();
  const added = names.map((name) => ({ name, type: 'number', column: 0 }) as const);
  return {
    ...table,
    notes,
    columns: [...table.columns.filter(({ name }) => !isReplaced(name)), ...added],
    rows: () => windowedRows(table, set, label, options, order),
    has: (name) => names.includes(name) || table.has(name),
    require: (name) => (names.includes(name) ? undefined : table.require(name)),
  };
}

/** Undefined if no window counts labels. */
function labelColumnFor(table: Table, set: WindowSet, options: WindowFlags, notes: string[]): string | undefined {
  const named = options.label === 'label' && !table.has('label') ? undefined : options.label;
  const read = sourcesOf(set).find(({ path }) => path === options.label);
  if (read !== undefined) {
    const message = `A window reads the labels in ${read.path}, which a node does not know at the vote: use the value "reported".`;
    throw new UsageError('USAGE_WINDOWS', message);
  }
  if (set.windows.some(({ name }) => name === named))
    throw new UsageError('USAGE_WINDOWS', `A window has the name of the labels, ${named}: rename it.`);
  const window = set.windows.find(countsLabels);
  if (window === undefined) return undefined;
  if (options.labelDelay !== undefined) return requireLabelColumn(table, named, notes);
  const message = `The window ${window.name} counts labels: say how long a label takes to arrive, such as --label-delay 7d.`;
  throw new UsageError('USAGE_WINDOWS', message);
}

async function* windowedRows(
  table: Table,
  set: TimedSet,
  label: string | undefined,
  options: WindowFlags,
  order: TimeOrder,
): AsyncGenerator<TableRow> {
  const disk = new TemporaryPages();
  const pages = new TablePages(disk);
  let id = 0;
  const counter = new Counter(
    set,
    seriesFor(set, [], () => ++id),
    pages,
    randomBytes(16).toString('hex'),
  );
  const labels = new DelayedLabels(counter, options.labelDelay ?? 0);
  const labelOf = labelReader(options);
  const columnOf = (wanted: string): number => table.columns.find(({ name }) => name === wanted)?.column ?? 0;
  const [timeColumn, labelColumn] = [columnOf(set.time), columnOf(label ?? '')];
  const sources = new Set(sourcesOf(set).map(({ path }) => path));
  const nowMs = Date.now();
  try {
    for await (const row of table.rows()) {
      const { line, envelope } = row;
      const problems = row.problems.map((each) => (sources.has(each.field ?? '') ? { ...each, field: null } : each));
      if (problems.some(({ field }) => field === null) || (envelope?.kind ?? set.kind) !== set.kind) {
        yield { ...row, problems };
        continue;
      }
      const record = counter.place(counter.read(row.data), nowMs, true);
      order.add(record.timeMs, line);
      labels.showUpTo(record.timeMs);
      const values = counter.valuesOf(record);
      for (const place of counter.series.keys()) counter.count(record, place, 0);
      const reject = label && labelOf(valueIn(row, label), { line, column: labelColumn });
      if (typeof reject === 'object' && reject !== null) throw errorOf(reject);
      if (reject === true && !Number.isNaN(record.timeMs)) labels.add(record);
      if (values.every((value) => typeof value !== 'string'))
        yield { ...row, data: dataWithWindows(row.data, set, values) };
      else {
        const time = quoted(String(valueIn(row, set.time) ?? ''));
        const what = values.includes('no time')
          ? `${time} is no time for a window: write a past time as ISO 8601, such as 2024-03-31T08:20:00Z`
          : 'The sum of a window is too large';
        yield { ...row, problems: [...problems, problemAt('RECORD_TIME', what, { line, column: timeColumn })] };
      }
    }
    order.warn(set.time);
  } finally {
    await disk.close();
  }
}

/** Finds rows that are further out of order than the records of a node. They see later rows and labels, so a model looks too good. */
class TimeOrder {
  #newestMs = Number.NEGATIVE_INFINITY;
  #late = 0;
  #firstLine = 0;
  #hasWarned = false;

  add(timeMs: number, line: number): void {
    if (timeMs > this.#newestMs) this.#newestMs = timeMs;
    else if (timeMs < this.#newestMs - MAX_AHEAD_MS && this.#late++ === 0) this.#firstLine = line;
  }

  /** Call it after each pass through the table. Only the first one can warn. */
  warn(column: string): void {
    if (this.#late > 0 && !this.#hasWarned) {
      const what = `Time runs backwards in ${this.#late} rows, first in line ${this.#firstLine}.`;
      const advice = `Their windows hold later records and labels: sort the table by ${column}, and run this again.`;
      process.stderr.write(`${harmless(`${what} ${advice}`)}\n`);
    }
    this.#hasWarned = true;
  }
}

/** Rows with the label "reject", until the table's time has passed their delay. */
class DelayedLabels {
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
