/** A table with one more column for each window. Its rows are counted in the order of time, and come out in the order of the file. */

import { UsageError } from '../../common/errors.ts';
import { NEW_NETWORK_KEEP_MS } from '../../home/new-genesis.ts';
import type { FlatRow } from '../../records/flat-fields.ts';
import type { RecordReader } from '../../records/reader.ts';
import {
  type Outcome,
  readWindowSets,
  type TimedSet,
  type WindowSet,
  windowBeyond,
} from '../../records/windows/window-set.ts';
import { dataWithWindows, decidedOf, unusableIn, type WindowValue } from '../../records/windows/window-values.ts';
import { Views } from '../../tables/flat-rows.ts';
import { LARGE } from '../../tables/limits.ts';
import { plainRow, type TableOptions, type TableRow } from '../../tables/row.ts';
import type { Source } from '../../tables/source.ts';
import { openTable, readersOf, type Table } from '../../tables/table.ts';
import type { WindowFlags } from '../flags.ts';
import { withComputedColumns } from './computed-columns.ts';
import { CountRemarks } from './count-remarks.ts';
import { delayNotes, labelColumnFor } from './delayed-labels.ts';
import { openHistory } from './history.ts';
import { PlacedRows, readerFor, unknownWindow } from './placed-rows.ts';
import { type SendingOrder, sendingOrder, Turns } from './sending-order.ts';
import { openSources } from './sources.ts';
import { type Sorting, TableWindows } from './table-windows.ts';
import { WindowColumns } from './window-columns.ts';

export interface WindowedTable extends Table {
  /** Its windows and computed fields are columns of the table. */
  readonly set?: WindowSet;
}

/** A row whose windows are all known. They enter its data only when somebody reads that. */
export class CountedRow implements TableRow {
  readonly line: number;
  readonly envelope: TableRow['envelope'];
  readonly problems: TableRow['problems'];
  readonly values: readonly WindowValue[];
  /** Its place in a view with one vector for each window. It is set once the rows around this one are counted. */
  flat: FlatRow | undefined;
  readonly #own: TableRow;
  readonly #set: WindowSet;
  #data: TableRow['data'] | undefined;

  constructor(own: TableRow, set: WindowSet, values: readonly WindowValue[]) {
    this.line = own.line;
    this.envelope = own.envelope;
    this.problems = own.problems;
    this.values = values;
    this.#own = own;
    this.#set = set;
  }

  get aside(): TableRow['aside'] {
    return this.#own.aside;
  }

  /** The row without its windows. */
  get own(): TableRow {
    return this.#own;
  }

  get data(): TableRow['data'] {
    this.#data ??= dataWithWindows(this.#own.data, this.#set, this.values);
    return this.#data;
  }
}

/** The member to which a rehearsal sends the rows. It also judges a row whose windows are unknown. */
export interface Receiver {
  readonly set: WindowSet | undefined;
  readonly reader: RecordReader;
  readonly hasSchema: boolean;
  readonly hasMask: boolean;
  /** See `guardedIn`. */
  readonly guarded: readonly string[];
  /** True if a row that breaks the schema may count too. */
  readonly countsBreaches: boolean;
  remark(lines: readonly string[]): void;
  /** The data of a row as the windows get them. */
  counted(data: TableRow['data']): TableRow['data'];
  /** A refused row never reaches the network, so no window counts it. `place`: its number in the file, from 0. */
  refuses(row: TableRow, values: readonly WindowValue[], place: number): boolean;
  /** The members' decision on a row that is not refused. Undefined if it stays undecided. */
  outcomeOf(row: TableRow, place: number): Promise<Outcome | undefined>;
}

interface Counting {
  readonly set: TimedSet;
  readonly rows: PlacedRows;
  /** The time at which the history begins. */
  readonly historyMs: number | undefined;
  readonly receiver: Receiver | undefined;
  readonly order: SendingOrder;
  /** Gives the windows for one pass, with the history in them. */
  readonly begin: () => Promise<TableWindows>;
  /** The table may be read several times. Only the first whole pass prints remarks. */
  hasRemarked: boolean;
}

export const HISTORY_ADVICE = 'split it by time, and give each earlier part with --history';

/** The options of a command that keeps no rows, and so takes a large table. */
export function forLargeTable<Options extends WindowFlags>(options: Options): Options & TableOptions {
  const limits = options.windows === undefined ? LARGE : { ...LARGE, advice: HISTORY_ADVICE };
  return { ...options, limits, onRead: options.listener?.onRead };
}

/** As `openTable`, with the windows and computed fields of `--windows`. Throws `USAGE_WINDOWS`, `WINDOWS_INVALID`, `RECORD_ORDER`, and the errors of the table. */
export async function openWindowed(
  path: string | Source,
  options: TableOptions & WindowFlags,
  receiver?: Receiver,
): Promise<WindowedTable> {
  if (options.windows === undefined) {
    if ((options.labelDelay ?? options.history) === undefined) return openTable(path, options);
    const flag = options.history === undefined ? '--label-delay' : '--history';
    throw new UsageError('USAGE_WINDOWS', `${flag} is for windows: give --windows FILE too.`);
  }
  const set = receiver?.set ?? (await readSet(options.windows, options));
  const table = await (set.windows.length > 0
    ? openCounted(path, set, options, receiver)
    : openUncounted(path, set, options));
  if (set.fields === undefined) return { ...table, set };
  return { ...withComputedColumns(table, set, receiver?.reader ?? readerFor(table, set), receiver?.remark), set };
}

async function readSet(file: string, { rules, listener }: WindowFlags): Promise<WindowSet> {
  const sets = await readWindowSets([file]);
  const names = sets[0]!.lists;
  if (names !== undefined) {
    const [{ policySettings }, { openRules }] = await Promise.all([
      import('../../validator/policy/flags.ts'),
      import('../../validator/policy/rules.ts'),
    ]);
    const all = Object.entries(policySettings({ rules }, 0, []).lists ?? {});
    const named = all.filter(([name]) => names.includes(name));
    // If one is absent, the message names all that there are.
    const lists = Object.fromEntries(named.length === names.length ? named : all);
    const { notes } = await openRules({ lists }, {}, sets);
    listener?.remark?.(notes);
  }
  return sets[0]!;
}

async function openUncounted(
  path: string | Source,
  set: WindowSet,
  options: TableOptions & WindowFlags,
): Promise<Table> {
  if ((options.labelDelay ?? options.history) !== undefined)
    throw new UsageError('USAGE_WINDOWS', `${options.windows} has no windows: leave out --history and --label-delay.`);
  const table = await openSources(path, set, options);
  labelColumnFor(table, set, options, []);
  return table;
}

async function openCounted(
  path: string | Source,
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
  const long = windowBeyond([set], options.keepMs ?? NEW_NETWORK_KEEP_MS);
  if (long !== undefined)
    notes.push(
      `The window ${long.name} needs a network with --keep-records ${long.days}d or more, from pq genesis create or from an amendment.`,
    );
  const rows = new PlacedRows(
    table,
    new WindowColumns(set, receiver?.guarded),
    labelColumnFor(table, set, options, notes),
    options,
    receiver,
  );
  const names = set.windows.map(({ name }) => name);
  const isReplaced = (name: string): boolean => names.includes(name.split('.')[0]!);
  for (const { name } of table.columns) if (isReplaced(name)) notes.push(`A window replaces the column ${name}.`);
  for (const { name, only } of set.windows)
    if (only === 'rejected' && receiver === undefined)
      notes.push(
        `The window ${name} stays empty, because the rows of a table count as approved. Train no model on it.`,
      );
  const history = options.history && (await openHistory(options.history, rows, options));
  const order = await sendingOrder(table, set, rows.reader);
  if (order.sorted === 'nearly') notes.push(`The table is not sorted by ${time}. Only the windows use that order.`);
  const begin = async (): Promise<TableWindows> =>
    (await history?.windows()) ?? new TableWindows(rows.columns, options.labelDelay ?? 0);
  const counting = { set, order, rows, begin, historyMs: history?.firstMs, receiver, hasRemarked: false };
  const added = names.map((name) => ({ name, type: 'number', column: 0 }) as const);
  return {
    ...table,
    notes: [...notes, ...(history?.notes ?? [])],
    columns: [...table.columns.filter(({ name }) => !isReplaced(name)), ...added],
    // A pass that needs no window counts nothing.
    ...readersOf((needed) => (needed?.some(isReplaced) === false ? table.batches(needed) : windowedBatches(counting))),
    has: (name) => names.includes(name) || table.has(name),
    require: (name) => (names.includes(name) ? undefined : table.require(name)),
  };
}

async function* windowedBatches(counting: Counting): AsyncGenerator<TableRow[]> {
  const windows = await counting.begin();
  try {
    yield* countedIn(windows, counting);
  } finally {
    await windows.close();
  }
}

async function* countedIn(windows: TableWindows, counting: Counting): AsyncGenerator<TableRow[]> {
  const { set, rows, receiver, order } = counting;
  const { counter } = rows.columns;
  const ofGroups: Sorting = receiver?.hasMask || counter.series.some(({ isLoose }) => isLoose) ? 'none' : 'groups';
  windows.sorting = order.sorted === 'by groups' ? ofGroups : 'table';
  const remarks = receiver && new CountRemarks(set, receiver.hasSchema, counting.historyMs);
  const needsOutcomes = receiver !== undefined && set.windows.some(({ only }) => only !== undefined);
  const ofApproved = counter.placesFor('approved');
  const withValues = (row: TableRow, values: readonly WindowValue[]): TableRow => {
    const unknown = values.find((value) => typeof value === 'string');
    if (unknown === undefined) return new CountedRow(row, set, values);
    const problem = unknownWindow(row, unusableIn(unknown) ?? 'its sum is too large');
    remarks?.unknown.add(problem);
    return receiver === undefined
      ? { ...plainRow(row), problems: [...row.problems, problem] }
      : { ...plainRow(row), values };
  };
  const added = set.windows.map(({ name }) => name);
  const views = new Views({ isDropped: ({ steps }) => added.includes(steps[0]!), added });
  const turns = new Turns(order);
  for await (const batch of rows.batches()) {
    for (const turn of turns.due(batch)) {
      const { placed, place } = turn;
      const { row, faults } = placed;
      remarks?.add(placed);
      const known = windows.valuesOf(placed);
      const values = faults?.map((fault, i) => fault ?? known[i]!) ?? known;
      if (!receiver?.refuses(row, values, place))
        windows.count(
          placed,
          needsOutcomes ? counter.placesFor(await receiver.outcomeOf({ ...plainRow(row), values }, place)) : ofApproved,
        );
      turn.result = withValues(row, values);
    }
    const results = turns.takeResults();
    const fill = views.filler((value: WindowValue) => decidedOf(value) ?? undefined);
    for (const row of results) if (row instanceof CountedRow && row.own.flat) row.flat = fill(row.own.flat, row.values);
    yield results;
  }
  if (remarks !== undefined && !counting.hasRemarked) receiver?.remark(remarks.lines());
  counting.hasRemarked = true;
}
