/** A file of named values. Its first line names the format, each further one is an entry `[name, value]`, and the last one has the SHA-256 of the others. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { parseJson } from '../../common/json.ts';
import { replaceFile } from '../../disk/replace-file.ts';

/** Characters between two writes. */
const PIECE_LENGTH = 1024 * 1024;

export type Entry = readonly [name: string, value: unknown];

export function writeEntries(path: string, header: string, entries: Iterable<Entry>): void {
  replaceFile(path, piecesOf(header, entries), { mode: 0o600 });
}

function* piecesOf(header: string, entries: Iterable<Entry>): Generator<string> {
  const sum = createHash('sha256');
  let piece = `${header}\n`;
  for (const entry of entries) {
    piece += `${JSON.stringify(entry)}\n`;
    if (piece.length < PIECE_LENGTH) continue;
    sum.update(piece);
    yield piece;
    piece = '';
  }
  yield `${piece}"${sum.update(piece).digest('hex')}"\n`;
}

/** Checks the whole file before it gives an entry. Throws the result of `damaged`. */
export async function* readEntries(path: string, header: string, damaged: () => Error): AsyncGenerator<Entry> {
  const lines = (): AsyncIterable<string> => createInterface({ input: createReadStream(path), crlfDelay: Infinity });
  const sum = createHash('sha256');
  let [first, last]: (string | undefined)[] = [];
  for await (const line of lines()) {
    if (last !== undefined) sum.update(`${last}\n`);
    [first, last] = [first ?? line, line];
  }
  if (first !== header || last !== `"${sum.digest('hex')}"`) throw damaged();
  for await (const line of lines()) if (line.startsWith('[')) yield parseJson(line) as Entry;
}
