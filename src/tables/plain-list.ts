/** Reads a list with `holds` that is no table: plain lines, a JSON array, a hosts file, or an ad blocker's hosts. */
import { UsageError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';
import { holdsSites, type ListType } from '../records/rules/entry-list.ts';
import { ipRangeOf } from '../records/rules/ip-ranges.ts';
import { SAMPLE_ROWS } from './grid.ts';
import { MAX_ROW_BYTES, refuseLongRow } from './limits.ts';
import type { ListCells } from './list-cells.ts';
import {
  BLOCKED_HOST,
  type Cutter,
  commentOf,
  cutLine,
  DELIMITER,
  hostsIn,
  LOCAL_LINE,
  withoutRemark,
} from './list-lines.ts';

export const JSON_ARRAY = /^\s*\[\s*(?:"|\d+\s*(?:,|\]\s*$))/;
const JSON_VALUE = /"(?:[^"\\]|\\.)*"|[^\s,[\]]+/g;
/** The reader of tables takes JSON objects, and refuses XML and web pages. */
const OBJECTS_OR_MARKUP = /^\s*(?:<|\{\s*"|\[\s*[{\]])/;
/** Cells in which an export has lost the entry. */
export const LOST = /^(?:|NaN|#N\/A|#[A-Z/0]+[!?]|#{3,})$/;
const QUOTED = /^"((?:[^"]|"")*)"$/;
/** `Doe, Jane` is one cell. */
const CELLS = /^(?:"[^"]*"|[^"])*?(?:[;|\t]|,(?! ))./;
/** Published names have `CO.,LTD`, and ids have `auth|1`. */
const SECOND_CELL = { names: /[\t;|]|[a-z],\S/, ids: /[\t;,]/ };

/** Returns false, and adds nothing, for a table or a text without entries. Throws `CONFIG_LIST`, and `SyntaxError` for wrong JSON. */
export function readPlainList(
  text: string,
  cells: ListCells,
  isUsual: (cell: string) => boolean,
  column?: string,
): boolean {
  const { packer, sign } = cells;
  const holds = packer.holds!;
  const { cutRemark } = packer;
  const isHeader =
    column === undefined ? isUsual : (cell: string): boolean => cell.toLowerCase() === column.toLowerCase();
  if (column !== undefined && !isHeader(rowsOf(text, holds).find(Boolean) ?? '')) return false;
  const isJson = JSON_ARRAY.test(text);
  if (isJson) requireScalars(parseJson(text.trim()) as unknown[]);
  else if (OBJECTS_OR_MARKUP.test(text) || isTable(text, holds, isHeader, cutRemark, sign)) return false;
  const entriesIn = isJson ? jsonEntriesIn : lineReader(holds, isHeader, cutRemark);
  let number = 0;
  for (const line of linesOf(text)) {
    const place = `Line ${++number}`;
    if (!isJson && line.length > MAX_ROW_BYTES) refuseLongRow(number);
    const isPlain = !isJson && !QUOTED.test(cellOf(line));
    const pieces =
      sign === undefined || isJson || /^"/.test(line) || commentOf(holds).test(line) ? [line] : line.split(sign);
    for (const [i, entry] of pieces.flatMap((piece) => entriesIn(piece.trim(), place)).entries())
      cells.add(entry, i === 0 ? place : `${place} (entry ${i + 1})`, isPlain);
  }
  return true;
}

/** A spreadsheet may end each row with delimiters. */
const cellOf = (line: string): string => line.replace(/(?<![,;])[,;]+$/, '');

/** A delimiter in a comment or in brackets begins no cell. */
const withoutAside = (line: string): string => line.replace(/(?<!\s)\s+(?:#|\/\/)\s.*|\s\([^()]*\)/g, '');

function linesOf(text: string): IteratorObject<string> {
  return text.matchAll(/([^\r\n]*)(?:\r\n?|\n|$)/g).map(([, line]) => line!.trim());
}

function rowsOf(text: string, holds: ListType): IteratorObject<string> {
  return linesOf(text).filter((line) => line !== '' && !commentOf(holds).test(line));
}

function requireScalars(values: readonly unknown[]): void {
  const wrong = values.findIndex((value) => typeof value !== 'string' && !Number.isInteger(value));
  if (wrong >= 0) throw new UsageError('CONFIG_LIST', `Value ${wrong + 1} of its array is no text.`);
}

/** A number keeps all its digits. */
function jsonEntriesIn(line: string): unknown[] {
  return Array.from(line.matchAll(JSON_VALUE), ([value]) => (value.startsWith('"') ? parseJson(value) : value));
}

function isTable(
  text: string,
  holds: ListType,
  isHeader: (cell: string) => boolean,
  cut?: Cutter,
  sign?: string,
): boolean {
  const bare = (row: string): string => (cut ? cutLine(row, cut) : withoutRemark(row));
  const rows = rowsOf(text, holds).take(SAMPLE_ROWS).map(bare).toArray();
  const hasHeader = (row: string): boolean =>
    !hostsIn(row) && row.split(DELIMITER).some((cell) => isHeader(cell.replaceAll('"', '').trim()));
  if (rows.length === 0 || (hasHeader(rows[0]!) && (rows.length === 1 || DELIMITER.test(rows[0]!)))) return true;
  // A row with several cells is refused as a host or an address, but it could pass as a URL or a name. A lone header
  // shows a single column, unless it is the title above another header.
  if (holds === 'hosts' || holds === 'addresses' || hasHeader(rows[0]!))
    return rows.some((row) => CELLS.test(row) && hasHeader(row));
  const hasCells = (row: string): boolean => CELLS.test(withoutAside(sign ? row.replaceAll(sign, ' ') : row));
  return 2 * rows.filter(hasCells).length > rows.length + Number(holds === 'urls');
}

function lineReader(
  holds: ListType,
  isHeader: (cell: string) => boolean,
  cut?: Cutter,
): (line: string, place: string) => string[] {
  let isHostsFile = false;
  let hasHeader: boolean | undefined;
  return (whole, place) => {
    if (whole === '' || commentOf(holds).test(whole)) return [];
    const line = cut ? cutLine(whole, cut) : whole;
    const cell = cellOf(line);
    const [, quoted] = QUOTED.exec(cell) ?? [];
    const isFirst = hasHeader === undefined;
    hasHeader ??= isHeader(quoted ?? cell);
    if (isFirst && hasHeader) return [];
    if (quoted !== undefined) return [quoted.replaceAll('""', '"')];
    // A header shows that the file is CSV, in which a comma begins another cell.
    if (hasHeader) wholeEntry(cell, /,\S/, place);
    if (!holdsSites(holds)) return [wholeEntry(cut ? cell : withoutRemark(cell), SECOND_CELL[holds], place)];
    isHostsFile ||= LOCAL_LINE.test(line);
    const hosts = holds === 'hosts' ? hostsIn(line) : undefined;
    if (hosts !== undefined && (isHostsFile || hosts.length > 0)) return hosts;
    return sitesIn(line, holds, cut !== undefined);
  };
}

/** `isCut`: the line has lost its remark already. */
function sitesIn(line: string, holds: ListType, isCut: boolean): string[] {
  const cell = cellOf(line);
  const entry = isCut ? cell : cell.split(holds === 'addresses' ? /#|\s;/ : /\s[#;]/, 1)[0]!.trim();
  // A final comma may belong to the URL or to the file.
  if (holds === 'urls' && entry === cell && cell !== line && cell !== '') return [cell, line];
  const [, blocked] = BLOCKED_HOST.exec(entry) ?? [];
  if (blocked === undefined) return [entry];
  return [ipRangeOf(blocked) ? blocked : `*.${blocked}`];
}

function wholeEntry(entry: string, secondCell: RegExp, place: string): string {
  if (entry === '' || !(secondCell.test(withoutAside(entry)) || LOST.test(entry))) return entry.replaceAll('\t', ' ');
  const message = `${place} has a second cell or a spreadsheet's error. Write one entry in a line, and " # " before a remark. If the entry itself has a delimiter, put it in quotes. If a sign divides entries, name it in split.`;
  throw new UsageError('CONFIG_LIST', message);
}
