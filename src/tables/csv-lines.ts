/** Splits the rows of CSV that can be read in only one way, several times as fast as csv-parse. That library reads all other rows. */
import { lineEnds } from './encoding.ts';
import { type GridRow, isBlank } from './grid.ts';

const QUOTE = 0x22;
const RETURN = 0x0d;
const LINE_FEED = 0x0a;
/** An unfinished row is scanned again with each piece of text, so a longer one is left to the library. */
const MAX_UNFINISHED = 65_536;

export class PlainLines {
  /** True once {@link rest} begins with a row that the library must read. */
  isUnsure = false;
  /** The text behind the last row, and its line. */
  rest = '';
  line: number;
  /** Characters in the pieces since the last one in which a row ended. */
  pending = 0;
  readonly #delimiter: number;
  readonly #keepsBlanks: boolean;

  /** `keepsBlanks`: true if the blanks around a cell may be a part of it. */
  constructor(delimiter: string, firstLine: number, keepsBlanks: boolean) {
    this.#delimiter = delimiter.charCodeAt(0);
    this.line = firstLine;
    this.#keepsBlanks = keepsBlanks;
  }

  /** The rows that end in this piece, apart from blank ones. */
  rowsIn(piece: string): GridRow[] {
    // Unlike +, join makes one flat text, whose characters are quicker to read.
    const text = [this.rest, piece].join('');
    const rows: GridRow[] = [];
    let from = 0;
    for (;;) {
      const row = { line: this.line, cells: [] };
      const end = this.#split(text, from, row.cells);
      if (end < 0) break;
      if (row.cells[0] !== '' || !isBlank(row)) rows.push(row);
      from = end;
    }
    this.rest = text.slice(from);
    this.pending = from > 0 ? 0 : this.pending + piece.length;
    this.isUnsure ||= this.rest.length > MAX_UNFINISHED;
    return rows;
  }

  /** Adds the cells of one row. Returns the start of the next row, or -1 if this one is unfinished or unusual. */
  #split(text: string, from: number, cells: string[]): number {
    const delimiter = this.#delimiter;
    let lines = 1;
    for (let at = from; at < text.length; at++) {
      const start = at;
      const isQuoted = text.charCodeAt(at) === QUOTE;
      const closed = isQuoted ? afterQuotes(text, at) : at;
      let char = 0;
      for (at = closed; at < text.length; at++) {
        char = text.charCodeAt(at);
        if (char === delimiter || char === LINE_FEED || char === RETURN) break;
      }
      // A line feed may follow a carriage return in the next piece.
      if (at >= text.length - (char === RETURN ? 1 : 0)) break;
      const cell = isQuoted ? text.slice(start + 1, at - 1).replaceAll('""', '"') : this.#bareCell(text, start, at);
      this.isUnsure = cell === undefined || (isQuoted && at > closed);
      if (this.isUnsure) break;
      if (isQuoted) lines += lineEnds(cell!);
      cells.push(cell!);
      if (char === delimiter) continue;
      this.line += lines;
      return char === RETURN && text.charCodeAt(at + 1) === LINE_FEED ? at + 2 : at + 1;
    }
    return -1;
  }

  /** A cell that does not begin with a quote. Undefined if its outer blanks may matter. */
  #bareCell(text: string, from: number, to: number): string | undefined {
    const written = text.slice(from, to);
    if (from === to || (isVisible(text.charCodeAt(from)) && isVisible(text.charCodeAt(to - 1)))) return written;
    const cell = written.trim();
    return cell !== written && (this.#keepsBlanks || cell.startsWith('"')) ? undefined : cell;
  }
}

function isVisible(char: number): boolean {
  return char > 0x20 && char < 0x7f;
}

/** The place behind the quote that closes the one at `from`; the end of the text if there is none. */
function afterQuotes(text: string, from: number): number {
  let at = text.indexOf('"', from + 1);
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2);
  return at < 0 ? text.length : at + 1;
}
