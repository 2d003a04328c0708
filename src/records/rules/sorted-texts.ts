/** Texts that are sorted in one buffer. The garbage collector has no work with them, and a thread hands them over without a copy. */

/** Texts in UTF-8, in the order of their UTF-16 code units. */
export interface SortedTexts {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The place of each text, and the end of the last one. */
  readonly starts: Uint32Array<ArrayBuffer>;
}

/** A line break follows each text, so that different lists have different bytes. */
export function sortedTexts(given: string[]): SortedTexts {
  const texts = given.sort().filter((text, i) => text !== given[i - 1]);
  const starts = new Uint32Array(texts.length + 1);
  for (const [i, text] of texts.entries()) starts[i + 1] = starts[i]! + Buffer.byteLength(text) + 1;
  const bytes = new Uint8Array(starts[texts.length]!).fill(0x0a);
  const view = Buffer.from(bytes.buffer);
  for (const [i, text] of texts.entries()) view.write(text, starts[i]!);
  return { bytes, starts };
}

export class TextIndex {
  readonly size: number;
  readonly #view: Buffer;
  readonly #starts: Uint32Array;

  constructor({ bytes, starts }: SortedTexts) {
    this.size = starts.length - 1;
    this.#view = Buffer.from(bytes.buffer);
    this.#starts = starts;
  }

  has(text: string): boolean {
    if (this.size === 0 || /\P{ASCII}/u.test(text)) return this.floorOf(text) === text;
    for (let low = 0, high = this.size; low < high; ) {
      const middle = (low + high) >>> 1;
      const order = this.#compare(middle, text);
      if (order === 0) return true;
      if (order > 0) high = middle;
      else low = middle + 1;
    }
    return false;
  }

  /** Against a text in ASCII, bytes have the same order as code units. So no entry needs to be decoded. */
  #compare(entry: number, ascii: string): number {
    const start = this.#starts[entry]!;
    const length = this.#starts[entry + 1]! - 1 - start;
    for (let i = 0; i < length && i < ascii.length; i++)
      if (this.#view[start + i] !== ascii.charCodeAt(i)) return this.#view[start + i]! - ascii.charCodeAt(i);
    return length - ascii.length;
  }

  /** The greatest text that is not above this one. */
  floorOf(text: string): string | undefined {
    let floor: string | undefined;
    for (let low = 0, high = this.size; low < high && floor !== text; ) {
      const middle = (low + high) >>> 1;
      const entry = this.#view.toString('utf8', this.#starts[middle]!, this.#starts[middle + 1]! - 1);
      if (entry > text) high = middle;
      else {
        floor = entry;
        low = middle + 1;
      }
    }
    return floor;
  }
}
