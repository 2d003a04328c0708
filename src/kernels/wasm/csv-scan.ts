/** Splits CSV that can be read in only one way, with `assembly/csv-scan.ts`. Its twin is csv-parse, in `src/tables/csv-parser.ts`. */
import type { WasmInstance } from './instance.ts';

const QUOTE = 0x22;
const LINE_FEED = 0x0a;
/** The words of a row's entry. */
const ROW = { FIRST: 0, CELLS: 1, LINE: 2, WIDTH: 3 } as const;
const MARK_BITS = { point: 2, comma: 4 } as const;
const NO_NUMBERS = new Float64Array(0);

/** True if a cell without quotes keeps its outer blanks. */
export type KeepsBlanks = (written: string, column: number) => boolean;

/** It has the form of `Cells` in `src/tables/grid.ts`. */
interface ScannedColumn {
  readonly numbers: Float64Array;
  readonly codes: Int32Array | undefined;
  readonly words: readonly string[];
  readonly marks: { readonly point: number; readonly comma: number; readonly ambiguousRow: number };
}

/** Holds one piece of text, and its rows that are not blank. Rows and columns count from 0. */
export class CsvScan {
  count = 0;
  /** The text behind the last row, the lines before it, and whether it begins with a row that can be read in several ways. */
  end = { rest: '', lines: 0, isUnsure: false };
  readonly #core: WasmInstance;
  readonly #delimiter: number;
  readonly #keepsBlanks: KeepsBlanks;
  #text = '';
  #bytes: Buffer = Buffer.alloc(0);
  #isAscii = true;
  #from = 0;
  #starts = 0;
  #rows = 0;

  constructor(core: WasmInstance, delimiter: string, keepsBlanks: KeepsBlanks) {
    this.#core = core;
    this.#delimiter = delimiter.charCodeAt(0);
    this.#keepsBlanks = keepsBlanks;
  }

  split(text: string): void {
    const core = this.#core;
    const result = core.heapBase;
    const from = result + 16;
    // For each character: 3 bytes, 2 starts, and a row with its entry, number, code, first row and up to 4 slots.
    core.reserve(from + 56 * (text.length + 64));
    this.#bytes = Buffer.from(core.u8.buffer);
    const end = from + this.#bytes.write(text, from, 3 * text.length);
    this.#bytes[end] = LINE_FEED;
    this.#text = text;
    this.#from = from;
    this.#isAscii = end - from === text.length;
    this.#starts = (end + 48) >> 2;
    this.#rows = this.#starts + 2 * text.length + 16;
    const all = core.exports.csvSplit(from, end, this.#delimiter, 4 * this.#starts, 4 * this.#rows, result);
    const [rest, lines, unsure] = core.i32.subarray(result / 4);
    this.end = { rest: this.#textAt(rest!, end), lines: lines!, isUnsure: unsure === 1 };
    this.count = 0;
    for (let row = 0; row < all; row++) {
      if (this.#isBlank(row)) continue;
      const entry = this.#rows + ROW.WIDTH * row;
      if (this.count++ < row) core.i32.copyWithin(this.#rows + ROW.WIDTH * (this.count - 1), entry, entry + ROW.WIDTH);
    }
  }

  #entry(row: number, word: number): number {
    return this.#core.i32[this.#rows + ROW.WIDTH * row + word]!;
  }

  #startOf(row: number, column: number): number {
    return this.#core.i32[this.#starts + this.#entry(row, ROW.FIRST) + column]!;
  }

  /** The lines of the piece before a row. */
  linesBefore(row: number): number {
    return this.#entry(row, ROW.LINE);
  }

  widthOf(row: number): number {
    return this.#entry(row, ROW.CELLS);
  }

  /** The most bytes that columns `from` … `to` − 1 have in any row, with their quotes and delimiters. */
  longest(from: number, to: number): number {
    const { i32 } = this.#core;
    let longest = 0;
    for (let row = 0, entry = this.#rows; row < this.count; row++, entry += ROW.WIDTH) {
      const first = this.#starts + i32[entry + ROW.FIRST]!;
      const width = i32[entry + ROW.CELLS]!;
      if (from < width) longest = Math.max(longest, i32[first + Math.min(to, width)]! - i32[first + from]!);
    }
    return longest;
  }

  cellAt(row: number, column: number): string {
    if (column >= this.#entry(row, ROW.CELLS)) return '';
    const from = this.#startOf(row, column);
    const to = this.#startOf(row, column + 1) - 1;
    if (this.#bytes[from] === QUOTE) return this.#textAt(from + 1, to - 1).replaceAll('""', '"');
    const written = this.#textAt(from, to);
    if (from === to || (isVisible(this.#bytes[from]!) && isVisible(this.#bytes[to - 1]!))) return written;
    return this.#keepsBlanks(written, column) ? written : written.trim();
  }

  /** Without `marks`, each cell is a word. With them, a cell is a number if it is plainly whole, or has one of these marks. */
  column(index: number, marks: readonly (keyof typeof MARK_BITS)[] | undefined): ScannedColumn {
    const { count } = this;
    const { exports, i32, f64, heapBase } = this.#core;
    const numbers = (this.#rows + ROW.WIDTH * count + 1) >> 1;
    const codes = 2 * (numbers + count);
    const firsts = codes + count;
    const size = exports.csvColumn(
      4 * this.#starts,
      4 * this.#rows,
      count,
      index,
      marks?.reduce((bits, mark) => bits | MARK_BITS[mark], 1) ?? 0,
      8 * numbers,
      4 * codes,
      4 * firsts,
      4 * (firsts + count + 1),
      33 - Math.clz32(count),
      heapBase,
    );
    const result = heapBase / 4;
    const words = new Array<string>(size).fill('');
    for (let code = 1; code < size; code++) words[code] = this.cellAt(i32[firsts + code]!, index);
    return {
      numbers: i32[result + 3] === 0 ? NO_NUMBERS : f64.slice(numbers, numbers + count),
      codes: i32[result + 3] === count ? undefined : i32.slice(codes, codes + count),
      words,
      marks: { point: i32[result]!, comma: i32[result + 1]!, ambiguousRow: i32[result + 2]! },
    };
  }

  #isBlank(row: number): boolean {
    const start = this.#startOf(row, 0);
    const first = this.#bytes[this.#bytes[start] === QUOTE ? start + 1 : start]!;
    if (isVisible(first) && first !== QUOTE && first !== this.#delimiter) return false;
    for (let column = 0; column < this.#entry(row, ROW.CELLS); column++)
      if (this.cellAt(row, column) !== '') return false;
    return true;
  }

  #textAt(from: number, to: number): string {
    return this.#isAscii
      ? this.#text.slice(from - this.#from, to - this.#from)
      : this.#bytes.toString('utf8', from, to);
  }
}

function isVisible(char: number): boolean {
  return char > 0x20 && char < 0x7f;
}
