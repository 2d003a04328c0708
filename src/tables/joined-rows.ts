/** Two stray quotes in one column make one cell of all rows between them. That is legal CSV, so only the shape of the cell shows it. */
import type { GridBlock } from './grid.ts';

/** In a narrower table, an ordinary text often has one delimiter for each line. */
const MIN_WIDTH = 3;

/** Passes the blocks on, and adds a note on the first cell whose lines look like rows. */
export async function* notingJoinedRows(
  blocks: AsyncIterable<GridBlock>,
  delimiter: string,
  notes: string[],
): AsyncGenerator<GridBlock> {
  let note: string | undefined;
  for await (const block of blocks) {
    const last = block.count - 1;
    const hasSingleLines = last > 0 && block.lineOf(last) - block.lineOf(0) === last;
    for (let row = hasSingleLines ? last : 0; row <= last; row++)
      if (row === last || block.lineOf(row + 1) > block.lineOf(row) + 1) note ??= noteOn(block, row, delimiter);
    yield block;
  }
  if (note !== undefined && !notes.includes(note)) notes.unshift(note);
}

function noteOn(block: GridBlock, row: number, delimiter: string): string | undefined {
  const width = block.widthOf(row);
  if (width < MIN_WIDTH) return undefined;
  for (let column = 0; column < width; column++) {
    const cell = String(block.cellAt(row, column));
    const further = cell.split(/[\r\n]+/).length - 1;
    if (further > 0 && cell.split(delimiter).length - 1 === further * (width - 1))
      return `The quoted cell in line ${block.lineOf(row)}, column ${column + 1}, has ${further + 1} lines that look like rows, but they are read as one row. If its quotes are strays, remove them.`;
  }
  return undefined;
}
