/** Lists in the cells of a table: as JSON, or as pandas writes those of Python. */
import type { Json } from '../app/record-format.ts';
import { parseUserJson } from '../json.ts';

/** A text in double quotes is matched too, so that its content stays. */
const PYTHON_PART = /'((?:[^'\\]|\\.)*)('?)|"(?:[^"\\]|\\.)*"?|\b(?:True|False|None|nan)\b/gs;
const JSON_WORDS: Readonly<Record<string, string>> = { True: 'true', False: 'false', None: 'null', nan: 'null' };
const JSON_ESCAPES: Readonly<Record<string, string>> = { '"': '\\"', "\\'": "'" };

function jsonPartOf(part: string, text: string | undefined, closingQuote: string): string {
  if (text === undefined || closingQuote === '') return JSON_WORDS[part] ?? part;
  return `"${text.replace(/\\.|"/gs, (each) => JSON_ESCAPES[each] ?? each)}"`;
}

/** The list of a cell such as `[20, 1]` or `['a', None]`; undefined for any other text. */
export function listIn(cell: string): Json | undefined {
  if (!cell.startsWith('[') || !cell.endsWith(']')) return undefined;
  try {
    return parseUserJson(cell.replace(PYTHON_PART, jsonPartOf)) as Json;
  } catch {
    return undefined;
  }
}
