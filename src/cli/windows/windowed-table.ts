/** A table with one more column for each window. Its rows are counted in the order of time, and come out in the order of the file. */
import { DEFAULT_RECORDS } from '../../home/new-genesis.ts';
import type { RecordReader } from '../../records/reader.ts';
import {
  type Outcome,
  readWindowSets,
  type TimedSet,
  type WindowSet,
  windowBeyond,
} from '../../records/windows/window-set.ts';
import { dataWithWindows, unusableIn, type WindowValue } from '../../records/windows/window-values.ts';
import type { TableOptions, TableRow } from '../../tables/row.ts';
import { openTable, type Table } from '../../tables/table.ts';
import { UsageError } from '../exit.ts';
import { printRemarks } from '../model/output.ts';
import { withComputedColumns } from './computed-columns.ts';
import { CountRemarks } from './count-remarks.ts';
import { DelayedLabels, delayNotes, labelColumnFor } from './delayed-labels.ts';
import { type History, openHistory } from './history.ts';
import type { WindowFlags } from './options.ts';
import { counterOf, type PlacedRow, PlacedRows, readerFor, unknownWindow } from './placed-rows.ts';
import { inverseOf, reordered, sendingOrder } from './sending-order.ts';
import { openSources } from './sources.ts';
import { TemporaryPages } from './temporary-pages.ts';

export interface WindowedRow extends TableRow {
  /** The value of each window. `data` has them too, unless one is unknown. */
  readonly values?: readonly WindowValue[];
}

/** The member to which a rehearsal sends the rows. It also judges a row whose windows are unknown. */
export interface Receiver {
  readonly set: WindowSet | undefined;
  readonly reader: RecordReader;
  readonly hasSchema: boolean;
  /** The data of a row as the windows get them. */
  counted(data: TableRow['data']): TableRow['data'];
  /** A refused row never reaches the network, so no window counts it. */
  refuses(data: TableRow['data'], values: readonly WindowValue[]): boolean;
  /** The members' decision on a row that is not refused. Undefined if it stays undecided. */
  outcomeOf(row: WindowedRow): Promise<Outcome | undefined>;
}

interface Counting {
  readonly set: TimedSet;
  readonly rows: PlacedRows;
  readonly history: History | undefined;
  readonly receiver: Receiver | undefined;
  /** The places of the rows in the order of counting, if that is not the order of the file. */
  readonly order: Uint32Array | undefined;
  readonly delayMs: number;
  /** The table may be read several times. Only the first whole pass prints remarks. */
  hasRemarked: boolean;
}

/** As `openTable`, with the windows and computed fields of `--windows`. Throws `USAGE_WINDOWS`, `WINDOWS_INVALID`, `RECORD_ORDER`, and the errors of the table. */
export async function openWindowed(
  path: string,
  options: TableOptions & WindowFlags,
  receiver?: Receiver,
): Promise<Table> {
  if (options.windows === undefined) {
    if ((options.labelDelay ?? options.history) === undefined) return openTable(path, options);
    const flag = options.history === undefined ? '--label-delay' : '--history';
    throw new UsageError('USAGE_WINDOWS', `${flag} is for windows: give --windows FILE too.`);
  }
  const set = receiver?.set ?? (await readSet(options.windows, options.rules));
  const table = await (set.windows.length > 0
    ? openCounted(path, set, options, receiver)
    : openUncounted(path, set, options));
  if (set.fields === undefined) return table;
  return withComputedColumns(table, set, receiver?.reader ?? readerFor(table, set), receiver !== undefined);
}

/** `rules`: the settings with its lists. */
async function readSet(file: string, rules: string | undefined): Promise<WindowSet> {
  const sets = await readWindowSets([file]);
  const names = sets[0]!.lists;
  if (names !== undefined) {
    const [{ readLists }, { openRules }] = await Promise.all([
      import('../rules-file.ts'),
      import('../../validator/policy/rules.ts'),
    ]);
    const all = Object.entries(rules === undefined ? {} : readLists(rules));
    const named = all.filter(([name]) => names.includes(name));
    // If one is absent, the message names all that there are.
    const lists = Object.fromEntries(named.length === names.length ? named : all);
    printRemarks((await openRules({ lists }, {}, sets)).notes);
  }
  return sets[0]!;
}

async function openUncounted(path: string, set: WindowSet, options: TableOptions & WindowFlags): Promise<Table> {
  if ((options.labelDelay ?? options.history) !== undefined)
    throw new UsageError('USAGE_WINDOWS', `${options.windows} has no windows: leave out --history and --label-delay.`);
  const table = await openSources(path, set, options);
  labelColumnFor(table, set, options, []);
  return table;
}

async function openCounted(
  path: string,
  written: WindowSet,
  options: TableOptions & WindowFlags,
  receiver: Receiver | undefined,
): Promise<Table> {
  const time = written.time ?? options.time;
  if (time === undefined)
    throw new UsageError('USAGE_WINDOWS', `${options.windows} names no "time": give the column as --time COLUMN.`);
  const set = { ...written, time };
  const table = await openSources(path, set, options);
  const notes = [...table.notes, ...delayNotes(set, options.labelDelay)];
  const long = windowBeyond([set], options.keepMs ?? DEFAULT_RECORDS.keepBodiesMs);
  if (long !== undefined)
    notes.push(
      `The window ${long.name} needs a network that was founded with pq genesis create --keep-records ${long.days}d or more.`,
    );
  const rows = new PlacedRows(table, set, labelColumnFor(table, set, options, notes), options, receiver);
  const names = set.windows.map(({ name }) => name);
  const isReplaced = (name: string): boolean => names.includes(name.split('.')[0]!);
  for (const { name } of table.columns) if (isReplaced(name)) notes.push(`A window replaces the column ${name}.`);
  for (const { name, only } of set.windows)
    if (only === 'rejected' && receiver === undefined)
      notes.push(
        `The window ${name} stays empty, because the rows of a table count as approved. Train no model on it.`,
      );
  const history = options.history === undefined ? undefined : await openHistory(options.history, rows, options);
  const order = await sendingOrder(table, set, rows.reader);
  if (order !== undefined) notes.push(`The table is not sorted by ${time}. Only the windows use that order.`);
  const counting = { set, order, rows, history, receiver, delayMs: options.labelDelay ?? 0, hasRemarked: false };
  const added = names.map((name) => ({ name, type: 'number', column: 0 }) as const);
  return {
    ...table,
    notes: [...notes, ...(history?.notes ?? [])],
    columns: [...table.columns.filter(({ name }) => !isReplaced(name)), ...added],
    rows: () => (order ? reordered(windowedRows(counting), inverseOf(order)) : windowedRows(counting)),
    has: (name) => names.includes(name) || table.has(name),
    require: (name) => (names.includes(name) ? undefined : table.require(name)),
  };
}

async function* windowedRows(counting: Counting): AsyncGenerator<WindowedRow> {
  const { set, rows, history, receiver, order } = counting;
  const disk = new TemporaryPages();
  const counter = counterOf(set, disk);
  const labels = new DelayedLabels(counter, counting.delayMs);
  const remarks = receiver && new CountRemarks(set, receiver.hasSchema, history?.firstMs);
  const needsOutcomes = receiver !== undefined && set.windows.some(({ only }) => only !== undefined);
  const ofApproved = counter.placesFor('approved');
  const count = ({ record, isReported }: PlacedRow, places = ofApproved): void => {
    for (const place of places) counter.count(record!, place, 0);
    if (isReported) labels.add(record!);
  };
  try {
    for await (const earlier of history?.rows(counter) ?? []) {
      count(earlier);
      labels.showUpTo(history!.lastMs);
    }
    for await (const placed of order ? reordered(rows.read(counter), order) : rows.read(counter)) {
      const { row, record } = placed;
      if (record === undefined) {
        yield row;
        continue;
      }
      remarks?.add(record, row);
      labels.showUpTo(record.timeMs);
      const values = counter.valuesOf(record);
      const isRefused = receiver?.refuses(row.data, values);
      if (!isRefused && needsOutcomes) count(placed, counter.placesFor(await receiver.outcomeOf({ ...row, values })));
      else if (!isRefused) count(placed);
      const unknown = values.find((value) => typeof value === 'string');
      if (unknown === undefined) yield { ...row, data: dataWithWindows(row.data, set, values), values };
      else {
        const problem = unknownWindow(row, unusableIn(unknown) ?? 'its sum is too large');
        remarks?.unknown.add(problem);
        yield receiver === undefined ? { ...row, problems: [...row.problems, problem] } : { ...row, values };
      }
    }
    if (remarks !== undefined && !counting.hasRemarked) printRemarks(remarks.lines());
    counting.hasRemarked = true;
  } finally {
    await disk.close();
  }
}
