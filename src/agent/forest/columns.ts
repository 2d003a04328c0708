/** A member's labelled records as a table: which fields its forests may read, and the values of these fields. */
import { crc32 } from 'node:zlib';
import { type Field, FieldReader, type Row } from '../../records/fields.ts';
import { isAbsent, isScalar } from '../../records/values.ts';
import { isPlainField, MAX_INPUTS, MAX_TEXT } from './format.ts';

/** Records that a field, a category or a leaf needs. A forest names its categories, so none may stand for one record. */
export const LEAST_ROWS = 10;
/** Fields that are kept of one record. */
const MAX_VALUES = 4 * MAX_INPUTS;
/** A column with more different texts is free text, if they are also more than half of its values. */
const FEW_TEXTS = 20;
/** One record in so many is held out from the private forest. */
const HELD_OUT = 5;

/** The numbers and texts of a record by their paths. Null: a window whose value is known to be missing. */
export type Values = Readonly<Record<string, number | string | boolean | null>>;

export interface Lesson {
  readonly values: Values;
  readonly reject: boolean;
  /** The id of a decided record. Its values have each window that was known at the vote. Absent for a row of a table. */
  readonly id?: string | undefined;
}

export interface Column {
  readonly path: string;
  readonly isText: boolean;
}

export interface LabelledRow {
  readonly row: Row;
  readonly reject: boolean;
  /** It follows from the record's values, so it stays the same when other records come, or come in another order. */
  readonly isHeldOut: boolean;
}

/** `leftOut`: fields that are not wanted, also with all fields inside them. An unknown window is left out too. */
export function valuesOf(data: Readonly<Record<string, unknown>>, leftOut: readonly string[]): Values {
  const found: [string, Values[string]][] = [];
  const open = Object.entries(data);
  // The loop also visits the entries that are added while it runs.
  for (const [path, value] of open) {
    if (found.length === MAX_VALUES) break;
    if (isAbsent(value) || leftOut.includes(path) || !isPlainField(path)) continue;
    if (typeof value === 'string') found.push([path, shortened(value)]);
    else if (isScalar(value)) found.push([path, value]);
    else if (typeof value === 'object' && [null, Object.prototype].includes(Object.getPrototypeOf(value)))
      for (const [name, inner] of Object.entries(value!)) open.push([`${path}.${name}`, inner]);
  }
  return Object.fromEntries(found);
}

/** A slice alone would keep the whole text in memory. */
function shortened(text: string): string {
  return text.length > MAX_TEXT ? structuredClone(text.slice(0, MAX_TEXT + 1)) : text;
}

/** True if `ignore` names this field, or an object that has it. */
export function isIgnored(path: string, ignore: readonly string[]): boolean {
  return ignore.some((name) => path === name || path.startsWith(`${name}.`));
}

/** `required`: see {@link Layout}. */
export function readerOf(columns: readonly Column[], required: readonly string[] = []): FieldReader {
  const fields = columns.map(
    ({ path, isText }): Field => ({ path, wants: isText ? 'text' : 'number', isOptional: !required.includes(path) }),
  );
  // Even if every field may be missing, a record without any is not what the forests were trained on.
  const problem = 'is missing, and so is every other field of the forests';
  return new FieldReader(fields, (row) =>
    row.every((value) => value === undefined) ? { ...fields[0]!, isOptional: false, problem } : null,
  );
}

export interface Layout {
  readonly columns: readonly Column[];
  /** The columns that every good record has. A tree takes a missing value for the smallest one, so leaving it out could help to approve. */
  readonly required: readonly string[];
  /** Fields with texts that seldom repeat. */
  readonly freeTexts: readonly string[];
  /** Fields for which a forest has no room. */
  readonly surplus: readonly string[];
  /** Names in `ignore` that no good record of the table has. Reported records cannot tell, because they are stored without these. */
  readonly unknown: readonly string[];
}

/**
 * The fields that a member learns from. Only good records decide on them, and those of its table if it has one. Reported records are
 * mostly bad, so a field that only they have would look like a sign of fraud.
 */
export function layoutOf(lessons: readonly Lesson[], windows: readonly string[], ignore: readonly string[]): Layout {
  const allGood = lessons.filter(({ reject }) => !reject);
  const ofTable = allGood.filter(({ id }) => id === undefined);
  const good = ofTable.length >= LEAST_ROWS ? ofTable : allGood;
  const tallies = new Map<string, { rows: number; nulls: number; texts: number; readonly different: Set<string> }>();
  for (const { values } of good) {
    for (const [path, value] of Object.entries(values)) {
      const tally = tallies.get(path) ?? { rows: 0, nulls: 0, texts: 0, different: new Set() };
      tallies.set(path, tally);
      tally.rows++;
      if (value === null) tally.nulls++;
      if (typeof value !== 'string') continue;
      tally.texts++;
      tally.different.add(value);
    }
  }
  // A new window must not cost most of the reported records, which do not know it.
  const least = (path: string): number =>
    good !== ofTable && windows.includes(path) ? Math.max(LEAST_ROWS, good.length / 2) : LEAST_ROWS;
  const common = [...tallies]
    .filter(([path, { rows }]) => rows >= least(path) && !isIgnored(path, ignore))
    .sort(([a, first], [b, second]) => second.rows - first.rows || (a < b ? -1 : 1))
    .map(([path, { rows, texts, different }]) => {
      const isText = texts > rows / 2;
      return { path, isText, isFree: isText && different.size > Math.max(FEW_TEXTS, texts / 2) };
    });
  const usable = common.filter(({ isFree }) => !isFree).map(({ path, isText }) => ({ path, isText }));
  return {
    columns: usable.slice(0, MAX_INPUTS).sort((a, b) => (a.path < b.path ? -1 : 1)),
    required: usable
      .flatMap(({ path }) => (tallies.get(path)!.rows - tallies.get(path)!.nulls === good.length ? path : []))
      .sort(),
    freeTexts: common.flatMap(({ path, isFree }) => (isFree ? [path] : [])),
    surplus: usable.slice(MAX_INPUTS).map(({ path }) => path),
    unknown: good === ofTable ? ignore.filter((name) => !tallies.keys().some((path) => isIgnored(path, [name]))) : [],
  };
}

/** Leaves out the records that a validator would abstain on: those with a value of the wrong type, or with an unknown window. */
export function rowsOf(
  lessons: readonly Lesson[],
  columns: readonly Column[],
  windows: readonly string[],
): LabelledRow[] {
  const reader = readerOf(columns);
  const needed = windows.filter((name) => columns.some(({ path }) => path === name));
  const copies = new Map<number, number>();
  return lessons.flatMap(({ values, reject, id }) => {
    if (id !== undefined && !needed.every((name) => Object.hasOwn(values, name))) return [];
    const row = reader.read({ kind: '', data: values, text: '' });
    if (row === null || row.every((value) => value === undefined)) return [];
    const hash = crc32(JSON.stringify(row));
    // Every fifth copy of a record is held out, so that a table with few different records has some.
    const copy = copies.get(hash) ?? 0;
    copies.set(hash, copy + 1);
    return { row, reject, isHeldOut: (hash + copy) % HELD_OUT === 0 };
  });
}
