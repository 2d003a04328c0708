/** Collects lines of CSV as bytes. A text for each line would cost more than reading its row. */
const COMMA = 0x2c;
const POINT = 0x2e;
const ZERO = 0x30;
const LINE_FEED = 0x0a;
/** No number that is written digit by digit is longer, with its comma. */
const NUMBER_BYTES = 24;
/** A longer text is quicker to write with the encoder. */
const SHORT_TEXT = 32;

export class CsvBytes {
  #bytes = Buffer.alloc(0);
  #end = 0;

  /** The text must have its quotes already. */
  addText(text: string): void {
    this.#reserve(3 * text.length + 1);
    const bytes = this.#bytes;
    let i = 0;
    if (text.length <= SHORT_TEXT)
      for (; i < text.length && text.charCodeAt(i) < 0x80; i++) bytes[this.#end + i] = text.charCodeAt(i);
    this.#end += i === text.length ? i : bytes.write(text, this.#end);
    bytes[this.#end++] = COMMA;
  }

  /** As `String` writes it. NaN is an empty cell. */
  addNumber(value: number): void {
    const hundredths = Math.round(value * 100);
    if (!(value >= 0 && value < 2e7 && hundredths / 100 === value))
      this.addText(Number.isNaN(value) ? '' : String(value));
    else if (hundredths % 100 === 0) this.#addDecimal(value, 0);
    else if (hundredths % 10 === 0) this.#addDecimal(hundredths / 10, 1);
    else this.#addDecimal(hundredths, 2);
  }

  /** As `toFixed(6)` writes it. NaN is an empty cell. */
  addProbability(p: number): void {
    const millionths = Math.round(p * 1e6);
    // The product may be rounded, so `toFixed` decides a close case.
    if (p >= 0 && p <= 1 && Math.abs(p * 1e6 - millionths) < 0.499) this.#addDecimal(millionths, 6);
    else this.addText(Number.isNaN(p) ? '' : p.toFixed(6));
  }

  /** A line needs at least one cell. */
  endLine(): void {
    this.#bytes[this.#end - 1] = LINE_FEED;
  }

  take(): Uint8Array {
    const taken = Buffer.from(this.#bytes.subarray(0, this.#end));
    this.#end = 0;
    return taken;
  }

  /** `digits` is whole, and below 2^31. So many `places` of it stand behind the point. */
  #addDecimal(digits: number, places: number): void {
    this.#reserve(NUMBER_BYTES);
    const bytes = this.#bytes;
    let count = 1;
    for (let ten = 10; ten <= digits || count <= places; ten *= 10) count++;
    let at = this.#end + count + Math.sign(places);
    bytes[at] = COMMA;
    this.#end = at + 1;
    for (let i = 1, rest = digits | 0; i <= count; i++, rest = (rest / 10) | 0) {
      bytes[--at] = ZERO + (rest % 10);
      if (i === places) bytes[--at] = POINT;
    }
  }

  #reserve(more: number): void {
    if (this.#end + more > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * (this.#end + more));
  }
}
