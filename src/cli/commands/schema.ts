/** `pq schema`: writes a first JSON Schema for the records of a table. */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { firstSchema, type SchemaOptions } from '../../backtest/schema/first-schema.ts';
import { UsageError } from '../../common/errors.ts';
import { readTextSync } from '../../disk/input-file.ts';
import { requireWritable } from '../../disk/output-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { printRemarks } from '../model/output.ts';
import { collect } from '../options.ts';
import { addTypeOptions, TABLE_HELP } from '../table-options.ts';

export function addSchemaCommand(program: Command): void {
  const command = program
    .command('schema')
    .description('write a first JSON Schema for the records of a table (docs/records.md)')
    .argument('<file>', TABLE_HELP)
    .option('--label <column>', 'column with the labels, which is left out; default: one with a usual name')
    .option('--no-label', 'take no column for the label')
    .option('--windows <file>', 'declare the fields that these windows read, and leave out their own columns')
    .option('--without <column>', 'leave out this column; may be given several times', collect(String), [])
    .option('--kind <kind>', 'kind to describe, if the rows state several')
    .option('--out <file>', 'write the schema to this new file; default: standard output');
  addTypeOptions(command).action(writeSchema);
}

async function writeSchema(file: string, options: SchemaOptions & { readonly out?: string }): Promise<void> {
  const { out = '-' } = options;
  if (out !== '-') requireWritable(out);
  const text = `${JSON.stringify(await firstSchema(file, options, (note) => printRemarks([note])), null, 2)}\n`;
  if (out === '-') return void process.stdout.write(text);
  // An existing schema may have been edited by hand.
  const size = statSync(out, { throwIfNoEntry: false })?.size ?? 0;
  if (size > 0 && (size !== Buffer.byteLength(text) || readTextSync(out) !== text))
    throw new UsageError('FILE_OUT', `${out} exists with other content: name another file with --out.`, { path: out });
  replaceFile(out, text);
  printRemarks([`Wrote ${out}. Check it, and add the limits that you know, such as a "maximum".`]);
}
