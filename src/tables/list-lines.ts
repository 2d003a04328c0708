/** Takes the comments out of a published list, before it is read as CSV. Every line keeps its number. */
import { isIP } from 'node:net';
import { hostedOf } from '../records/rules/entry-forms.ts';
import { holdsSites, type ListType } from '../records/rules/entry-list.ts';
import { ipRangeOf } from '../records/rules/ip-ranges.ts';
import type { Text } from './encoding.ts';
import { MAX_ROW_BYTES } from './limits.ts';

/** A lost entry does more harm than an extra one. So `#4711`, `#tag`, `#1 Motors` and a spreadsheet's `#N/A` are no comments. */
const COMMENT =
  /^\s*(?:#(?:$|[^\p{L}\p{N},;|]|\p{L}[^\s,;|]*[\s.]|[\d.:]+\.\d)|(?:;|!|\/\/)(?:$|\s)|\[Adblock.*\]\s*$)/u;
/** A name or an id may begin with such a sign, so a blank must follow it. */
const CLEAR_COMMENT = /^\s*(?:#+|;|!|\/\/)(?:$|\s)/;
/** `# 18` may be an id. */
const NUMBERED = /^\s*#\s+\d+\s*$/;
const SITE_COMMENT = /^\s*(?:[#;!]|\/\/(?:$|\s)|\[Adblock.*\]\s*$)/;
/** Such a line shows a hosts file: it sends a name to this machine, or to an address that leads nowhere. */
export const LOCAL_LINE = /^\s*(?:0\.0\.0\.0|127\.0\.[01]\.1|255\.255\.255\.255|::1?)\s+[^\s#,;|]*[a-z]/i;
/** A rule of an ad blocker for a host and all hosts below it. */
export const BLOCKED_HOST = /^\s*\|\|([\p{L}\w.-]+)\^\s*$/u;
const WITH_REMARK = /^\s*([^\s#;][^#;]*?)(\s*)[#;]/;
const IBAN = /^[A-Z]{2}\d\d(?: ?[A-Z\d]){11,30}$/i;
/** The search for a remark would be slow in a longer line. */
const MAX_ENTRY_LINE = 2048;
export const DELIMITER = /[,;|\t]/;

export function commentOf(holds: ListType | undefined): RegExp {
  if (holds === undefined) return COMMENT;
  return holdsSites(holds) ? SITE_COMMENT : CLEAR_COMMENT;
}

export type Cutter = (text: string) => string;

interface LineOptions {
  readonly holds: ListType | undefined;
  readonly cutRemark: Cutter | undefined;
  /** True for the name of the column with the entries. */
  readonly isColumn: (name: string) => boolean;
  /** True for the header of a single column. */
  readonly isHeader: (name: string) => boolean;
  /** True if the user has chosen a column. */
  readonly hasColumns: boolean;
}

/** The knowledge from the earlier lines, during one reading of the file. */
interface Reading {
  /** Absent until the first line that is no comment. */
  shape?: 'table' | 'column' | 'lines';
  /** True if the first entry is a host, a URL or an address. None of these begins like a comment. */
  hasSites?: boolean;
  isHostsFile?: boolean;
  unclearComments: number;
}

export class ListLines {
  hasComments = false;
  #hasCommentedRow = false;
  #unclearComments = 0;
  readonly #options: LineOptions;

  constructor(options: LineOptions) {
    this.#options = options;
  }

  cleaned(text: Text): Text {
    return () => this.#pieces(text());
  }

  notes(): string[] {
    return [
      this.#hasCommentedRow &&
        'A row begins like a comment, but has cells, so its entry counts. To remove an entry, delete its row.',
      this.#unclearComments > 0 &&
        `Lines that may be entries count as comments (${this.#unclearComments} in all). Put such entries in quotes, and give the list holds: ids or names.`,
    ].filter((note) => note !== false);
  }

  async *#pieces(pieces: AsyncIterable<string>): AsyncGenerator<string> {
    const reading: Reading = { unclearComments: 0 };
    const clean = (line: string): string => this.#clean(line, reading);
    let rest = '';
    for await (const piece of pieces) {
      const text = rest + piece;
      const end = Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1;
      // The reader of CSV refuses a line that is too long.
      const cut = text.length - end > MAX_ROW_BYTES ? text.length : end;
      rest = text.slice(cut);
      yield text.slice(0, cut).replace(/[^\r\n]+/g, clean);
    }
    yield clean(rest);
    if (this.#options.holds === undefined && !reading.hasSites && reading.shape !== 'table')
      this.#unclearComments = reading.unclearComments;
  }

  #clean(line: string, reading: Reading): string {
    const { holds, cutRemark, hasColumns, isHeader } = this.#options;
    const { shape } = reading;
    if (commentOf(holds).test(line)) {
      if (!this.#isRow(line, reading)) {
        this.hasComments = true;
        if (!CLEAR_COMMENT.test(line) || NUMBERED.test(line)) reading.unclearComments += 1;
        return '';
      }
      this.#hasCommentedRow ||= shape === 'table';
    }
    reading.isHostsFile ||= LOCAL_LINE.test(line);
    const entry = shape === 'table' || hasColumns ? line : entryIn(line, reading.isHostsFile, cutRemark);
    if (entry.trim() === '') return entry;
    if (shape === undefined && DELIMITER.test(entry.replace(/"[^"]*"/g, ''))) reading.shape = 'table';
    reading.shape ??= isHeader(entry.replaceAll('"', '').trim()) ? 'column' : 'lines';
    if (shape !== undefined || reading.shape === 'lines') reading.hasSites ??= isSite(entry);
    return entry;
  }

  /** True if a line stays although it begins like a comment, because a lost entry does more harm. */
  #isRow(line: string, { shape, hasSites }: Reading): boolean {
    if (shape === undefined) return this.#isHeader(line);
    if (/[,;|\t"]/.test(line)) return shape === 'table';
    if (shape !== 'column' || hasSites || this.#options.holds !== undefined) return false;
    return !CLEAR_COMMENT.test(line) && !isSite(line.replace('#', ''));
  }

  /** Some publishers write the header as a comment: `# id,url`. In a sentence, a blank follows the comma. */
  #isHeader(line: string): boolean {
    const { isColumn, hasColumns } = this.#options;
    const cells = line.split(DELIMITER).map((cell) => cell.replaceAll('"', ''));
    return cells.length > 1 && cells.some((cell) => isColumn(hasColumns ? cell.trim() : cell));
  }
}

function isSite(text: string): boolean {
  const id = text.trim().replace(/^\*\./, '');
  return id.includes('://') || (ipRangeOf(id) ?? hostedOf(id)) !== undefined;
}

function entryIn(line: string, isHostsFile: boolean, cut: Cutter | undefined): string {
  if (!/[\s#|]/.test(line)) return line;
  const [, blocked] = BLOCKED_HOST.exec(line) ?? [];
  if (blocked !== undefined) return `*.${blocked}`;
  return (isHostsFile ? hostsIn(line)?.join(' ') : undefined) ?? (cut ? cutLine(line, cut) : withoutRemark(line));
}

/** A line without its declared remark, whose delimiters begin no cell. A remark in quotes is cut off later, from its cell. */
export function cutLine(line: string, cut: Cutter): string {
  const rest = cut(line);
  return /(?:^|[,;|\t])"[^"]*$/.test(rest.replaceAll('""', '')) ? line : rest;
}

/** The hosts in a line of a hosts file, without the names of machines such as localhost. Undefined for any other line. */
export function hostsIn(line: string): string[] | undefined {
  const [address = '', ...names] = line.split(/#|\s;/, 1)[0]!.trim().split(/\s+/);
  if (names.length === 0 || isIP(address) === 0) return undefined;
  const hosts = names.filter((name) => name !== address && !/^(?=.*[a-z])[\w-]+$/i.test(name));
  // An address before a number or another address is rather a count or a range.
  return hosts.every((host) => /^(?=.*\p{L})[^:]+$/u.test(host)) ? hosts : undefined;
}

/** Only an address, a host or an IBAN loses a remark, because `Store # 5` is a whole entry. */
export function withoutRemark(line: string): string {
  const [, first = '', blanks] = line.length > MAX_ENTRY_LINE ? [] : (WITH_REMARK.exec(line) ?? []);
  // Without a blank, a semicolon begins another cell, and # may be a part of a URL.
  const isRemark = blanks || (line[line.indexOf(first) + first.length] === '#' && !hostedOf(first));
  return isRemark && (ipRangeOf(first) ?? hostedOf(first) ?? isIban(first)) ? first : line;
}

/** Tests the check digits (ISO 13616), because other ids may have the same shape, and a # of their own. */
function isIban(text: string): boolean {
  if (!IBAN.test(text)) return false;
  const bare = text.replaceAll(' ', '');
  const digits = Array.from(bare.slice(4) + bare.slice(0, 4), (sign) => Number.parseInt(sign, 36));
  return BigInt(digits.join('')) % 97n === 1n;
}
