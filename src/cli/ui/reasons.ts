/** The reasons of a validator, for people. */
import { table } from './table.ts';
import { harmless, shorten, type Terminal } from './terminal.ts';

/** A longer value of a field is cut. */
const MAX_VALUE_LENGTH = 40;

/** `ExplainResponse` of the API's schema in its JSON form, which leaves out zeros and empty lists. */
export interface JsonReasons {
  readonly verdict: string;
  readonly vote?: string;
  readonly changed?: boolean;
  readonly p?: number;
  readonly approveBelow: number;
  readonly rejectAbove: number;
  readonly models?: readonly { readonly name: string; readonly p?: number }[];
  readonly modules?: readonly {
    readonly name: string;
    readonly verdict: string;
    readonly weight?: number;
    readonly reason?: string;
  }[];
  readonly fields?: readonly { readonly field: string; readonly value: string; readonly effect: number }[];
  readonly notes?: readonly string[];
}

const scoreText = (p: number | undefined): string => (p === undefined ? 'no score' : `P(reject) = ${p.toPrecision(3)}`);

export function showReasons(terminal: Terminal, reasons: JsonReasons): void {
  const { verdict, vote, p, approveBelow, rejectAbove, models = [], modules = [], fields = [], notes = [] } = reasons;
  const say = (line: string): void => terminal.line(harmless(line));
  say(`${verdict}: ${scoreText(p)}. This validator approves below ${approveBelow}, and rejects above ${rejectAbove}.`);
  if (reasons.changed === true)
    say(`Its models or rules have changed since it voted ${vote}. These reasons are those of the present ones.`);
  if (vote === undefined) say('No vote of this validator was counted for this record.');
  for (const model of models) say(`  model ${model.name}: ${scoreText(model.p)}`);
  for (const { name, verdict, weight = 0, reason } of modules)
    say(`  module ${name}: ${verdict} with weight ${weight}${reason === undefined ? '' : `: ${reason}`}`);
  const rows = fields.map(({ field, value, effect }) => [
    harmless(field),
    shorten(value, MAX_VALUE_LENGTH),
    Math.abs(effect).toFixed(2),
    effect > 0 ? 'reject' : 'approve',
  ]);
  if (rows.length > 0) for (const line of table(['field', 'value', 'log-odds', 'speaks for'], rows)) say(`  ${line}`);
  for (const note of notes) say(note);
  say('These reasons are computed now by this validator alone. They are not certified.');
}
