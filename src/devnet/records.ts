/** The payments that `pq client` and `pq demo` submit: the rows of a table, or a built-in handful. */
import { MAX_ORIGIN_BYTES } from '../app/payments-format.ts';
import type { Json } from '../app/record-format.ts';
import { UsageError } from '../common/errors.ts';
import type { GridRow } from '../tables/grid.ts';
import { type LabelFlags, type LabelReader, labelReader } from '../tables/labels.ts';
import { KEPT } from '../tables/limits.ts';
import { listed, type Place, problemAt, quoted, type RowProblem } from '../tables/problem.ts';
import type { TableOptions } from '../tables/row.ts';
import { type Column, type TableRow, valueIn } from '../tables/row.ts';
import { openTable, type Table } from '../tables/table.ts';

/** A payment to submit. The client chooses the values that are absent. */
export interface PaymentRecord {
  /** The web origin that asked for the payment. The origin models judge it. */
  readonly origin: string;
  /** True if the payment should be rejected. A table's labels are for the summary only, and are never sent. */
  readonly positive?: boolean;
  /** Number of a development account. */
  readonly from?: number;
  /** Number of a development account. */
  readonly to?: number;
  readonly amount?: number;
  /** Line in its file, from 1. */
  readonly line: number;
}

/** The columns of a payment with their types. A file may write their names in capitals. */
const TYPES = new Map<string, 'number' | 'text'>([
  ['origin', 'text'],
  ['label', 'text'],
  ['from', 'number'],
  ['to', 'number'],
  ['amount', 'number'],
]);
const HEADLESS = ['origin', 'label'];

/**
 * Five ordinary origins, and five that look like phishing. Their names are reserved for examples (RFC 2606), so nobody owns them.
 * The shipped models agree on them, so that three nodes of four can decide.
 */
export const SAMPLES: readonly PaymentRecord[] = [
  'https://shop.example',
  'https://library.example.org',
  'https://docs.example.net',
  'https://bank.example.com',
  'https://news.example.org',
  'https://metamask-wallet-restore.example',
  'https://claim-airdrop-uniswap-v3.example',
  'https://secure-login-verify-coinbase.example',
  'https://opensea-nft-free-mint.example',
  'https://walletconnect-dapp-sync.example',
].map((origin, i) => ({ origin, line: i + 1 }));

/** The samples before this place are harmless. */
export const HARMLESS_SAMPLES = 5;

/**
 * All payments of a table with the column origin, and any of label, from, to and amount. CSV may also hold `origin` or `origin,label`
 * without a header. One bad row refuses the file, because a second try would repeat the other payments. `notes` gets lines for the
 * user. Throws the errors of the table, and `RECORD_…` with the line and the column.
 */
export async function readPayments(
  path: string,
  flags: TableOptions & LabelFlags = {},
  notes: string[] = [],
): Promise<PaymentRecord[]> {
  const table = await openTable(path, {
    ...flags,
    limits: KEPT,
    expects: (name) => TYPES.get(name.toLowerCase()),
    headless: { names: HEADLESS, applies: lacksHeader },
  });
  const columns = paymentColumns(table);
  const others = table.columns.map(({ name }) => name).filter((name) => !TYPES.has(name.toLowerCase()));
  notes.push(...table.notes, ...(others.length > 0 ? [`Payments do not use these columns: ${listed(others)}.`] : []));
  const labelOf = labelReader(flags);
  return Array.fromAsync(table.rows(), (row) => paymentOf(row, columns, labelOf));
}

/** A first cell without a dot above cells with one is a name, such as `url`. */
function lacksHeader(rows: readonly GridRow[]): boolean {
  const isDotted = ({ cells }: GridRow): boolean => /[.:]|^localhost$/.test(String(cells[0]));
  const hasName = rows.some(({ cells }) => cells.some((cell) => String(cell).toLowerCase() === 'origin'));
  return !hasName && rows[0]!.cells.length <= HEADLESS.length && (isDotted(rows[0]!) || !rows.some(isDotted));
}

/** The columns of a payment, by their names in lower case. */
function paymentColumns({ name, columns }: Table): Map<string, Column> {
  const found = new Map<string, Column>();
  for (const column of columns) {
    const known = (column.repeats ?? column.name).toLowerCase();
    if (found.has(known)) throw new UsageError('RECORD_HEADER', `The column ${known} is there twice: remove one.`);
    if (TYPES.has(known)) found.set(known, column);
  }
  if (found.has('origin')) return found;
  const message = `${name} has no column origin, only ${listed(columns.map((column) => column.name))}: name the column of the web origins so. pq propose submits other records.`;
  throw new UsageError('RECORD_HEADER', message);
}

function paymentOf(row: TableRow, columns: ReadonlyMap<string, Column>, labelOf: LabelReader): PaymentRecord {
  const { line } = row;
  const problem = row.problems.find(({ field }) => field === null || TYPES.has(field.toLowerCase()));
  if (problem !== undefined) refuse(problem);
  const cell = (name: string): [Json | undefined, Place] => {
    const column = columns.get(name);
    const value = column && valueIn(row, column.name);
    const place = { line, column: column?.column || 1 };
    if (typeof value === 'object')
      refuse(problemAt('RECORD_JSON', `The field ${name} must be a text or a number`, place));
    return [value === '' ? undefined : value, place];
  };
  const origin = originOf(...cell('origin'));
  const label = labelOf(...cell('label'));
  if (label !== null && typeof label === 'object') refuse(label);
  const from = integerOf(...cell('from'), 'an account number', 0);
  const to = integerOf(...cell('to'), 'an account number', 0);
  const amount = integerOf(...cell('amount'), 'an amount', 1);
  return {
    origin,
    line,
    ...(label !== null && { positive: label }),
    ...(from !== undefined && { from }),
    ...(to !== undefined && { to }),
    ...(amount !== undefined && { amount }),
  };
}

function originOf(value: Json | undefined, place: Place): string {
  if (value === undefined) refuse(problemAt('RECORD_ORIGIN', 'A record has no origin', place));
  const origin = String(value);
  if (Buffer.byteLength(origin) > MAX_ORIGIN_BYTES)
    refuse(problemAt('RECORD_ORIGIN', `An origin is longer than ${MAX_ORIGIN_BYTES} bytes`, place));
  if (/[\s\p{Cc}]/u.test(origin) || !origin.isWellFormed())
    refuse(problemAt('RECORD_ORIGIN', 'An origin holds blanks or control characters', place));
  return origin;
}

function integerOf(value: Json | undefined, place: Place, what: string, min: number): number | undefined {
  if (value === undefined) return undefined;
  const number = /^\d+$/.test(String(value)) ? Number(value) : Number.NaN;
  if (Number.isSafeInteger(number) && number >= min) return number;
  return refuse(
    problemAt('RECORD_NUMBER', `${quoted(String(value))} is not ${what}: write a whole number from ${min}`, place),
  );
}

function refuse({ code, message, line, column }: RowProblem): never {
  throw new UsageError(code, `${message} Nothing was submitted.`, { line, column });
}
