/** The CSV that `pq propose` writes: one row for each row of the input. A later run reads it to continue. */
import {
  closeSync,
  createReadStream,
  fsyncSync,
  openSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { pipeline } from 'node:stream';
import { CsvError, parse } from 'csv-parse';
import { stringify } from 'csv-stringify/sync';
import { UsageError } from '../exit.ts';
import { requireFolderOf } from '../files.ts';
import type { TableRecords } from './records.ts';

const COLUMNS = [
  'key',
  'id',
  'accepted',
  'decision',
  'reason',
  'confidence',
  'time',
  'verified',
  'line',
  'winner',
  'salt',
  'expireTime',
] as const;
const HEADER = `${COLUMNS.join(',')}\n`;
/** No row of an output is longer. */
const MAX_ROW_BYTES = 4096;

/** One row. A cell that is absent is empty. */
export type Cells = { readonly [Name in (typeof COLUMNS)[number]]?: string };

export interface Output {
  write(rows: readonly Cells[]): void;
  /** `isWhole`: every row was written. Returns the file that has the rows; undefined for standard output. */
  close(isWhole: boolean): string | undefined;
}

function textOf(rows: readonly Cells[]): string {
  return stringify([...rows], { columns: [...COLUMNS], escape_formulas: true });
}

/** `print` gets the text. */
export function printedOutput(print: (text: string) => void): Output {
  print(HEADER);
  return { write: (rows) => print(textOf(rows)), close: () => undefined };
}

/** The file of `--out`. The rows of an earlier run stay in it until the new ones are complete. */
export class OutputFile {
  readonly #path: string;
  readonly #hasRows: boolean;

  /** Throws `FILE_OUT` for a path that must not be replaced, and the system's errors. */
  constructor(path: string, input: string) {
    const stat = statSync(path, { throwIfNoEntry: false });
    const source = input === '-' ? undefined : statSync(input, { throwIfNoEntry: false });
    if (stat !== undefined && (!stat.isFile() || (stat.dev === source?.dev && stat.ino === source.ino))) {
      const what = stat.isFile() ? 'is the input' : 'is no ordinary file';
      throw new UsageError('FILE_OUT', `${path} ${what}: name another file with --out.`, { path });
    }
    this.#path = stat === undefined ? path : realpathSync(path);
    this.#hasRows = stat !== undefined && stat.size > 0;
    requireFolderOf(this.#path);
  }

  /** Throws `FILE_OUT` unless the rows of the file are the first rows of this table. So no id of another run is lost. */
  async requireOf(records: TableRecords): Promise<void> {
    if (!this.#hasRows) return;
    const own = records.all();
    try {
      for await (const { key } of this.earlier()) {
        const next = await own.next();
        // A key that looks like a formula was written with an apostrophe.
        if (next.done !== true && (key === next.value.record.key || key === `'${next.value.record.key}`)) continue;
        const message = `${this.#path} has the decisions on other rows or keys. If the table was changed, its approved rows could be approved again under new keys: leave them out, and name another file with --out.`;
        throw new UsageError('FILE_OUT', message, { path: this.#path });
      }
    } finally {
      await own.return(undefined);
    }
  }

  /** The rows of an earlier run. Throws `FILE_OUT` for a file with other content. */
  async *earlier(): AsyncGenerator<Cells> {
    if (!this.#hasRows) return;
    const foreign = new UsageError(
      'FILE_OUT',
      `${this.#path} exists, and is not as pq propose has written it: name another file with --out.`,
    );
    const parser = parse({ bom: true, max_record_size: MAX_ROW_BYTES });
    let isHeader = true;
    try {
      // An error of the file also ends the parser, which throws it here.
      for await (const cells of pipeline(createReadStream(this.#path), parser, () => {}) as AsyncIterable<string[]>) {
        if (!isHeader) yield Object.fromEntries(COLUMNS.map((name, i) => [name, cells[i]]));
        else if (`${cells.join(',')}\n` !== HEADER) throw foreign;
        isHeader = false;
      }
    } catch (error) {
      throw error instanceof CsvError ? foreign : error;
    }
  }

  open(): Output {
    const partial = `${this.#path}.${process.pid}.partial`;
    rmSync(partial, { force: true });
    const file = openSync(partial, 'wx', statSync(this.#path, { throwIfNoEntry: false })?.mode);
    writeFileSync(file, HEADER);
    return {
      write: (rows) => writeFileSync(file, textOf(rows)),
      close: (isWhole) => {
        fsyncSync(file);
        closeSync(file);
        if (!isWhole) return partial;
        renameSync(partial, this.#path);
        return this.#path;
      },
    };
  }
}
