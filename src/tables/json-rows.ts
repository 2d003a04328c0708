/** Turns JSON objects into rows. They keep their shape and their types, unless the user names the type of a column. */

import type { Json, JsonObject } from '../app/record-format.ts';
import { UsageError } from '../common/errors.ts';
import { ColumnProfile, numberIn, Unreadable } from './column-type.ts';
import { IdColumn } from './ids.ts';
import type { JsonItem, JsonItems } from './json.ts';
import { MAX_COLUMNS, refuseColumns, refuseRows, STREAMED } from './limits.ts';
import { isMissing } from './numbers.ts';
import { errorOf, problemAt } from './problem.ts';
import {
  forEachValue,
  isObject,
  kindIn,
  type MutableObject,
  NO_PROBLEMS,
  namedType,
  type Rows,
  type TableOptions,
  type TableRow,
  typeNotes,
  typeOfExpected,
} from './row.ts';

/** Reads the objects once to find the columns. Throws `RECORD_MANY`, `RECORD_COLUMNS`, and `RECORD_JSON` if there is no object. */
export async function jsonRows(items: JsonItems, options: TableOptions, notes: string[]): Promise<Rows> {
  const { limits = STREAMED } = options;
  const profiles = new Map<string, ColumnProfile>();
  const ids = new Map<string, IdColumn>();
  const envelopeNames = new Set<string>();
  let count = 0;
  let first: TableRow | undefined;
  let hasObject = false;
  for await (const batch of items()) {
    for (const row of batch.map(rowOf)) {
      if (++count > limits.rows) refuseRows(limits);
      first ??= row;
      for (const name in row.envelope) if (envelopeNames.add(name).size > MAX_COLUMNS) refuseColumns();
      hasObject ||= row.problems.length === 0;
      forEachValue(row.data, (name, value) => {
        if (!profiles.has(name) && profiles.set(name, new ColumnProfile()).size > MAX_COLUMNS) refuseColumns();
        profiles.get(name)!.addValue(value, row.line);
        if (options.uses?.(name, kindIn(row)) !== 'id') return;
        if (!ids.has(name)) ids.set(name, new IdColumn(name, true));
        ids.get(name)!.add(value, row.line);
      });
    }
  }
  if (first !== undefined && !hasObject) throw errorOf(first.problems[0]!);
  if (first !== undefined && count === 1) checkOnlyObject(first.data, notes, options.text);
  const columns = [...profiles].map(([name, profile]) => {
    const named = namedType(name, options);
    const expected = named ?? options.expects?.(name);
    const isNumeric = (expected ?? profile.type) === 'number';
    if (ids.has(name) && expected !== 'number') notes.push(...ids.get(name)!.notes({ isNumeric, isLiteral: true }));
    else if (expected === undefined && !options.schemaFor?.(undefined)?.fields.has(name))
      notes.push(...typeNotes(name, profile));
    return { name, type: named ?? profile.type, column: 0 };
  });
  const numeric = new Set(columns.flatMap(({ name, type }) => (type === 'number' ? [name] : [])));
  return {
    columns,
    envelopeNames: [...envelopeNames],
    count,
    async *batches() {
      for await (const batch of items()) yield batch.map((item) => typedRow(rowOf(item), numeric, ids, options));
    },
  };
}

function rowOf(item: JsonItem): TableRow {
  const { line } = item;
  if ('problem' in item) return { line, data: {}, problems: [item.problem] };
  if (typeof item.value.kind !== 'string' || !isObject(item.value.data))
    return { line, data: item.value, problems: NO_PROBLEMS };
  const { data, ...envelope } = item.value;
  return { line, data, envelope, problems: NO_PROBLEMS };
}

/** A whole table inside of one object would be judged as a single record. */
function checkOnlyObject(data: JsonObject, notes: string[], named: readonly string[] = []): void {
  const values = Object.values(data);
  const isIndexed = (value: Json): boolean => isObject(value) && Object.keys(value).every((key) => /^\d+$/.test(key));
  if (values.length > 1 && values.every((value) => isIndexed(value) && Object.keys(value!).length > 0)) {
    const message =
      "The JSON holds one object for each column, not for each record: in pandas, use to_json(orient='records').";
    throw new UsageError('RECORD_JSON', message);
  }
  const list = Object.entries(data).find(([, value]) => Array.isArray(value) && typeof value[0] === 'object');
  // A user who names a field of this object, such as its key, means it as a record.
  if (list !== undefined && !named.some((name) => Object.hasOwn(data, name)))
    notes.push(`The file is read as one record. If the list ${list[0]} holds the records, save this list alone.`);
}

function typedRow(
  row: TableRow,
  numeric: ReadonlySet<string>,
  ids: ReadonlyMap<string, IdColumn>,
  options: TableOptions,
): TableRow {
  const { decimal } = options;
  let { problems } = row;
  forEachValue(row.data, (name, value, holder, key) => {
    const named = namedType(name, options);
    const refuse = ({ reason }: Unreadable): void => {
      problems = [...problems, problemAt('RECORD_NUMBER', `${name} is ${reason}`, { line: row.line, column: 1 }, name)];
    };
    const id = ids.has(name) && options.uses?.(name, kindIn(row)) === 'id' ? ids.get(name) : undefined;
    const refusal = typeof value === 'object' ? undefined : id?.refusalOf(value);
    if (refusal !== undefined) return refuse(refusal);
    if (named === 'text' && typeof value !== 'object') holder[key] = String(value);
    if (typeof value !== 'string' || !numeric.has(name)) return;
    if (named === undefined && (!isMissing(value) || typeOfExpected(options.expects?.(name)) === 'text')) return;
    if (named === undefined && id?.read(value, { isNumeric: true, isLiteral: true }) !== undefined) return;
    const number = numberIn(value, { mark: decimal ?? 'point', isCertain: decimal !== undefined });
    if (number instanceof Unreadable) refuse(number);
    else if (number === undefined) delete holder[key];
    else holder[key] = number;
  });
  for (const name of options.text ?? [])
    if (typeof row.envelope?.[name] === 'number') (row.envelope as MutableObject)[name] = String(row.envelope[name]);
  return problems === row.problems ? row : { ...row, problems };
}
