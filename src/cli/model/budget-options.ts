/** The options `--false-alarms` and `--reviews`. */
import type { Command } from 'commander';
import { DEFAULT_ALARM_BUDGET } from '../../agent/training/alarm-budget.ts';
import { UsageError } from '../../common/errors.ts';

/** The command's options then are an `AlarmBudget`. */
export function addBudgetOptions(command: Command): Command {
  const { falseAlarms, reviews } = DEFAULT_ALARM_BUDGET;
  return command
    .option('--false-alarms <percent>', 'good records that may be rejected', percentage('false-alarms'), falseAlarms)
    .option('--reviews <percent>', 'records that may stay undecided', percentage('reviews'), reviews);
}

function percentage(name: string): (text: string) => number {
  return (text) => {
    const value = Number(/^(\d+(?:\.\d+)?|\.\d+) ?%?$/.exec(text)?.[1]);
    if (value <= 100) return value;
    const message = `--${name} takes per cent, from 0 to 100, such as 0.5, not ${JSON.stringify(text)}.`;
    throw new UsageError('USAGE_NUMBER', message, { name });
  };
}
