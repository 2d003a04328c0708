/**
 * Decides what a test makes of another spelling of a hex value, or of other capitals. Such a match can always stop a record. It helps to approve only against a
 * number or a hex text, and only if no window counts the two spellings apart.
 */
import { HEX } from './hex-numbers.ts';

/** In a hex text, such a part counts with any capitals. A shorter one, such as `0x` or `A`, may ask for a form. */
export const HEX_PART = /^(?:0x[\da-f]+|[\da-f]{8,})$/i;

/** How far two spellings are apart. A hex text and a decimal text may be two names. */
export const DISTANCE = { NONE: 0, CAPITALS: 1, DIGITS: 2, NAME: 3 } as const;

export const RESPELT_HEX =
  'it depends on the spelling of a hex value: write both values in the same way. If a window groups by the field, let it group by number(FIELD) or FIELD.lowerAscii()';

/** A test or a `substring` in a condition, and what the syntax tree says about its operands. */
export interface Place {
  /** The calls of `substring` whose results can arrive here. `isCollected`: through the list that a loop has built. */
  readonly cuts: readonly { readonly at: Place; readonly isCollected: boolean }[];
  /** The greatest {@link DISTANCE} at which a match is sure. */
  readonly tolerance: number;
}

/** What one call of `substring` has cut from the record. */
interface Cuts {
  /** Undefined if its last result was no part of a hex text. */
  last: string | undefined;
  hasHex: boolean;
  hasOther: boolean;
}

/** The place of a test that gets no slice, and no field by which a window groups. */
export const ANYWHERE: Place = { cuts: [], tolerance: DISTANCE.DIGITS };

const digitsOf = (text: string): string => text.toLowerCase().replace(/^0x/, '');

export class DoubtfulMatches {
  readonly places: Place[] = [];
  /** The place of the running test. */
  place = ANYWHERE;
  /** What a doubtful match gives in this reading of the condition: true, false, or an error. */
  reading: 'same' | 'apart' | 'unknown' = 'same';
  /** True once a reading has met a doubtful match. */
  hasDoubt = false;
  readonly #cuts = new Map<Place, Cuts>();

  clear(): void {
    this.place = ANYWHERE;
    if (this.#cuts.size > 0) this.#cuts.clear();
  }

  /** True if two spellings that are so far apart count as one value. Throws in the reading `unknown`. */
  accepts(distance: number, problem = RESPELT_HEX): boolean {
    if (distance <= this.place.tolerance) return true;
    this.hasDoubt = true;
    if (this.reading === 'unknown') throw new Error(problem);
    return this.reading === 'same';
  }

  /** Runs a test without its doubtful matches. */
  surely(test: () => boolean): boolean {
    const { reading } = this;
    this.reading = 'apart';
    try {
      return test();
    } finally {
      this.reading = reading;
    }
  }

  noteCut(slice: string, whole: string): void {
    const cuts = this.#cuts.get(this.place) ?? { last: undefined, hasHex: false, hasOther: false };
    this.#cuts.set(this.place, cuts);
    const isPart = HEX_PART.test(slice);
    const isHex = isPart && (HEX.test(whole) || this.isSlice(whole));
    cuts.last = isHex ? slice : undefined;
    cuts.hasHex ||= isHex;
    cuts.hasOther ||= isPart && !isHex;
  }

  /** True for an operand that was cut from a hex text. It is still hex, although it may lack `0x`. */
  isSlice(text: string): boolean {
    return this.place.cuts.some(({ at, isCollected }) => {
      const cuts = this.#cuts.get(at);
      if (!isCollected) return cuts?.last === text;
      // In a list that also has parts of other texts, nobody knows which ones are hex.
      return cuts?.hasHex === true && HEX_PART.test(text) && (!cuts.hasOther || this.accepts(DISTANCE.NAME));
    });
  }

  /** A slice with `0x` if it has none, and the reverse. Short or padded digits keep it, because a list could take them for a decimal id. */
  otherFormOf(text: string): string | undefined {
    if (!this.isSlice(text)) return undefined;
    return HEX.test(text) ? /^0x(?!00)(.{8,})/i.exec(text)?.[1] : `0x${text}`;
  }

  /** -1, 0 or 1 for a slice and a text with as many hex digits. Undefined for other texts. */
  order(left: string, right: string): number | undefined {
    if (!(this.isSlice(left) && HEX_PART.test(right)) && !(this.isSlice(right) && HEX_PART.test(left)))
      return undefined;
    const one = digitsOf(left);
    const other = digitsOf(right);
    return one.length === other.length ? Number(one > other) - Number(one < other) : undefined;
  }
}
