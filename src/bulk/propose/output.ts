/** The CSV that `pq propose` writes: one row for each row of the input. A later run reads it to continue. */
import {
  closeSync,
  createReadStream,
  fsyncSync,
  lstatSync,
  openSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { CsvError, parse } from 'csv-parse';
import { UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { requireWritable } from '../../disk/output-file.ts';
import { ifSupported, syncFolder } from '../../disk/replace-file.ts';
import { csvText } from '../../tables/csv-text.ts';
import { isRunning } from '../../validator/temporary-home.ts';
import type { TableRecords } from './records.ts';

export const REASON_COLUMNS = ['reason1', 'code1', 'reason2', 'code2', 'reason3', 'code3', 'reasonsNote'] as const;
export type ReasonCells = { readonly [Name in (typeof REASON_COLUMNS)[number]]?: string };

/** The columns of release 0.1.0-c. */
const FIRST_COLUMNS = [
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
/** The columns of the releases up to 0.5.0. A new column comes last, because programs may read cells by their place. */
export const ANSWER_COLUMNS = [...FIRST_COLUMNS, 'act', 'review', 'ruling', 'case', 'unchecked'] as const;
const EXPLAINED_COLUMNS = [...ANSWER_COLUMNS, ...REASON_COLUMNS] as const;
const COLUMNS = [...ANSWER_COLUMNS, 'recordConfidence', 'cause'] as const;
export const COLUMNS_WITH_REASONS = [...EXPLAINED_COLUMNS, 'recordConfidence', 'cause'] as const;
/** The columns of each header that an output may have. Earlier releases lack the last ones. */
const HEADERS: ReadonlyMap<string, readonly string[]> = new Map(
  [FIRST_COLUMNS, ...[COLUMNS, COLUMNS_WITH_REASONS].flatMap((all) => [all, all.slice(0, -1), all.slice(0, -2)])].map(
    (all) => [headerOf(all), all],
  ),
);
/** `--brief` shortens the output for up to this many rows. */
export const MAX_SHOWN_ROWS = 20;
/** No row of an output is longer. */
const MAX_ROW_BYTES = 8192;
/** The name of the file that a run writes until it has all rows: that of `--out`, and the id of the process. */
const PARTIAL_NAME = /^(.*)\.(\d+)\.partial$/s;
/** Names of files that programs would not read as CSV. */
const OTHER_FORMAT = /\.(?:xlsx?|parquet|json|jsonl|ndjson|gz)$/i;

/** One row. A cell that is absent is empty. */
export type Cells = { readonly [Name in (typeof COLUMNS_WITH_REASONS)[number]]?: string };

export interface Output {
  write(rows: readonly Cells[]): void;
  /** `isWhole`: every row was written. If not, the next run takes over the rows. */
  close(isWhole: boolean): void;
}

function headerOf(columns: readonly string[]): string {
  return `${columns.join(',')}\n`;
}

/** `print` gets the text. */
export function printedOutput(print: (text: string) => void, columns: readonly string[] = COLUMNS): Output {
  print(headerOf(columns));
  return { write: (rows) => print(csvText(rows, columns)), close: () => {} };
}

/** Shows the main columns of a small table to a person, when the run has ended. `file` still gets the whole rows. */
export function briefOutput(print: (text: string) => void, file: Output | undefined): Output {
  const all: Cells[] = [];
  return {
    write(rows) {
      file?.write(rows);
      all.push(...rows);
    },
    close(isWhole) {
      file?.close(isWhole);
      const columns = [
        'key',
        'decision',
        'act',
        ...(all.some(({ reason1 }) => reason1) ? ['reason1' as const] : []),
      ] as const;
      const cells = [columns, ...all.map((row) => columns.map((name) => harmless(row[name] ?? '')))];
      const widths = columns.map((_, i) => Math.max(...cells.map((row) => row[i]!.length)));
      const padded = cells.map((row) => row.map((cell, i) => cell.padEnd(widths[i]!)));
      print(padded.map((row) => `${row.join('  ').trimEnd()}\n`).join(''));
    },
  };
}

/** The file of `--out`. The rows of an earlier run stay in it until the new ones are complete. */
export class OutputFile {
  readonly #path: string;

  /** Throws `FILE_OUT` for a path that must not be replaced, and the system's errors. */
  constructor(path: string) {
    const stat = statSync(path, { throwIfNoEntry: false });
    if (stat?.isFile() === false)
      throw new UsageError('FILE_OUT', `${path} is no ordinary file: name another file with --out.`, { path });
    if (OTHER_FORMAT.test(path)) {
      throw new UsageError('FILE_OUT', `The decisions are written as CSV: name a .csv file in place of ${path}.`, {
        path,
      });
    }
    this.#path = stat === undefined ? path : realpathSync(path);
    requireWritable(this.#path);
  }

  get #hasRows(): boolean {
    return (statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0) > 0;
  }

  /** Puts the rows of a run that was killed, or that had a full disk, into the file. So the next run knows their ids. */
  async recover(): Promise<void> {
    const folder = dirname(this.#path);
    for (const name of readdirSync(folder)) {
      const [, output, pid] = PARTIAL_NAME.exec(name) ?? [];
      // In a container, each run may have the same process id.
      if (output !== basename(this.#path) || (Number(pid) !== process.pid && isRunning(Number(pid)))) continue;
      const partial = join(folder, name);
      const stat = lstatSync(partial);
      const isNewer = stat.mtimeMs >= (statSync(this.#path, { throwIfNoEntry: false })?.mtimeMs ?? 0);
      if (stat.isFile() && isNewer) await this.#complete(partial);
    }
  }

  /** Cuts off a torn row, adds the later rows of the run before, and makes this the file. It can be repeated after a failure. */
  async #complete(partial: string): Promise<void> {
    const whole = { rows: 0, bytes: 0 };
    let columns: readonly string[] = COLUMNS;
    const parser = parse({ raw: true, skip_records_with_error: true, max_record_size: MAX_ROW_BYTES });
    for await (const { raw } of pipeline(createReadStream(partial), parser, () => {})) {
      if (!raw.endsWith('\n')) break;
      if (whole.rows === 0) columns = HEADERS.get(raw) ?? COLUMNS;
      whole.rows += 1;
      whole.bytes += Buffer.byteLength(raw);
    }
    if (whole.rows <= 1) return rmSync(partial);
    truncateSync(partial, whole.bytes);
    const output = this.#outputTo(partial, openSync(partial, 'a'), columns);
    try {
      let rows = 1;
      for await (const cells of this.earlier()) if (++rows > whole.rows) output.write([cells]);
    } catch (error) {
      output.close(false);
      throw error;
    }
    output.close(true);
  }

  /** True if an earlier run has written reasons. */
  async hasReasons(): Promise<boolean> {
    for await (const row of this.earlier()) return row.reasonsNote !== undefined;
    return false;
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
    let columns: readonly string[] | undefined;
    try {
      // An error of the file also ends the parser, which throws it here.
      for await (const cells of pipeline(createReadStream(this.#path), parser, () => {}) as AsyncIterable<string[]>) {
        const row: Cells = Object.fromEntries(cells.map((cell, i) => [columns?.[i], cell]));
        if (columns !== undefined) yield columns === FIRST_COLUMNS ? withAct(row) : row;
        columns ??= HEADERS.get(headerOf(cells));
        if (columns === undefined) throw foreign;
      }
    } catch (error) {
      throw error instanceof CsvError ? foreign : error;
    }
  }

  open(columns: readonly string[] = COLUMNS): Output {
    const partial = `${this.#path}.${process.pid}.partial`;
    rmSync(partial, { force: true });
    const file = openSync(partial, 'wx', statSync(this.#path, { throwIfNoEntry: false })?.mode);
    writeFileSync(file, headerOf(columns));
    return this.#outputTo(partial, file, columns);
  }

  #outputTo(partial: string, file: number, columns: readonly string[]): Output {
    let hasFailed = false;
    return {
      write: (rows) => {
        // Rows behind a gap would not fit the rows of the table.
        if (hasFailed) return;
        hasFailed = true;
        writeFileSync(file, csvText(rows, columns));
        hasFailed = false;
      },
      close: (isWhole) => {
        fsyncSync(file);
        closeSync(file);
        if (!isWhole) return;
        renameSync(partial, this.#path);
        ifSupported(() => syncFolder(dirname(this.#path)));
      },
    };
  }
}

/** A row of release 0.1.0-c, which did not say whether an undecided record has a case. */
function withAct(row: Cells): Cells {
  if (row.accepted !== 'true' && row.decision !== 'REJECTED') return { ...row, act: 'NOT_YET', verified: 'false' };
  return { ...row, act: row.accepted === 'true' ? 'YES' : 'NO', unchecked: row.verified === 'true' ? '' : 'all' };
}
