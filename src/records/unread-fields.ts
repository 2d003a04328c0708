/** Members change their schemas one after another. So another member's record may have a field that this validator does not know yet. */
import type { DeclaredField, DeclaredFields } from './declared-fields.ts';
import { foldedName } from './names.ts';
import { exportedName } from './spellings.ts';
import type { Data } from './values.ts';

const looseName = (path: string): string => exportedName(foldedName(path));

/**
 * Makes a function that copies a record without the fields that its schema forbids. A name that a reader may take for a declared or a
 * `wanted` path stays, because its value would escape the schema's limits.
 */
export function withoutUnread(fields: DeclaredFields, wanted: readonly string[]): (data: Data) => Data {
  const known = new Set([...fields.keys(), ...wanted].map(looseName));
  // The recursion is as deep as the schema.
  const copyOf = (value: unknown, field: DeclaredField | undefined, before: string): unknown => {
    if (field === undefined || typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((each, i) => copyOf(each, field.rest, `${before}${i}.`));
    const stays = (name: string): boolean =>
      !field.forbidsOthers || field.inner.has(name) || known.has(looseName(before + name));
    return Object.fromEntries(
      Object.entries(value)
        .filter(([name]) => stays(name) || name.includes('.'))
        .map(([name, each]) => [name, copyOf(each, field.inner.get(name) ?? field.rest, `${before}${name}.`)]),
    );
  };
  return (data) => copyOf(data, fields.get(''), '') as Data;
}
