/** Prepares a changed row for a person who must judge it: with its key and its label, and with the deciding fields first. */
import type { JsonObject } from '../../app/record-format.ts';
import { addedNamesOf, withSources } from '../../records/windows/window-set.ts';
import { isObject, valueIn, without } from '../../tables/row.ts';
import type { RowRecord } from '../model/records.ts';
import type { Result, Side } from './side.ts';

/** Without `--key`, the first of these columns that a row has is its key. */
const KEY_NAMES = ['key', 'ref', 'id', 'Key', 'Ref', 'Id', 'ID'];

export interface Row {
  readonly line: number;
  readonly key: string | undefined;
  readonly label: 'bad' | 'good' | undefined;
  readonly data: JsonObject;
}

type Judged = readonly [Side, Result];

/** `column`: that of `--key`. */
export function shownRow({ line, row, label }: RowRecord, before: Judged, after: Judged, column?: string): Row {
  const named =
    column === undefined ? [row.envelope?.key, ...KEY_NAMES.map((name) => valueIn(row, name))] : [valueIn(row, column)];
  const key = named.find((value) => typeof value === 'number' || (typeof value === 'string' && value !== ''));
  const read = [before, after].flatMap(([side, result]) => [
    // The message of a schema begins with its field.
    ...(result.cause === 'the schema' ? String(result.detail).split(' ', 1) : []),
    ...withSources(side.fieldsBehind(result), side.set).map(({ path }) => path),
  ]);
  const [next] = after;
  const data = withFirst([next.label, ...addedNamesOf(next.set)].reduce(without, row.data), read);
  return { line, key: key?.toString(), label: label === null ? undefined : label ? 'bad' : 'good', data };
}

/** The recursion is as deep as the paths that the policy reads. */
function withFirst(data: JsonObject, paths: readonly string[]): JsonObject {
  const first = paths.flatMap((path) => [path, path.split(/[.[]/)[0]!].find((name) => Object.hasOwn(data, name)) ?? []);
  const entries = Array.from(new Set([...first, ...Object.keys(data)]), (name) => {
    const value = data[name];
    const inner = paths.flatMap((path) => (path.startsWith(`${name}.`) ? path.slice(name.length + 1) : []));
    return [name, inner.length > 0 && isObject(value) ? withFirst(value, inner) : value];
  });
  return Object.fromEntries(entries);
}
