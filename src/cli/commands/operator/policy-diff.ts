/** `pq policy diff` shows what a change of a policy lets through. It needs no keys, labels or network. */
import type { Command } from 'commander';
import type { DiffOptions } from '../../diff/diff.ts';
import { EXIT, type ExitCode, reportError, withExitCode } from '../../exit.ts';
import { JSON_OPTION } from '../../json-option.ts';
import { kindNamed } from '../../kind-options.ts';
import { clearStatus } from '../../model/output.ts';
import { addLabelOptions, addTableOptions, allowMissingOption, TABLE_HELP } from '../../table-options.ts';
import { addHistoryOptions, TIME_HELP } from '../../windows/options.ts';

export function addPolicyDiffCommand(policy: Command): void {
  const command = policy
    .command('diff')
    .description('name what differs between two policies, and show the rows of a table that are newly approved')
    .argument('<old>', 'home, or any folder with a config.yaml')
    .argument('<new>', 'such a folder with the changed policy')
    .argument('<table>', `past records, or the output of pq decisions --records: ${TABLE_HELP}`)
    .option('--kind <name>', 'kind of the records; default: that of the policies', kindNamed)
    .option('--genesis <file>', 'genesis document, which names pooled kinds and shared models; default: that of a home')
    .option('--out <file>', 'write all changed rows as CSV')
    .option(...JSON_OPTION)
    .option('--key <column>', 'column that identifies a row; default: key, ref or id')
    .option('--label <name>', 'column with labels; default: by its name')
    .option('--time <column>', TIME_HELP)
    .addOption(allowMissingOption());
  addTableOptions(addLabelOptions(addHistoryOptions(command)))
    .addHelpText('after', '\nExit codes: 0 no row is newly approved; 1 some are; 2 wrong input, or it is not known.')
    .action(withExitCode(run));
}

async function run(old: string, next: string, table: string, options: DiffOptions): Promise<ExitCode> {
  try {
    return await (await import('../../diff/diff.ts')).diff(old, next, table, options);
  } catch (error) {
    clearStatus();
    reportError(error, process.env);
    // The exit code 1 would say that a row is newly approved.
    return EXIT.USAGE;
  } finally {
    // After an error, an open pipe would keep the process alive.
    if (table === '-') process.stdin.destroy();
  }
}
