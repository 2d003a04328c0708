/** Problems that cost one row of a table, and their summary. */
import { UsageError } from '../common/errors.ts';

/** Lines and columns count from 1. A column is the number of a cell in its row. */
export interface Place {
  readonly line: number;
  readonly column: number;
}

export interface RowProblem extends Place {
  readonly code: string;
  /** It names the line and the column. */
  readonly message: string;
  /** The name of the column that cannot be read; null if the whole row cannot be read. */
  readonly field: string | null;
  /** Problems with different causes are counted apart, and the summary names their first lines. */
  readonly cause?: string;
}

export const BACKSLASH_FAULT = `A backslash stands before a quote: write each quote inside of a cell twice instead, as Spark does with the option escape='"'`;

const MAX_QUOTED = 40;
const MAX_LISTED = 10;
const MAX_NAMES = 60;

/** `what` is a sentence without its full stop. Advice may follow it, after a colon. */
export function problemAt(code: string, what: string, place: Place, field: string | null = null): RowProblem {
  const { line, column } = place;
  return { code, message: `${what} (line ${line}, column ${column}).`, line, column, field };
}

export function errorOf({ code, message, line, column }: RowProblem): UsageError {
  return new UsageError(code, message, { line, column });
}

let maskedColumns: ReadonlySet<string> | undefined;

/**
 * A command calls this before it reads records that are to be masked, because its messages end up in logs. They then quote no cell.
 * `columns`: names of which the table must have one. Undefined lets messages quote cells again.
 */
export function hideCells(columns: Iterable<string> | undefined): void {
  maskedColumns = columns && new Set(columns);
}

/** Throws `RECORD_HEADER` if cells are hidden and the names may be a row of values, which other messages would list. */
export function requireKnownHeader(names: readonly string[]): void {
  if (maskedColumns === undefined || names.length === 0 || names.some((name) => maskedColumns!.has(name))) return;
  const message = `The first row must name the columns, and it has none of these: ${listed([...maskedColumns])}.`;
  throw new UsageError('RECORD_HEADER', message);
}

/** A part of a message that shows the value of a cell. */
export function shown(value: string | number): string {
  return maskedColumns === undefined ? String(value) : '…';
}

/** A user's text for a message: in quotes, and short. */
export function quoted(cell: string): string {
  const text = shown(cell);
  return JSON.stringify(text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED)}…` : text);
}

/** Names of columns for a message. */
export function listed(names: readonly string[]): string {
  return [...names.slice(0, MAX_NAMES), ...(names.length > MAX_NAMES ? ['…'] : [])].join(', ');
}

/** A further sentence for a message about missing columns; empty unless the table lacks its index. */
export function indexAdvice({ unstoredIndex }: { readonly unstoredIndex?: string | undefined }): string {
  if (unstoredIndex === undefined) return '';
  return ` The file lacks the values of its index ${JSON.stringify(unstoredIndex)}: in pandas, write it with index=True.`;
}

/** Counts problems by code and column, and keeps the first of each. */
export class ProblemSummary {
  readonly #kinds = new Map<string, { readonly first: RowProblem; readonly lines: number[]; count: number }>();
  #others = 0;
  #hasBrokenRow = false;

  /** True if a whole row or a label could not be read, and not only single values. */
  get hasBrokenRow(): boolean {
    return this.#hasBrokenRow;
  }

  add(problem: RowProblem): void {
    this.#hasBrokenRow ||= problem.field === null;
    const key = `${problem.code} ${problem.field} ${problem.cause}`;
    const kind = this.#kinds.get(key);
    if (kind !== undefined && kind.count < MAX_LISTED) kind.lines.push(problem.line);
    if (kind !== undefined) kind.count += 1;
    else if (this.#kinds.size < MAX_LISTED) this.#kinds.set(key, { first: problem, lines: [problem.line], count: 1 });
    else this.#others += 1;
  }

  lines(): string[] {
    const all = [...this.#kinds.values()].map(({ first, lines: at, count }) => {
      const where = first.cause === undefined ? '' : `: lines ${at.join(', ')}${count > at.length ? ' and more' : ''}`;
      return `${first.code}: ${first.message}${count > 1 ? ` ${count} rows have this problem${where}.` : ''}`;
    });
    // A computed field repeats the problem of the cell that it reads.
    const lines = [...new Set(all)];
    return this.#others === 0 ? lines : [...lines, `There are ${this.#others} further problems.`];
  }
}
