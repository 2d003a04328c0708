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
    return this.#search(text) >= 0;
  }

  /** The greatest text that is not above this one. */
  floorOf(text: string): string | undefined {
    const found = this.#search(text);
    const place = found < 0 ? ~found - 1 : found;
    return place < 0 ? undefined : this.#textAt(place);
  }

  /** The place of the text. If it is absent, the complement of the place that it would have. */
  #search(text: string): number {
    let low = 0;
    for (let high = this.size; low < high;) {
      const middle = (low + high) >>> 1;
      const order = this.#compare(middle, text);
      if (order === 0) return middle;
      if (order > 0) high = middle;
      else low = middle + 1;
    }
    return ~low;
  }

  /** In ASCII, bytes have the same order as code units. So an entry is decoded only if both texts go beyond it. */
  #compare(place: number, text: string): number {
    const view = this.#view;
    const start = this.#starts[place]!;
    const length = this.#starts[place + 1]! - 1 - start;
    for (let i = 0; i < length && i < text.length; i++) {
      const byte = view[start + i]!;
      const unit = text.charCodeAt(i);
      if (byte > 0x7f && unit > 0x7f) {
        const entry = this.#textAt(place);
        return entry < text ? -1 : Number(entry > text);
      }
      if (byte !== unit) return byte - unit;
    }
    return length - text.length;
  }

  #textAt(place: number): string {
    return this.#view.toString('utf8', this.#starts[place]!, this.#starts[place + 1]! - 1);
  }
}
