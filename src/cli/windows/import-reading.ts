/** How an import reads its table. History is only counted. So an import needs the fields that windows read, and no others. */

import { isRecord } from '../../agent/onnx/card.ts';
import { judgesOf } from '../../agent/proposals.ts';
import { RecordReader } from '../../agent/records/reader.ts';
import { type RecordSchema, readSchema, schemaOf } from '../../agent/records/schema.ts';
import type { Data } from '../../agent/records/values.ts';
import { sourcesOf, type WindowSet } from '../../agent/windows/window-set.ts';
import type { HttpNode } from '../../client/http-node.ts';
import { readingFor } from '../model/records.ts';
import { askForReadings, willNotTell } from '../propose/readings.ts';
import type { TableOptions } from '../table/row.ts';

/** The types with which `pq propose` reads the same table. The schema in `file` replaces the node's. Throws `SCHEMA_INVALID`, and the node's errors. */
export async function importReadingOf(
  node: HttpNode,
  set: WindowSet,
  file: string | undefined,
): Promise<TableOptions & { readonly reader: RecordReader }> {
  const { nodes, terms, error } = await askForReadings([node]);
  if (error !== undefined && !willNotTell(error)) throw error;
  const own = terms.get(set.kind);
  const schema = file === undefined ? own?.schema : await readSchema(file);
  const { expects } = readingFor([
    ...judgesOf(nodes.flat(), set.kind).flatMap(({ fields }) => fields),
    ...(own?.fields ?? []),
  ]);
  return {
    expects,
    reader: own?.reader ?? new RecordReader(sourcesOf(set)),
    schema: schema && (await sourceSchemaOf(schema, set)),
  };
}

/** A schema that checks only the fields which windows read. */
async function sourceSchemaOf(schema: RecordSchema, set: WindowSet): Promise<RecordSchema> {
  const { breachOf } = await schemaOf(withoutRequired(schema.document));
  const paths = sourcesOf(set).map(({ path }) => path);
  const isRead = (path: string): boolean => paths.some((each) => each === path || each.startsWith(`${path}.`));
  const required = [...schema.fields].flatMap(([path, { isRequired }]) => (isRequired && isRead(path) ? path : []));
  return {
    ...schema,
    breachOf(data) {
      const found = new Map<string, unknown>();
      // The recursion is as deep as the paths of the windows.
      const readPart = (object: Data, before: string): Data =>
        Object.fromEntries(
          Object.entries(object).flatMap(([name, value]) => {
            if (!isRead(before + name)) return [];
            found.set(before + name, value);
            return [[name, isRecord(value) ? readPart(value, `${before}${name}.`) : value]];
          }),
        );
      const breach = breachOf(readPart(data, ''));
      const missing = required.find(
        (path) =>
          !found.has(path) && (!path.includes('.') || isRecord(found.get(path.slice(0, path.lastIndexOf('.'))))),
      );
      return missing === undefined ? breach : `${missing} is missing`;
    },
  };
}

/** A copy that a part of a record can fit. It asks for no field, and has no condition that joins several fields. */
function withoutRequired(document: Data): Data {
  const copy = structuredClone(document);
  const open: unknown[] = [copy];
  // The loop also visits the entries that are added while it runs.
  for (const each of open) {
    if (!isRecord(each)) continue;
    const part = each as Record<string, unknown>;
    if (part.oneOf !== undefined) part.anyOf ??= part.oneOf;
    for (const keyword of Object.keys(part))
      if (/^(?:required|minProperties|dependen\w+|if|then|else|not|oneOf|unevaluatedProperties)$/.test(keyword))
        delete part[keyword];
    for (const keyword of ['properties', '$defs', 'definitions', 'allOf', 'anyOf'])
      open.push(...Object.values(part[keyword] ?? {}));
  }
  return copy;
}
