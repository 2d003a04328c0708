/** Finds the encoding of a table that is text, and decodes it piece by piece. */
import { isAscii, isUtf8 } from 'node:buffer';
import { UsageError } from '../errors.ts';
import { unicodeEncodingOf } from '../text.ts';
import { LARGE, type Limits, MAX_ROW_BYTES, refuseLongRow, refuseRows } from './limits.ts';
import type { Source } from './source.ts';

/** The text of a table from its beginning, without a byte order mark. */
export type Text = () => AsyncIterable<string>;

/** Ctrl-Z, with which some programs end a file. */
const END_MARK = '\x1a';
const LINE_FEED = 0x0a;
/** A row ends at a line feed, at a carriage return, or in JSON at a closing brace. */
const ROW_ENDS = [LINE_FEED, 0x0d, 0x7d];

/**
 * Reads all bytes once, because a single byte at the end can show that a file is not UTF-8. Throws `FILE_TEXT`, `RECORD_BIG`,
 * `RECORD_MANY`, and the errors of the source.
 */
export async function textOf(source: Source, notes: string[], limits?: Limits): Promise<Text> {
  const unicode = unicodeEncodingOf(source.head);
  let utf8Line: number | undefined;
  let otherLine: number | undefined;
  for await (const { bytes, line } of wholeLines(source)) {
    if (unicode !== 'utf-8') continue;
    // Lines are much quicker to count than rows. The last piece begins below the header and all rows.
    if (limits !== undefined && line > LARGE.rows + 2) refuseRows(limits);
    if (bytes.includes(0)) {
      const at = line + lineEnds(bytes.toString('latin1', 0, bytes.indexOf(0)));
      const message = `${source.name} is no table, or it is damaged: line ${at} has a zero byte. Give CSV, JSON, xlsx or Parquet.`;
      throw new UsageError('FILE_TEXT', message, { path: source.name });
    }
    if (isAscii(bytes) || (utf8Line !== undefined && isUtf8(bytes))) continue;
    for (const [i, text] of bytes.toString('latin1').split('\n').entries()) {
      if (!/[\x80-\xff]/.test(text)) continue;
      if (isUtf8(Buffer.from(text, 'latin1'))) utf8Line ??= line + i;
      else otherLine ??= line + i;
    }
    if (utf8Line !== undefined && otherLine !== undefined) {
      const message = `${source.name} mixes encodings: line ${utf8Line} is UTF-8, and line ${otherLine} is not. Save it as UTF-8.`;
      throw new UsageError('FILE_TEXT', message, { path: source.name, line: otherLine });
    }
  }
  if (otherLine === undefined) return () => decoded(source, unicode);
  notes.push(`Line ${otherLine} is not UTF-8, so the file is read as Windows-1252.`);
  return () => decoded(source, 'windows-1252');
}

/** The number of line ends in a text. */
export function lineEnds(text: string): number {
  return text.match(/\r\n?|\n/g)?.length ?? 0;
}

/** Pieces that end where a row can end, so that no character is cut in two. */
async function* wholeLines({ chunks }: Source): AsyncGenerator<{ bytes: Buffer; line: number }> {
  let rest: Buffer = Buffer.alloc(0);
  let line = 1;
  for await (const chunk of chunks()) {
    const end = Math.max(...ROW_ENDS.map((byte) => chunk.lastIndexOf(byte))) + 1;
    if (end > 0) {
      const bytes = Buffer.concat([rest, chunk.subarray(0, end)]);
      yield { bytes, line };
      line += lineFeedsIn(bytes);
    }
    rest = end > 0 ? chunk.subarray(end) : Buffer.concat([rest, chunk]);
    if (rest.length > MAX_ROW_BYTES) refuseLongRow(line);
  }
  yield { bytes: rest, line };
}

function lineFeedsIn(bytes: Uint8Array): number {
  let count = 0;
  for (let i = 0; i < bytes.length; i++) if (bytes[i] === LINE_FEED) count += 1;
  return count;
}

async function* decoded({ name, chunks }: Source, encoding: string): AsyncGenerator<string> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Buffer): string => {
    try {
      return decoder.decode(chunk, { stream: chunk !== undefined });
    } catch (cause) {
      throw new UsageError('FILE_TEXT', `${name} is damaged UTF-16 text: save it as UTF-8.`, { path: name }, cause);
    }
  };
  let held = '';
  for await (const chunk of chunks()) {
    const text = held + decode(chunk);
    const mark = text.lastIndexOf(END_MARK);
    held = mark >= 0 && /^.\r?\n?$/.test(text.slice(mark)) ? text.slice(mark) : '';
    yield text.slice(0, text.length - held.length);
  }
  yield decode();
}
