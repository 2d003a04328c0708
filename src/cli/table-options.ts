/** The options of the commands that read a table. */
import { type Command, Option } from 'commander';
import { encoding } from '../validator/setting-values.ts';
import { keepRowsYoung } from './heap.ts';
import { collect } from './options.ts';

export const TABLE_HELP = 'CSV, JSON, xlsx or Parquet (docs/records.md); - for standard input';

/** `--schema`, and the options of {@link addTypeOptions}. */
export function addTableOptions(command: Command): Command {
  return addTypeOptions(command).option(
    '--schema <file>',
    "JSON Schema that gives the columns' types, and that each row must fit",
  );
}

/** `--text`, `--number`, `--zone`, and the options of {@link addFormatOptions}. */
export function addTypeOptions(command: Command): Command {
  command.hook('preAction', keepRowsYoung);
  return addFormatOptions(command)
    .option('--zone <zone>', 'zone of times that state none, such as Europe/Berlin, UTC or +01:00')
    .option('--text <column>', 'read this column as text; may be given several times', collect(String), [])
    .option('--number <column>', 'read this column as numbers; may be given several times', collect(String), []);
}

/** `--decimal`, and the options of {@link addFileOptions}. */
export function addFormatOptions(command: Command): Command {
  const decimal = new Option('--decimal <mark>', 'decimal mark, if the file does not show it');
  return addFileOptions(command.addOption(decimal.choices(['point', 'comma'])));
}

/** `--sheet` and `--encoding`. */
export function addFileOptions(command: Command): Command {
  return command
    .option('--sheet <name>', 'sheet to read, if a workbook has several tables')
    .option('--encoding <name>', 'encoding of tables that are not UTF-8, such as windows-1252', (name) =>
      encoding(name, '--encoding'),
    );
}

/** `--reject` and `--approve`. `also` continues the help of `--reject`. */
export function addLabelOptions(command: Command, also = ''): Command {
  return command
    .option('--reject <value>', `label of records to reject${also}; may be given several times`, collect(String), [])
    .option('--approve <value>', 'label of records to approve; may be given several times', collect(String), []);
}

export function allowMissingOption(): Option {
  return new Option('--allow-missing <field>', 'go on although a model or veto reads this field and no column has it')
    .argParser(collect(String))
    .default([]);
}
