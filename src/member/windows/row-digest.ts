/** Digests of imported rows. They do not depend on a database's secret, and their sum does not depend on the order of the rows. */
import { hash } from 'node:crypto';
import type { JsonRecord } from '../../app/record-format.ts';
import { Column } from '../../records/column.ts';
import { decimalOf } from '../../records/values.ts';
import { computedNamed } from '../../records/windows/computed-fields.ts';
import type { Counter } from '../../records/windows/counter.ts';
import { numberOfHash } from '../../records/windows/sources.ts';

/** The sum of two digests must be a safe integer. */
const MODULUS = 2 ** 48;

/** The fields that tell rows without a key apart. Plain data. */
export type RowFields = readonly (readonly [path: string, type: 'id' | 'number' | 'value'])[];

const columns = new WeakMap<RowFields, readonly Column[]>();

export function rowFieldsOf({ series, set }: Counter): RowFields {
  const counted = series.flatMap(({ by, type, fields }): RowFields[number][] => [
    ...by.map((path) => [path, 'id'] as const),
    ...fields.map((path) => [path, type === 'sums' ? 'number' : 'id'] as const),
  ]);
  const fields = counted.filter(([path]) => computedNamed(set, path) === undefined);
  const filtered = set.windows.flatMap(({ where }) => where?.fields ?? []);
  // A row states no computed field. Its time is a part of each digest, and may have several spellings.
  const sources = counted
    .flatMap(([path]) => computedNamed(set, path)?.reads ?? [])
    .filter(({ path }) => path !== set.time);
  for (const { path } of [...filtered, ...sources])
    if (!fields.some(([each]) => each === path)) fields.push([path, 'value']);
  return [...new Map(fields.map((field) => [field.join(), field])).values()];
}

export function digestOf({ key, data }: JsonRecord, timeMs: number, fields: RowFields): number {
  const cellOf = (column: Column, i: number): unknown => {
    const value = column.find(data);
    return column.cellOf(fields[i]![1] === 'number' ? (decimalOf(value) ?? value) : value);
  };
  const content = key ?? columnsOf(fields).map(cellOf);
  return numberOfHash(hash('sha256', JSON.stringify([timeMs, content]), 'binary'));
}

export function absentFields({ data }: JsonRecord, fields: RowFields): string[] {
  return columnsOf(fields).flatMap((column) => (column.find(data) === undefined ? column.path : []));
}

function columnsOf(fields: RowFields): readonly Column[] {
  const read = columns.get(fields) ?? fields.map(([path, type]) => new Column(path, type));
  columns.set(fields, read);
  return read;
}

export function addDigests(one: number, other: number): number {
  return (one + other) % MODULUS;
}
