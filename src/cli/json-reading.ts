/** Refuses the text of an answer in which another parser, or a person, would read other values than `JSON.parse` does. */

import { checkedName } from '../client/http/answer-fields.ts';
import { PqError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';

/** A text, with a colon if it is a name; a number; a brace. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|(\d[\d.eE+-]*)|[{}]/g;
/** The limit of `toPrecision`. */
const MAX_DIGITS = 100;
const MAX_QUOTED = 80;

/** `json` is a valid object. Throws `CERTIFICATE_FILE` for a name that is there twice, and `PROOF_MISMATCH` for a rounded number in the record. */
export function requireOneReading(json: string): void {
  const open: Set<string>[] = [];
  let field = '';
  for (const [token, text, colon, number] of json.matchAll(TOKEN)) {
    if (token === '{') open.push(new Set());
    else if (token === '}') open.pop();
    else if (number !== undefined && field === 'record' && isRounded(number)) {
      const message = `The record has the number ${number.slice(0, MAX_QUOTED)}, and no decided record can have this value: do not use this file.`;
      throw new PqError('PROOF_MISMATCH', message, { field });
    }
    if (colon === undefined) continue;
    const [names, name] = [open.at(-1)!, parseJson(text!) as string];
    if (names.has(name)) {
      const message = `The JSON has the field ${text!.slice(0, MAX_QUOTED)} twice: do not use this file.`;
      throw new PqError('CERTIFICATE_FILE', message);
    }
    names.add(name);
    if (open.length === 1) field = checkedName(name);
  }
}

/** True if parsing changes a digit. Some tools print 0.1 as 0.10000000000000001, and these are true digits of that value. */
function isRounded(number: string): boolean {
  const [digits, value] = [digitsOf(number), Number(number)];
  if (digits === digitsOf(String(value))) return false;
  return digits.length > MAX_DIGITS || digits !== digitsOf(value.toPrecision(digits.length));
}

/** The significant digits. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/\.|[eE].*/g, ''))?.[0] ?? '';
}
