/** Text that waits on the disk. Its file has no name, so nothing stays behind when the process ends. */
import * as fs from 'node:fs';
import { draftOf } from './replace-file.ts';

/** Characters that are written at once. */
const PIECE_LENGTH = 64 * 1024;

export class Spool {
  readonly #file: number;
  /** The bytes of each written piece. */
  readonly #lengths: number[] = [];
  #text = '';

  /** The file is on the same disk as `beside`. */
  constructor(beside: string) {
    const path = draftOf(beside);
    this.#file = fs.openSync(path, 'wx+', 0o600);
    fs.rmSync(path);
  }

  add(text: string): void {
    this.#text += text;
    if (this.#text.length >= PIECE_LENGTH) this.#flush();
  }

  /** The whole text, in pieces that split no text of {@link add}. */
  *read(): Generator<string> {
    this.#flush();
    const piece = Buffer.allocUnsafe(this.#lengths.reduce((most, length) => Math.max(most, length), 0));
    let position = 0;
    for (const length of this.#lengths) {
      position += fs.readSync(this.#file, piece, 0, length, position);
      yield piece.toString('utf8', 0, length);
    }
  }

  close(): void {
    fs.closeSync(this.#file);
  }

  #flush(): void {
    fs.writeFileSync(this.#file, this.#text);
    this.#lengths.push(Buffer.byteLength(this.#text));
    this.#text = '';
  }
}
