/** Two stray quotes in one column make one cell of all rows between them. That is legal CSV, so only the shape of the cell shows it. */
import { type GridBlock, type GridRow, lineAfter, rowAt } from './grid.ts';
import { problemAt } from './problem.ts';

/** In a narrower table, an ordinary text often has one delimiter for each line. */
const MIN_WIDTH = 3;
/** An address has at most so many lines, and its delimiters may fit by chance. */
const ADDRESS_LINES = 3;

/** Gives a problem to each row with a cell whose lines look like rows. */
export async function* markingJoinedRows(
  blocks: AsyncIterable<GridBlock>,
  delimiter: string,
): AsyncGenerator<GridBlock> {
  for await (const block of blocks) {
    const last = block.count - 1;
    const hasSingleLines = last > 0 && block.lineOf(last) - block.lineOf(0) === last;
    for (let index = hasSingleLines ? last : 0; index <= last; index++) {
      if (index < last && block.lineOf(index + 1) === block.lineOf(index) + 1) continue;
      const row = rowAt(block, index);
      const column = row.cells.findIndex((_, i) => holdsRows(row, i, delimiter)) + 1;
      if (column === 0) continue;
      const what = `Two quotes join the lines ${row.line} to ${lineAfter(row) - 1}, which look like rows: remove the quotes, or if they are meant, the line breaks between them`;
      block.problems ??= new Map();
      block.problems.set(index, problemAt('RECORD_QUOTE', what, { line: row.line, column }));
    }
    yield block;
  }
}

function holdsRows({ cells }: GridRow, column: number, delimiter: string): boolean {
  const lines = String(cells[column]).split(/[\r\n]+/);
  if (lines.length === 1 || cells.length < MIN_WIDTH) return false;
  const rows: readonly unknown[][] = lines.map((line) => line.split(delimiter));
  rows[0]!.unshift(...cells.slice(0, column));
  rows.at(-1)!.push(...cells.slice(column + 1));
  if (rows.some(({ length }) => length !== cells.length)) return false;
  return lines.length > ADDRESS_LINES || areAlike(rows[0]!.toSpliced(column, 1), rows.at(-1)!.toSpliced(column, 1));
}

/** True if more columns have digits in both rows than in only one. An empty cell says nothing. */
function areAlike(one: readonly unknown[], other: readonly unknown[]): boolean {
  const counts = one.map((cell, i) =>
    cell === '' || other[i] === '' ? 0 : [cell, other[i]].filter((each) => /\d/.test(String(each))).length,
  );
  return counts.filter((count) => count === 2).length > counts.filter((count) => count === 1).length;
}
