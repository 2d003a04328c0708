/** Takes the comments out of a published list, before it is read as CSV. Every line keeps its number. */
import { hostedOf } from '../records/rules/entry-forms.ts';
import { ipRangeOf } from '../records/rules/ip-ranges.ts';
import type { Text } from './encoding.ts';
import { MAX_ROW_BYTES } from './limits.ts';

/** A lost entry does more harm than an extra one. So `#4711`, `#tag`, `#1 Motors` and a spreadsheet's `#N/A` are no comments. */
const COMMENT = /^\s*(?:#(?:$|[^\p{L}\p{N},;|]|\p{L}[^\s,;|]*[\s.]|[\d.:]+\.\d)|(?:;|!|\/\/)(?:$|\s))/u;
/** The lines of a hosts file send names to an address that leads nowhere. */
const HOSTS_LINE = /^\s*(?:0\.0\.0\.0|127\.0\.0\.1|::1?)[ \t]+([^\s#,;|]*[a-z][^\s#,;|]*)\s*(?:#.*)?$/i;
/** A rule of an ad blocker for a host and all hosts below it. */
const BLOCKED_HOST = /^\s*\|\|([\w.-]+)\^\s*$/;
const WITH_REMARK = /^\s*([^\s#;][^#;]*?)(\s*)[#;]/;
const IBAN = /^[A-Z]{2}\d\d(?: ?[A-Z\d]){11,30}$/i;
/** The search for a remark would be slow in a longer line. */
const MAX_ENTRY_LINE = 2048;
const DELIMITER = /[,;|\t]/;

export class ListLines {
  hasComments = false;
  /** True if a row of a table begins like a comment. It stays, because a lost entry does more harm. */
  hasCommentedRow = false;
  readonly #isColumn: (name: string) => boolean;
  readonly #hasColumns: boolean;

  /** `isColumn`: true for the name of the column with the entries. `hasColumns`: the user has chosen a column. */
  constructor(isColumn: (name: string) => boolean, hasColumns: boolean) {
    this.#isColumn = isColumn;
    this.#hasColumns = hasColumns;
  }

  cleaned(text: Text): Text {
    return () => this.#pieces(text());
  }

  async *#pieces(pieces: AsyncIterable<string>): AsyncGenerator<string> {
    /** Undefined until the first line that is no comment. */
    let isTable: boolean | undefined;
    const clean = (line: string): string => {
      if (COMMENT.test(line) && !(isTable ? /[,;|\t"]/.test(line) : isTable === undefined && this.#isHeader(line))) {
        this.hasComments = true;
        return '';
      }
      this.hasCommentedRow ||= isTable === true && COMMENT.test(line);
      const entry = isTable || this.#hasColumns ? line : entryIn(line);
      if (entry.trim() !== '') isTable ??= DELIMITER.test(entry.replace(/"[^"]*"/g, ''));
      return entry;
    };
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
  }

  /** Some publishers write the header as a comment: `# id,url`. In a sentence, a blank follows the comma. */
  #isHeader(line: string): boolean {
    const cells = line.split(DELIMITER).map((cell) => cell.replaceAll('"', ''));
    return cells.length > 1 && cells.some((cell) => this.#isColumn(this.#hasColumns ? cell.trim() : cell));
  }
}

/** Only an address, a host or an IBAN loses a remark, because `Store # 5` is a whole entry. */
function entryIn(line: string): string {
  if (!/[\s#|]/.test(line)) return line;
  const [, blocked] = BLOCKED_HOST.exec(line) ?? [];
  if (blocked !== undefined) return `*.${blocked}`;
  const [, first = '', blanks] = line.length > MAX_ENTRY_LINE ? [] : (WITH_REMARK.exec(line) ?? []);
  // Without a blank, a semicolon begins another cell, and # may be a part of a URL.
  const isRemark = blanks || (line[line.indexOf(first) + first.length] === '#' && !hostedOf(first));
  if (isRemark && (ipRangeOf(first) ?? hostedOf(first) ?? isIban(first))) return first;
  const [, host] = HOSTS_LINE.exec(line) ?? [];
  // A hosts file also has lines for this machine, such as localhost.
  return host === undefined ? line : host.includes('.') ? host : '';
}

/** Tests the check digits (ISO 13616), because other ids may have the same shape, and a # of their own. */
function isIban(text: string): boolean {
  if (!IBAN.test(text)) return false;
  const bare = text.replaceAll(' ', '');
  const digits = Array.from(bare.slice(4) + bare.slice(0, 4), (sign) => Number.parseInt(sign, 36));
  return BigInt(digits.join('')) % 97n === 1n;
}
