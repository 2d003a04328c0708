/** Lines that fit a terminal: broken between words, or between parts that belong together. */

import { stripVTControlCharacters } from 'node:util';

/** Words, each with the blanks behind it. A percent sign stays with its number. */
const WORDS = /(?<= )(?![ %])/;
/** Running text may begin within this part of a line. Further right there is too little room for it. */
const TEXT_BEGINS_WITHIN = 0.65;

/** The line in pieces of at most `width` characters where words allow it. Later pieces are indented like the text of the first. */
export function wrapLine(line: string, width: number): string {
  if (lengthOf(line) <= width) return line;
  const indent = ' '.repeat(textColumn(stripVTControlCharacters(line), width));
  const pieces: string[] = [];
  let piece = '';
  for (const word of line.split(WORDS)) {
    if (piece.trim() !== '' && lengthOf((piece + word).trimEnd()) > width) {
      pieces.push(piece.trimEnd());
      piece = indent;
    }
    piece += word;
  }
  return [...pieces, piece].join('\n');
}

/** Parts in lines of at most `width` characters. A part that is longer has a line for itself. */
export function wrapParts(parts: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const part of parts) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 2 + part.length <= width) lines[lines.length - 1] = `${last}  ${part}`;
    else lines.push(part);
  }
  return lines;
}

/** Column where the running text of a line begins: after the last gap, which ends a label or a column. */
function textColumn(line: string, width: number): number {
  const gaps = [...line.slice(0, Math.floor(TEXT_BEGINS_WITHIN * width)).matchAll(/ {2,}(?=[^ ])/g)];
  const last = gaps.at(-1);
  return last === undefined ? 2 : last.index + last[0].length;
}

function lengthOf(text: string): number {
  return stripVTControlCharacters(text).length;
}
