/** Lists and objects in the cells of a table: as JSON, or as pandas writes those of Python. */
import type { Json } from '../app/record-format.ts';
import { parseUserJson } from '../common/json.ts';

/** A text in double quotes is matched too, so that its content stays. */
const PYTHON_PART = /'((?:[^'\\]|\\.)*)('?)|"(?:[^"\\]|\\.)*"?|\b(?:True|False|None|NULL|nan)\b/gs;
const JSON_WORDS: Readonly<Record<string, string>> = {
  True: 'true',
  False: 'false',
  None: 'null',
  NULL: 'null',
  nan: 'null',
};
const JSON_ESCAPES: Readonly<Record<string, string>> = { '"': '\\"', "\\'": "'" };

export const LIST_ADVICE = 'write them as JSON, such as ["a", 1] or {"a": 1}, or save the table as Parquet';

function jsonPartOf(part: string, text: string | undefined, closingQuote: string): string {
  if (text === undefined || closingQuote === '') return JSON_WORDS[part] ?? part;
  return `"${text.replace(/\\.|"/gs, (each) => JSON_ESCAPES[each] ?? each)}"`;
}

/** True for an object, and for a list in any spelling, such as `[tv, book]`, `[1 2]`, `(1, 2)` or `{a,b}`. False for `(not set)` and `{id}`. */
export function isBracketed(written: string): boolean {
  const cell = written.trim();
  const ends = `${cell[0]}${cell.at(-1)}`;
  return ends === '[]' || (['()', '{}'].includes(ends) && (cell.includes(',') || listIn(cell) !== undefined));
}

/** The list that a path such as `legs.1` reads; any other path stays as it is. */
export function listOfPath(path: string): string {
  return path.replace(/\.(?:\d+|length)(?:\..*)?$/s, '');
}

/** The list or object of a cell such as `[20, 1]`, `['a', None]` or `{"a": 1}`; undefined for any other text. */
export function listIn(written: string): Json | undefined {
  const cell = written.trim();
  if (!/^(?:\[|\{\s*["'}])/.test(cell) || !/[\]}]$/.test(cell)) return undefined;
  try {
    return parseUserJson(cell.replace(PYTHON_PART, jsonPartOf)) as Json;
  } catch {
    return undefined;
  }
}
