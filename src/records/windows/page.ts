/** Lists of numbers that lie in larger arrays, so that reading and changing them makes no objects. */

/** The numbers from `from` up to `to`. It may be valid only until the next call of its owner. */
export interface Page {
  readonly numbers: Float64Array;
  readonly from: number;
  readonly to: number;
}

export interface OpenPage extends Page {
  /** Keeps the first numbers, but may move them. The values of new ones are not defined. */
  resize(length: number): void;
}

/** A page with an array of its own. */
export class Rows implements OpenPage {
  numbers = new Float64Array(8);
  readonly from = 0;
  to = 0;

  resize(length: number): void {
    if (length > this.numbers.length) {
      const larger = new Float64Array(2 * length);
      larger.set(this.numbers);
      this.numbers = larger;
    }
    this.to = length;
  }

  append({ numbers, from, to }: Page): void {
    const at = extend(this, to - from) - from;
    for (let i = from, own = this.numbers; i < to; i++) own[at + i] = numbers[i]!;
  }
}

export const NO_PAGE: Page = new Rows();

/** Adds room for some numbers, and returns the place of the first. */
export function extend(page: OpenPage, count: number): number {
  page.resize(page.to - page.from + count);
  return page.to - count;
}
