/** Remembers the parts that a condition cuts from hex texts. They are still hex, although they may lack `0x`. */
import { HEX } from './comparisons.ts';

/** In a hex text, such a part counts with any capitals. A shorter one, such as `0x` or `A`, may ask for a form. */
export const HEX_PART = /^(?:0x[\da-f]+|[\da-f]{8,})$/i;
/** A slice is known by its beginning, because a set of very long texts is slow. */
const HEAD_LENGTH = 128;

const digitsOf = (text: string): string => text.toLowerCase().replace(/^0x/, '');

export class HexSlices {
  readonly #heads = new Set<string>();

  clear(): void {
    if (this.#heads.size > 0) this.#heads.clear();
  }

  note(slice: string, whole: string): void {
    if (HEX_PART.test(slice) && (HEX.test(whole) || this.has(whole))) this.#heads.add(slice.slice(0, HEAD_LENGTH));
  }

  has(text: string): boolean {
    return this.#heads.size > 0 && this.#heads.has(text.slice(0, HEAD_LENGTH)) && HEX_PART.test(text);
  }

  /** A slice with `0x` if it has none, and the reverse. Short or padded digits keep it, because a list could take them for a decimal id. */
  otherFormOf(text: string): string | undefined {
    if (!this.has(text)) return undefined;
    return HEX.test(text) ? /^0x(?!00)(.{8,})/i.exec(text)?.[1] : `0x${text}`;
  }

  /** -1, 0 or 1 for a slice and a text with as many hex digits. Undefined for other texts. */
  order(left: string, right: string): number | undefined {
    if (!(this.has(left) && HEX_PART.test(right)) && !(this.has(right) && HEX_PART.test(left))) return undefined;
    const one = digitsOf(left);
    const other = digitsOf(right);
    return one.length === other.length ? Number(one > other) - Number(one < other) : undefined;
  }
}
