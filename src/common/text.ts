/** Decodes the text files that people write. Any folder may import this file. */
import { UsageError } from './errors.ts';

/** Formats that are no text, by their first bytes as Latin-1. */
const SIGNATURES = [
  ['\x1f\x8b', 'gzip'],
  ['PK\x03\x04', 'zip'],
  ['PAR1\x15', 'Parquet'],
  ['\xd0\xcf\x11\xe0', 'old or encrypted Office'],
  ['%PDF-', 'PDF'],
  ['BZh91AY', 'bzip2'],
  ['\xfd7zXZ', 'xz'],
  ['\x28\xb5\x2f\xfd', 'Zstandard'],
  ['ARROW1\0', 'Arrow'],
  ['SQLite format 3\0', 'SQLite'],
  ['\xff\xfe\0\0', 'UTF-32'],
  ['\0\0\xfe\xff', 'UTF-32'],
] as const;

/** Node.js lacks some characters of these encodings, such as those of Hong Kong. It gives private or control characters in their place. */
const PARTLY_KNOWN = ['big5', 'euc-jp', 'euc-kr'];

/** The format that the first bytes of a file show, or null if the file may be text. */
export function binaryFormatOf(head: Uint8Array): (typeof SIGNATURES)[number][1] | null {
  const start = String.fromCharCode(...head.subarray(0, 16));
  return SIGNATURES.find(([signature]) => start.startsWith(signature))?.[1] ?? null;
}

export interface Decoding {
  /** A name that `TextDecoder` knows. Default: UTF-8. */
  readonly encoding?: string | undefined;
  /** The option or setting with which the user can name an encoding. Null for a table that has none. */
  readonly encodingSetting?: string | null | undefined;
  /** True if the text may have single zero bytes below its first line, as real emails do. */
  readonly allowsZeros?: boolean;
}

/** The text of the UTF-8 file `name`, without a byte order mark. Throws `FILE_TEXT`. */
export function decodeText(bytes: Uint8Array, name: string): string {
  const format = binaryFormatOf(bytes);
  if (format === null) return decoderOf(name)(bytes);
  throw new UsageError('FILE_TEXT', `${name} is not UTF-8 text, but ${format}: name a text file.`, { path: name });
}

/** Decodes one file, piece by piece while `stream` is true. It never guesses, because a misread name passes a list. Throws `FILE_TEXT`. */
export function decoderOf(name: string, decoding: Decoding = {}): (bytes?: Uint8Array, stream?: boolean) => string {
  const decoder = new TextDecoder(decoding.encoding, { fatal: true });
  const isMisnamed = misnamingOf(decoder.encoding);
  let isFirst = true;
  // UTF-16 without a byte order mark is valid UTF-8, and so are the zeros of a damaged file.
  const hasZeros = (text: string): boolean =>
    text.includes('\0') && (!decoding.allowsZeros || /\0.?\0/.test(text) || (isFirst && /^[^\n]*\n?\0/.test(text)));
  return (bytes, stream = false) => {
    try {
      const text = decoder.decode(bytes, { stream });
      const isSound = !hasZeros(text) && !isMisnamed(bytes, text, stream);
      isFirst &&= !text.includes('\n');
      if (isSound) return text;
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
    }
    throw new UsageError('FILE_TEXT', otherEncodingText(name, decoding, decoder.encoding), { path: name });
  };
}

/** Most other encodings take any bytes. So the returned function tells a file that plainly has another encoding than the named one. */
function misnamingOf(encoding: string): (bytes: Uint8Array | undefined, text: string, stream: boolean) => boolean {
  if (encoding === 'utf-8') return () => false;
  if (encoding.startsWith('utf-16')) {
    let hasZero = false;
    let isEmpty = true;
    // The pattern finds a mark or a line feed in the other byte order. A line feed has a zero byte in both.
    return (bytes, text, stream) => {
      hasZero ||= bytes?.includes(0) === true;
      isEmpty &&= text === '';
      return /[\ufffe\u0a00]/.test(text) || (!stream && !hasZero && !isEmpty);
    };
  }
  const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  let seen: 'ascii' | 'utf-8' | 'other' = 'ascii';
  return (bytes, text, stream) => {
    if (PARTLY_KNOWN.includes(encoding) && /[\p{Co}\x80-\x9f]/u.test(text)) return true;
    try {
      if (seen !== 'other' && /[^\0-\x7f]/.test(utf8.decode(bytes, { stream }))) seen = 'utf-8';
    } catch {
      // The bytes are no UTF-8, as the user has said.
      seen = 'other';
    }
    return !stream && seen === 'utf-8';
  };
}

function otherEncodingText(name: string, { encoding, encodingSetting }: Decoding, standardName: string): string {
  const rare = PARTLY_KNOWN.includes(standardName)
    ? ', or has rare characters that cannot be read in that encoding'
    : '';
  const inExcel = encodingSetting === undefined ? '' : ' ("CSV UTF-8" in Excel)';
  const unnamed = encoding === undefined ? '' : ' and name no encoding';
  const other =
    encodingSetting && rare === ''
      ? `, or name its encoding with ${encodingSetting}, such as windows-1252 (Western Europe), windows-1250 (Central Europe), utf-16le or utf-16be`
      : '';
  return `${name} is not ${encoding ?? 'UTF-8'} text${rare}. Save it as UTF-8${inExcel}${unnamed}${other}.`;
}
