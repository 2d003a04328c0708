/** Prints how often each rule fires in a rehearsal. */

import type { RuleFigures } from '../../backtest/rehearsal/rules.ts';
import { harmless, percent, plural, shorten } from '../../common/format.ts';
import type { Terminal } from '../ui/terminal.ts';

const MAX_SHOWN_CONDITION = 50;

export function showRules(terminal: Terminal, rules: readonly RuleFigures[], records: number): void {
  const cells = rules.map(({ name, when, verdict, fired, rightly, failed, isCheck }) => [
    harmless(isCheck ? `check ${name}` : `${name}: ${shorten(when.replace(/\s+/g, ' '), MAX_SHOWN_CONDITION)}`),
    verdict,
    `${fired} (${percent(fired / records)})`,
    ...(rightly === undefined ? [] : [fired === 0 ? '' : `${rightly} (${percent(rightly / fired)})`]),
    String(failed),
  ]);
  const header = ['rule', 'verdict', 'fires', ...(rules[0]?.rightly === undefined ? [] : ['rightly']), 'fails'];
  terminal.table(header, cells);
  for (const { name, failed, firstFailure: first, isCheck } of rules) {
    // The remarks on the table have named the failures of checks.
    if (first === undefined || isCheck) continue;
    const text = `The rule ${name} fails on ${plural(failed, 'record')}, which no member approves. In line ${first.line}, ${first.problem}`;
    terminal.line(terminal.paint('yellow', harmless(`${text}.`)));
  }
  terminal.line();
}
