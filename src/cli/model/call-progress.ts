/** Tells how many calls a command will make to language models, because each may cost money, and shows how many it has made. */

import type { Model } from '../../agent/model.ts';
import type { Listener } from '../../backtest/flags.ts';
import { plural } from '../../common/format.ts';
import { progressBar } from '../ui/progress.ts';
import { printRemarks, showReading, showStatus } from './output.ts';

/** `asked`: the records that each of these language models will get. Retries and tests for a cut prompt add calls. */
export function announceCalls(models: readonly Model[], asked: number, distinct = models.length): void {
  const total = distinct * asked;
  const to = distinct === 1 ? 'the language model' : `${distinct} language models`;
  printRemarks([`This will make about ${plural(total, 'call')} to ${to}.`]);
  let made = 0;
  for (const model of models)
    model.onCost?.((cost, amount) => {
      if (cost !== 'calls') return;
      made += amount;
      showStatus(`  ${progressBar(made, total)}  ${made} of about ${total} calls`);
    });
}

/** Prints the remarks and the progress of a job on a table. */
export const PRINTING: Listener = { remark: printRemarks, onRead: showReading, onCalls: announceCalls };
