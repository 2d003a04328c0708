/** Reads the rows of CSV that the kernel leaves to csv-parse. */
import { CsvError, Parser } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import type { PlainLines } from './csv-lines.ts';
import { lineEnds } from './encoding.ts';
import { type GridRow, isBlank, keepsBlanks, type PaddedTexts } from './grid.ts';
import { MAX_ROW_BYTES, refuseLongRow } from './limits.ts';
import { BACKSLASH_FAULT, errorOf, problemAt, type RowProblem } from './problem.ts';

const DIALECT = {
  record_delimiter: ['\r\n', '\n', '\r'],
  relax_quotes: true,
  relax_column_count: true,
  skip_empty_lines: true,
};

/** Collects the rows that are not blank, with their lines. csv-parse's own count takes a CRLF inside quotes for two lines. */
export class RowParser extends Parser {
  #rows: GridRow[] = [];
  /** The line after the last row, if the file had no empty lines. */
  #line: number;
  /** Characters that were fed since a row ended. */
  #pending = 0;
  /** The bytes from the end of the last row on. csv-parse's own `raw` damages blanks beyond ASCII. */
  #rest = Buffer.alloc(0);
  #restStart = 0;
  /** The line in which they begin; undefined before the first row. */
  #restLine: number | undefined;
  /** The problem of the first row whose end is not certain. */
  #lostAt: RowProblem | undefined;
  readonly #delimiter: string;
  readonly #padded: PaddedTexts;
  /** Finds a blank at either end of a cell. */
  readonly #outerBlank: RegExp;

  constructor(delimiter: string, firstLine: number, padded: PaddedTexts = new Map()) {
    // With `rtrim`, text after a closing quote would stop the parser.
    super({ ...DIALECT, delimiter, ltrim: true });
    this.#delimiter = delimiter;
    this.#padded = padded;
    const blank = `[^\\S\\r\\n${delimiter}]`;
    const edge = `[\\r\\n${delimiter}]`;
    this.#outerBlank = new RegExp(`(?:^|${edge})${blank}|${blank}(?:${edge}|$)`);
    this.#line = firstLine;
    // `feed` returns the error.
    this.on('error', () => {});
  }

  /** Lets `plain` go on, unless the row at which it stopped has not ended yet. */
  handsBack(plain: PlainLines): boolean {
    if (this.#restLine !== undefined) plain.resume(this.#rest.toString(), this.#restLine);
    return this.#restLine !== undefined;
  }

  override push(cells: string[] | null): boolean {
    if (cells === null) return super.push(null);
    const length = this.info.bytes - this.#restStart;
    const row = this.#rowOf(cells, this.#rest.subarray(0, length));
    this.#rest = this.#rest.subarray(length);
    this.#restStart = this.info.bytes;
    this.#line += 1;
    for (const cell of cells) if (cell.includes('\n') || cell.includes('\r')) this.#line += lineEnds(cell);
    this.#restLine = this.#line + this.info.empty_lines;
    this.#pending = 0;
    if (!isBlank(row)) this.#rows.push(row);
    return true;
  }

  #rowOf(loose: string[], raw: Buffer): GridRow {
    const line = this.#line + this.info.empty_lines;
    try {
      // A cell keeps its opening quote if anything follows the closing one, be it only a blank.
      const isPlain = loose.every((cell) => !cell.startsWith('"') && cell === cell.trimEnd());
      const cells = isPlain ? loose : parse(raw, { ...DIALECT, delimiter: this.#delimiter, trim: true }).at(-1)!;
      return { line, cells: this.#padded.size === 0 ? cells : this.#withBlanks(cells, raw) };
    } catch (error) {
      if (!(error instanceof CsvError)) throw error;
      const problem = quoteProblemOf(error, line, raw);
      const text = raw.toString().trim();
      if (lineEnds(text) > 0 || text.split('"').length % 2 === 0) this.#lostAt ??= problem;
      return { line, cells: loose, problem };
    }
  }

  /** pandas writes a text with outer blanks without quotes. So the row is parsed again, with its blanks. */
  #withBlanks(cells: string[], raw: Buffer): string[] {
    if (!this.#outerBlank.test(raw.toString())) return cells;
    const options = { ...DIALECT, delimiter: this.#delimiter, skip_records_with_error: true };
    const written: string[] | undefined = parse(raw, options).at(-1);
    if (written?.length !== cells.length) return cells;
    // Blanks around a quoted cell are no part of it.
    return written.map((text, i) =>
      text.trim() === cells[i] && keepsBlanks(text, this.#padded.get(i)) ? text : cells[i]!,
    );
  }

  /** Parses a piece of text; null ends the text. Returns the error of csv-parse, if there is one. */
  feed(piece: string | null): Promise<unknown> {
    const emptyLines = this.info.empty_lines;
    if (piece !== null) this.#rest = Buffer.concat([this.#rest, Buffer.from(piece)]);
    this.#pending += piece?.length ?? 0;
    return new Promise((resolve) => {
      const done = (error?: unknown): void => {
        if (this.info.empty_lines > emptyLines) this.#pending = 0;
        resolve(error);
      };
      if (piece === null) this.end(done);
      else this.write(piece, done);
    });
  }

  /** Throws for an error of `feed`, and for a row that does not end. If a quote lacks its partner in its line, nobody can tell where the next row begins. */
  check(error: unknown): void {
    const line = this.#line + this.info.empty_lines;
    if (this.#lostAt) throw errorOf(this.#lostAt);
    if (error instanceof CsvError) throw errorOf(quoteProblemOf(error, line, this.#rest));
    if (error) throw error;
    if (this.#pending > MAX_ROW_BYTES) refuseLongRow(line);
  }

  takeRows(): GridRow[] {
    const rows = this.#rows;
    this.#rows = [];
    return rows;
  }
}

function quoteProblemOf({ code, index }: CsvError, line: number, raw: Buffer): RowProblem {
  const place = { line, column: Number(index) + 1 };
  if (raw.includes('\\"')) return problemAt('RECORD_QUOTE', BACKSLASH_FAULT, place);
  const fault = code === 'CSV_QUOTE_NOT_CLOSED' ? 'A quote is never closed' : 'There is text after a closing quote';
  const advice = 'put the whole cell in quotes, and write each quote inside of it twice';
  return problemAt('RECORD_QUOTE', `${fault}: ${advice}`, place);
}
