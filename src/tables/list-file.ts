/** Reads one column of a table as the entries of a list. */

import { isPqError, UsageError } from '../errors.ts';
import { MAX_LIST_BYTES, MAX_LIST_ENTRIES } from '../records/rules/limits.ts';
import type { ListPacker } from '../records/rules/list-packer.ts';
import { extentOf, type GridRow, headerIndex } from './grid.ts';
import { ListLines } from './list-lines.ts';
import { errorOf, listed, quoted } from './problem.ts';
import { valueIn } from './row.ts';
import { openTable, type Table } from './table.ts';

export interface ListFile {
  readonly file: string;
  /** A name, or a place from 1 on. */
  readonly column?: string | number | undefined;
  readonly sheet?: string | undefined;
  /** Names that its column may have: that of the list, and those of the fields that rules look up. */
  readonly names: readonly string[];
}

/** The beginning of the page with which a server refuses a download. */
const MARKUP = /^\s*<(?:[!?]|(?:html|head|body)\b)/i;
const HEADER_WORD =
  '(?:id|name|number|account|iban|card|customer|terminal|merchant|payee|country|code|domain|address|e-?mail|entry|value)';
/** The word must stand apart, or a first entry such as Rashid would be lost. */
const USUAL_HEADER = new RegExp(`^(?:[a-z]+[ _-]|user|device|${HEADER_WORD})?${HEADER_WORD}s?$`, 'i');
/** Cells in which an export has lost the entry. */
const LOST = /^(?:|NaN|#N\/A|#[A-Z/0]+[!?]|#{3,})$/;
/** The empty cell of OFAC's sanctions lists. */
const OFAC_NULL = '-0-';
/** A file with so many whole rows was written by a program. */
const MIN_PUBLISHED_ROWS = 100;
/** The columns of a file without a header. Its rows may end with a delimiter. */
const [ENTRIES, REST] = ['entries', 'rest'];

/**
 * A single column may lack a header. A lost entry does more harm than an extra one, so the first row is an entry unless it is a known name.
 * Returns remarks on the file. Throws `CONFIG_LIST`, and the errors of reading a table.
 */
export async function readListFile(source: ListFile, packer: ListPacker): Promise<string[]> {
  const { file, sheet, names } = source;
  const column = source.column?.toString();
  const isKnown = (name: string): boolean => names.some((each) => each.toLowerCase() === name.toLowerCase());
  const isUsual = (name: string): boolean =>
    isKnown(name) || USUAL_HEADER.test(name.replace(/([a-z])([A-Z])/, '$1 $2'));
  const isHeader = (name: string): boolean => column !== undefined || isUsual(name);
  const lines = new ListLines(column === undefined ? isKnown : (name) => name === column, column !== undefined);
  let isCsv = false;
  let firstEntry: string | undefined;
  /** The line at which the entries begin, if `column` is a place. */
  let placedFrom: number | undefined;
  const applies = (rows: readonly GridRow[]): boolean => {
    isCsv = true;
    const top = rows[headerIndex(rows)]!;
    if (column !== undefined && isPlace(column, top)) {
      headless.names = top.cells.map((_, i) => String(i + 1));
      placedFrom = isUsual(String(top.cells[Number(column) - 1])) ? top.line + 1 : 1;
      return true;
    }
    const first = String(rows[0]!.cells[0]);
    if (MARKUP.test(first)) throw new UsageError('CONFIG_LIST', 'It is a web page, and no table: fetch it again.');
    if (rows.every((row) => extentOf(row) === 1) && !isHeader(first)) firstEntry = first;
    return firstEntry !== undefined;
  };
  const headless = { names: [ENTRIES, REST], applies };
  let table: Table;
  try {
    const limits = { bytes: MAX_LIST_BYTES, rows: MAX_LIST_ENTRIES };
    const prepareCsv = lines.cleaned.bind(lines);
    table = await openTable(file, {
      expects: () => 'text',
      limits,
      headless,
      prepareCsv,
      keepsDecisions: true,
      ...(sheet && { sheet }),
    });
  } catch (error) {
    if (!isPqError(error, 'RECORD_NONE')) throw error;
    if (isCsv || lines.hasComments) return [`It has only ${isCsv ? 'a header' : 'comments'}, and no entries.`];
    // A file without a header may be a copy that has only begun.
    throw new UsageError(
      'CONFIG_LIST',
      'It has no entries. For an empty list, write a CSV file with the one line "id".',
    );
  }
  const isHeadless = firstEntry !== undefined;
  const chosen = isHeadless ? ENTRIES : columnOf(table, column, isKnown);
  if (!isCsv && table.columns.length === 1 && table.columns[0]!.column > 0 && !isHeader(chosen)) {
    firstEntry = chosen;
    packer.add(chosen, 'The first row');
  }
  const lost = { count: 0, firstLine: 0 };
  const lastColumn = table.columns.at(-1)!.name;
  let wholeRows = 0;
  let isLastWhole = true;
  for await (const row of table.rows()) {
    isLastWhole = lastColumn in row.data;
    wholeRows += Number(isLastWhole);
    const problem = row.problems.find(({ field }) => field === null || field === chosen);
    if (problem !== undefined) throw errorOf(problem);
    if (isHeadless && REST in row.data)
      throw new UsageError('CONFIG_LIST', `Line ${row.line} has two cells: put its entry in quotes.`);
    const entry = valueIn(row, chosen) ?? '';
    if (placedFrom !== undefined && (row.line < placedFrom || entry === OFAC_NULL)) continue;
    if (typeof entry === 'string' && LOST.test(entry) && lost.count++ === 0) lost.firstLine = row.line;
    packer.add(entry, `Line ${row.line}`);
  }
  if (placedFrom !== undefined && !isLastWhole && wholeRows === table.count - 1 && wholeRows >= MIN_PUBLISHED_ROWS)
    throw new UsageError('CONFIG_LIST', 'Only its last row lacks cells, so the file seems cut off: fetch it again.');
  const notes = [...table.notes, ...packer.takeNotes()];
  if (lines.hasCommentedRow)
    notes.push('A row begins like a comment, but has cells, so its entry counts. To remove an entry, delete its row.');
  if (lost.count > 0)
    notes.push(
      `In ${lost.count} of ${table.count} rows, the entry is empty or an error, first in line ${lost.firstLine}.`,
    );
  if (firstEntry === undefined || /^\S*[\d@.:]\S*$|^\d+\.\d/.test(firstEntry)) return notes;
  const note = `Its first row, ${quoted(firstEntry)}, counts as an entry. If it is a header, write {file: FILE, column: NAME}.`;
  return [...notes, note];
}

/** A header may have a number as a name. A number in the first cell rather counts the rows, unless the next column goes on counting. */
function isPlace(column: string, { cells }: GridRow): boolean {
  const isName = cells.includes(column, cells[1] === String(Number(column) + 1) ? 0 : 1);
  return /^[1-9]\d*$/.test(column) && Number(column) <= cells.length && !isName;
}

function columnOf(table: Table, named: string | undefined, isKnown: (name: string) => boolean): string {
  if (named !== undefined) table.require(named);
  const all = table.columns.map(({ name }) => name);
  const [only, other] = all.length === 1 ? all : all.filter((name) => (named ? name === named : isKnown(name)));
  if (only !== undefined && other === undefined) return only;
  const message = `It has the columns ${listed(all)}. Name the one with the entries: {file: FILE, column: NAME}. In CSV without a header, write its number.`;
  throw new UsageError('CONFIG_LIST', message);
}
