/** Takes the comments out of a published list, before it is read as CSV. Every line keeps its number. */
import { hostedOf } from '../records/rules/entry-forms.ts';
import { ipRangeOf } from '../records/rules/ip-ranges.ts';
import type { Text } from './encoding.ts';
import { MAX_ROW_BYTES } from './limits.ts';

/** A lost entry does more harm than an extra one. So `#4711`, `#tag`, `#1 Motors` and a spreadsheet's `#N/A` are no comments. */
const COMMENT = /^\s*(?:#(?:$|[^\p{L}\p{N},;|]|\p{L}[^\s,;|]*[\s.]|[\d.:]+\.\d)|(?:;|!|\/\/)(?:$|\s))/u;
/** The lines of a hosts file send names to an address that leads nowhere. */
const HOSTS_LINE = /^\s*(?:0\.0\.0\.0|127\.0\.0\.1|::1?)[ \t]+([^\s#,;|]*[a-z][^\s#,;|]*)\s*(?:#.*)?$/i;
const WITH_REMARK = /^\s*([^\s#;]+)\s+[#;]/;
const DELIMITER = /[,;|\t]/;

export class ListLines {
  hasComments = false;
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

/** Only an address or a host loses a remark, because `Store # 5` is a whole entry. */
function entryIn(line: string): string {
  if (!/\s/.test(line)) return line;
  const [, first] = WITH_REMARK.exec(line) ?? [];
  if (first !== undefined && (ipRangeOf(first) ?? hostedOf(first))) return first;
  const [, host] = HOSTS_LINE.exec(line) ?? [];
  // A hosts file also has lines for this machine, such as localhost.
  return host === undefined ? line : host.includes('.') ? host : '';
}
