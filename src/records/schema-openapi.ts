/** In OpenAPI, `required` holds for a `readOnly` field only in responses. A record is a request. */
import { isJsonObject } from '../common/json.ts';
import { namedValue } from '../protocol/named-value.ts';
import { stepsOfPointer } from './declared-fields.ts';
import type { Data } from './values.ts';

/** A copy in which no `readOnly` field is required. A document without `components` is plain JSON Schema, and stays as it is. */
export function asRequest(document: Data): Data {
  if (document.components === undefined) return document;
  const copy = structuredClone(document);
  const open = new Set<unknown>([copy]);
  // The loop also visits the entries that are added while it runs.
  for (const part of open) {
    if (typeof part !== 'object' || part === null) continue;
    for (const inner of Object.values(part)) open.add(inner);
    if (!isJsonObject(part)) continue;
    const holders = [part, ...[part.allOf].flat()].filter((each) => isJsonObject(each) && Array.isArray(each.required));
    if (holders.length === 0) continue;
    const joined = joinedIn(part, copy);
    const isReadOnly = (name: string): boolean =>
      joined.some((each) => joinedIn(namedValue(each, ['properties', name]), copy).some(({ readOnly }) => readOnly));
    for (const holder of holders as { required: unknown[] }[])
      holder.required = holder.required.filter((name) => !isReadOnly(String(name)));
  }
  return copy;
}

/** The part that a reference names. Undefined if there is none in this document. */
export function referredIn(document: Data, reference: unknown): unknown {
  if (typeof reference !== 'string' || !reference.startsWith('#')) return undefined;
  try {
    return namedValue(document, stepsOfPointer(decodeURIComponent(reference)));
  } catch {
    // The compiler names a reference that is malformed.
    return undefined;
  }
}

/** A part, and all that hold beside it by `$ref` and `allOf`. */
function joinedIn(part: unknown, document: Data): Data[] {
  const all = new Set([part]);
  for (const each of all)
    if (isJsonObject(each)) for (const other of [referredIn(document, each.$ref), each.allOf].flat()) all.add(other);
  return [...all].filter(isJsonObject);
}
