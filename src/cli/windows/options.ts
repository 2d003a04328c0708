/** The options for windows that several commands share. This folder has the parts of `pq windows`. */
import { type Command, InvalidArgumentError } from 'commander';
import { durationOf } from '../../records/windows/window-set.ts';
import { collect } from '../options.ts';

export const TIME_HELP = "column with the rows' times, if the file of windows names none";

/** The command has `--label` already. */
export function addWindowOptions(command: Command): Command {
  addHistoryOptions(
    command.option(
      '--windows <file>',
      'add the windows and computed fields of this file to each row (docs/windows.md)',
    ),
  );
  if (!command.options.some(({ long }) => long === '--rules'))
    command.option('--rules <file>', 'config.yaml, or another YAML file with the lists that the file of windows names');
  return command.options.some(({ long }) => long === '--time') ? command : command.option('--time <column>', TIME_HELP);
}

export function addHistoryOptions(command: Command): Command {
  return command
    .option(
      '--history <file>',
      'table of earlier rows, which only fill the windows; repeat it for several',
      collect(String),
    )
    .option('--label-delay <time>', 'time after which a label is known to the windows, such as 7d', delayOf);
}

function delayOf(text: string): number {
  const ms = text === '0' ? 0 : durationOf(text);
  if (Number.isNaN(ms)) throw new InvalidArgumentError('Give a time such as 90s, 10min, 12h or 7d.');
  return ms;
}
