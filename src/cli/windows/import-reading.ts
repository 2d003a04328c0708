/** How an import reads its table. */

import { askForReadings, hideCellsFor, willNotTell } from '../../bulk/propose/readings.ts';
import type { HttpNode } from '../../client/http/http-node.ts';
import { judgesOf } from '../../records/proposals.ts';
import { RecordReader } from '../../records/reader.ts';
import { readSchema } from '../../records/schema.ts';
import { sourceSchemaOf } from '../../records/windows/source-schema.ts';
import { sourcesOf, type WindowSet } from '../../records/windows/window-set.ts';
import { readingFor } from '../../tables/field-reading.ts';
import type { TableOptions } from '../../tables/row.ts';

/** The types with which `pq propose` reads the same table. The schema in `file` replaces the node's. Throws `SCHEMA_INVALID`, and the node's errors. */
export async function importReadingOf(
  node: HttpNode,
  set: WindowSet,
  file: string | undefined,
): Promise<TableOptions & { readonly reader: RecordReader }> {
  const { nodes, terms, error } = await askForReadings([node]);
  if (error !== undefined && !willNotTell(error)) throw error;
  hideCellsFor(terms, set.kind);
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
