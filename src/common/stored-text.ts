/**
 * Reads text that cannot be saved again, as it was read when it came into use: the password of a keystore, and the kept copy of a model.
 * This reading guesses, so never use it for other files. Any folder may import this file.
 */
import { binaryFormatOf } from './text.ts';

/** UTF-8 or UTF-16, without a byte order mark. A line that is neither is read as Windows-1252. Null for bytes that are no text. */
export function storedText(bytes: Uint8Array): string | null {
  if (binaryFormatOf(bytes) !== null) return null;
  const encoding = unicodeEncodingOf(bytes);
  const text = strictly(bytes, encoding);
  if (text !== null || encoding !== 'utf-8' || bytes.includes(0)) return text;
  const lines: string[] = [];
  for (let from = 0; from < bytes.length;) {
    const line = bytes.subarray(from, bytes.indexOf(0x0a, from) + 1 || bytes.length);
    // Without `stream`, some versions of Node.js decode Latin-1 instead.
    lines.push(strictly(line, 'utf-8') ?? new TextDecoder('windows-1252').decode(line, { stream: true }));
    from += line.length;
  }
  return lines.join('');
}

/** UTF-16 shows in its byte order mark, or in the zero bytes of its first two characters. */
function unicodeEncodingOf([a, b, c, d]: Uint8Array): string {
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0 && c !== 0 && d === 0)) return 'utf-16le';
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== 0 && c === 0 && d !== 0)) return 'utf-16be';
  return 'utf-8';
}

function strictly(bytes: Uint8Array, encoding: string): string | null {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    // The bytes are not of this encoding.
    return null;
  }
}
