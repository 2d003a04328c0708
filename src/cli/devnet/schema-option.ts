/** The option `--schema` of `pq testnet start`. */
import { resolve } from 'node:path';
import { RECORD_KIND_NAME } from '../../protocol/constants.ts';
import { UsageError } from '../exit.ts';
import { collect } from '../options.ts';

export const SCHEMA_OPTION = [
  '--schema <kind=file>',
  'JSON Schema of a kind, for every node (docs/records.md); may be repeated',
  collect(String),
  [] as readonly string[],
] as const;

/** The setting `schemas`, with absolute paths. Throws `USAGE_KIND`. */
export function schemaFilesOf(given: readonly string[]): Record<string, string> {
  const files: Record<string, string> = {};
  for (const text of given) {
    const [, kind = '', file] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
    if (!RECORD_KIND_NAME.test(kind) || Object.hasOwn(files, kind))
      throw new UsageError('USAGE_KIND', 'Give each kind one schema, such as --schema card=card.schema.json.');
    files[kind] = resolve(file!);
  }
  return files;
}
