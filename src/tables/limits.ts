/** The limits of a table. docs/reference/tables.md lists them. */
import { UsageError } from '../common/errors.ts';

const MIB = 1024 * 1024;

export interface Limits {
  /** Bytes of the content, after gzip is unpacked. */
  readonly bytes: number;
  readonly rows: number;
  /** The end of a refusal. Default: `split it`. */
  readonly advice?: string;
}

/** For commands that look at one row after another. */
export const STREAMED: Limits = { bytes: 1024 * MIB, rows: 10_000_000 };
/** For commands whose memory does not grow with the rows. */
export const LARGE: Limits = { bytes: 512 * 1024 * MIB, rows: 500_000_000 };
/** For commands that keep all rows in memory. */
export const KEPT: Limits = { bytes: 64 * MIB, rows: 100_000 };

/** Standard input and a workbook are held in memory, and so is a Parquet file inside gzip. */
export const MAX_HELD_BYTES = 256 * MIB;
/** Longest row of CSV, and longest object of JSON. */
export const MAX_ROW_BYTES = MIB;
/** An Excel sheet has this many columns. */
export const MAX_COLUMNS = 16_384;

export function refuseBytes(name: string, limit: number, advice = 'split it'): never {
  const message = `${name} has more than ${limit / MIB} MiB, which is the limit for this input: ${advice}.`;
  throw new UsageError('FILE_BIG', message, { limit });
}

export function refuseRows({ rows: limit, advice = 'split it' }: Limits): never {
  throw new UsageError('RECORD_MANY', `A file may hold ${limit} records: ${advice}.`, { limit });
}

export function refuseLongRow(line: number): never {
  const message = `The row that begins in line ${line} has more than ${MAX_ROW_BYTES / MIB} MiB, which no record may have: make it smaller. If it should be short, look for a quote or a bracket that is never closed.`;
  throw new UsageError('RECORD_BIG', message, { line, limit: MAX_ROW_BYTES });
}

export function refuseColumns(): never {
  throw new UsageError('RECORD_COLUMNS', `A table may have ${MAX_COLUMNS} columns: leave some out.`, {
    limit: MAX_COLUMNS,
  });
}
