/**
 * Two stray quotes in one column make one cell of all rows between them. The first of these rows then gets the last one's later cells, such
 * as its amount. That is legal CSV, so only the cell's lines show it: their parts look like the cells around them.
 */
import { type GridBlock, type GridRow, lineAfter, rowAt } from './grid.ts';
import { problemAt } from './problem.ts';

/** Without digits to compare, a cell must have so many lines that are all whole rows, of so many cells. An address has fewer. */
const WITHOUT_DIGITS = { lines: 4, cells: 3 };

/** Gives a problem to each row with a cell whose lines look like rows. `isSpaced`: true if the header has blanks at its delimiters. */
export async function* markingJoinedRows(
  blocks: AsyncIterable<GridBlock>,
  delimiter: string,
  isSpaced: boolean,
): AsyncGenerator<GridBlock> {
  // In other files, the blank behind a comma tells prose from cells.
  const cellsIn = (line: string): string[] => line.split(delimiter).map((cell) => (isSpaced ? cell.trim() : cell));
  for await (const block of blocks) {
    const last = block.count - 1;
    const hasSingleLines = last > 0 && block.lineOf(last) - block.lineOf(0) === last;
    for (let index = hasSingleLines ? last : 0; index <= last; index++) {
      if (index < last && block.lineOf(index + 1) === block.lineOf(index) + 1) continue;
      const row = rowAt(block, index);
      const column = joinedColumnOf(row, cellsIn) + 1;
      if (column === 0) continue;
      const what = `Two quotes join the lines ${row.line} to ${lineAfter(row) - 1}, which look like rows: remove the quotes, or if they are meant, the line breaks between them`;
      block.problems ??= new Map();
      block.problems.set(index, problemAt('RECORD_QUOTE', what, { line: row.line, column }));
    }
    yield block;
  }
}

/** The index of the first cell that holds rows; -1 if none does. */
function joinedColumnOf({ cells }: GridRow, cellsIn: (line: string) => string[]): number {
  const own = cells.map(String);
  return own.findIndex((cell, column) => {
    const lines = cell.split(/[\r\n]+/).map(cellsIn);
    return lines.length > 1 && holdsRows(own, column, lines);
  });
}

/** The first line would end a row, and the last line would begin one. Any of the rows may have a cell too many or too few. */
function holdsRows(own: readonly string[], column: number, lines: readonly string[][]): boolean {
  const first = lines[0]!;
  const last = lines.at(-1)!;
  const inner = lines.slice(1, -1).filter(({ length }) => length === own.length);
  const after = own.length - column - 1;
  const beginning = last.length > column ? last.slice(0, column) : [];
  const ending = first.length > after ? first.slice(first.length - after) : [];
  if (likenessOf(beginning, own, 0) + likenessOf(ending, own, column + 1) > 0) return true;
  if (inner.some((row) => likenessOf(row.with(column, ''), own, 0) > 0)) return true;
  const areWhole = first.length === after + 1 && last.length === column + 1 && inner.length === lines.length - 2;
  return areWhole && lines.length >= WITHOUT_DIGITS.lines && own.length >= WITHOUT_DIGITS.cells;
}

/** Compares with the cells of `own` from `at` on. Equal patterns with digits count 1, and digits on only one side count −1. */
function likenessOf(cells: readonly string[], own: readonly string[], at: number): number {
  return cells.reduce((sum, cell, i) => {
    const patterns = [cell, own[at + i]!].map(patternOf);
    if (patterns.includes('')) return sum;
    const withDigits = patterns.filter((pattern) => pattern.includes('9')).length;
    return sum + (withDigits === 1 ? -1 : Number(withDigits === 2 && patterns[0] === patterns[1]));
  }, 0);
}

/** Each number becomes 9, and each word becomes a. */
function patternOf(cell: string): string {
  return cell.replace(/-?\d[\d.,]*/g, '9').replace(/\p{L}+/gu, 'a');
}
