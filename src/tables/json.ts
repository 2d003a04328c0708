/** Finds the objects of a JSON text: one on each line, several that span lines, or a list of them. */

import type { JsonObject } from '../app/record-format.ts';
import { membersIn, parseJson, repeatedName } from '../common/json.ts';
import type { Text } from './encoding.ts';
import { MAX_ROW_BYTES, refuseLongRow } from './limits.ts';
import { errorOf, problemAt, type RowProblem, shown } from './problem.ts';
import { isObject } from './row.ts';

/** An object, or the reason why its place holds none. */
export type JsonItem = { readonly line: number } & ({ readonly value: JsonObject } | { readonly problem: RowProblem });

export type JsonItems = () => AsyncIterable<readonly JsonItem[]>;

/** A string is matched too, so that the words inside it stay. */
const PYTHON_WORD = /"(?:[^"\\]|\\.)*"?|\bNaN\b|-?\bInfinity\b/g;

/** Null if the text is not JSON. Reading the items throws `RECORD_BIG`, and `RECORD_JSON` if the next object cannot be found. */
export async function jsonItems(text: Text): Promise<JsonItems | null> {
  let head = '';
  for await (const piece of text()) {
    head = (head + piece).trimStart();
    if (head.length > MAX_ROW_BYTES || /[\r\n]\s*\S/.test(head)) break;
  }
  // SQL Server writes the names of columns in brackets.
  if (/^\[\s*(?:[{[\]]|$)/.test(head)) return () => scannedItems(text(), true);
  if (/^(?:```|\/\/|#).*[\r\n]+[{[]\s*["{]/.test(head)) refuse('JSON has no comments or fences: delete this line', 1);
  if (!head.startsWith('{')) return null;
  const [first = '', second = '{'] = head.split(/\s*[\r\n]\s*/, 2);
  const isLines = 'value' in itemOf(first, 1) || (second.startsWith('{') && !/[[,:]$/.test(first));
  return isLines ? () => lineItems(text()) : () => scannedItems(text(), false);
}

/** JSON Lines. A line that is not JSON does not harm the next one. */
async function* lineItems(text: AsyncIterable<string>): AsyncGenerator<JsonItem[]> {
  let rest = '';
  let line = 1;
  const itemsOf = (lines: readonly string[]): JsonItem[] =>
    lines.flatMap((one) => {
      line += 1;
      return one.trim() === '' ? [] : [itemOf(one, line - 1)];
    });
  for await (const piece of text) {
    // A carriage return at the end of a piece may be half of a line end.
    const lines = (rest + piece).split(/\r\n|\n|\r(?!$)/);
    rest = lines.pop()!;
    yield itemsOf(lines);
    if (rest.length > MAX_ROW_BYTES) refuseLongRow(line);
  }
  yield itemsOf([rest]);
}

/** Objects that may span lines. Only their brackets are counted here. */
async function* scannedItems(text: AsyncIterable<string>, isList: boolean): AsyncGenerator<JsonItem[]> {
  let list: 'expected' | 'open' | 'closed' | 'none' = isList ? 'expected' : 'none';
  let [line, firstLine, depth] = [1, 1, 0];
  let [isInString, isEscaped] = [false, false];
  let begun = '';
  for await (const piece of text) {
    const items: JsonItem[] = [];
    let begin = 0;
    for (let at = 0; at < piece.length; at++) {
      const char = piece[at]!;
      if (char === '\n') line += 1;
      if (isInString) {
        isInString = isEscaped || char !== '"';
        isEscaped = !isEscaped && char === '\\';
      } else if (depth > 0) {
        if (char === '"') isInString = true;
        else if (char === '{' || char === '[') depth += 1;
        else if ((char === '}' || char === ']') && --depth === 0) {
          items.push(itemOf(begun + piece.slice(begin, at + 1), firstLine));
          begun = '';
        }
      } else if (char === '{' && list !== 'closed') [begin, firstLine, depth] = [at, line, 1];
      else if (char === '[' && list === 'expected') list = 'open';
      else if (char === ']' && list === 'open') list = 'closed';
      else if (!/[\s,]/.test(char))
        refuse(`Each record must be a JSON object, but there is ${JSON.stringify(char)}`, line);
    }
    if (depth > 0) begun += piece.slice(begin);
    if (begun.length > MAX_ROW_BYTES) refuseLongRow(firstLine);
    yield items;
  }
  if (depth > 0 || list === 'open')
    refuse('The JSON ends before its brackets are closed', depth > 0 ? firstLine : line);
}

function refuse(what: string, line: number): never {
  throw errorOf(problemAt('RECORD_JSON', what, { line, column: 1 }));
}

/** The object in a text of JSON. */
export function itemOf(text: string, line: number): JsonItem {
  const place = { line, column: 1 };
  try {
    const value = parse(text.trim());
    const repeated = hasAllMembers(text, value) ? undefined : repeatedName(text);
    if (repeated !== undefined)
      return {
        line,
        problem: problemAt(
          'RECORD_JSON',
          `The name ${JSON.stringify(shown(repeated))} is there twice: remove one`,
          place,
        ),
      };
    if (isObject(value)) return { line, value };
    return { line, problem: problemAt('RECORD_JSON', 'A line must hold one JSON object', place) };
  } catch (error) {
    const what = `This is not JSON: ${shown(error instanceof Error ? error.message : String(error))}`;
    return { line, problem: problemAt('RECORD_JSON', what, place) };
  }
}

/** True if no name of the text is repeated. Each name ends with a quote and a colon, so a repeat leaves fewer members than there are of those. */
function hasAllMembers(text: string, value: unknown): boolean {
  return (text.match(/"\s*:/g)?.length ?? 0) === membersIn(value);
}

/** As `JSON.parse`. It also takes Python's `NaN` and `Infinity`, and keeps the digits of whole numbers that it would round. */
function parse(text: string): unknown {
  const strict = /NaN|Infinity/.test(text) ? text.replace(PYTHON_WORD, jsonWord) : text;
  return parseJson(strict, /(?<![\d.])\d{16}/.test(strict) ? keepDigits : undefined);
}

function jsonWord(word: string): string {
  if (word.startsWith('"')) return word;
  return word === 'NaN' ? 'null' : `"${word}"`;
}

function keepDigits(value: unknown, digits = ''): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(digits) ? digits : value;
}
