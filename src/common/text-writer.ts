const FIRST_BYTES = 1024;
/** For a longer text, a call of the encoder costs less than a loop. */
const MAX_LOOPED = 96;
/** UTF-8 needs at most so many bytes for one unit of UTF-16. */
const MAX_UNIT_BYTES = 3;
const ENCODER = new TextEncoder();

/** Appends texts to one growing array, as UTF-8. Joining them as texts would make an object for each piece. */
export class TextWriter {
  /** It is replaced when it grows. */
  bytes = new Uint8Array(FIRST_BYTES);
  /** The number of bytes that are written. Lower it to take some back. */
  length = 0;

  /** Lone surrogates become U+FFFD. */
  write(text: string): void {
    this.#reserve(MAX_UNIT_BYTES * text.length);
    const { bytes, length } = this;
    let ascii = 0;
    if (text.length <= MAX_LOOPED) {
      for (; ascii < text.length && text.charCodeAt(ascii) < 0x80; ascii++)
        bytes[length + ascii] = text.charCodeAt(ascii);
    }
    this.length += ascii === text.length ? ascii : ENCODER.encodeInto(text, bytes.subarray(length)).written;
  }

  /** Leaves room for bytes that the caller fills in. */
  skip(bytes: number): void {
    this.#reserve(bytes);
    this.length += bytes;
  }

  #reserve(more: number): void {
    if (this.length + more <= this.bytes.length) return;
    const larger = new Uint8Array(Math.max(2 * this.bytes.length, this.length + more));
    larger.set(this.bytes.subarray(0, this.length));
    this.bytes = larger;
  }
}
