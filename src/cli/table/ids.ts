/** Reads a column of ids. An id keeps its spelling, and is a number only if that number is spelt in the same way. */
import { converted, Unusable } from '../../agent/records/values.ts';
import { FAILED, Unreadable } from './column-type.ts';
import { fitsRecord, isMissing, truthOf } from './numbers.ts';
import { quoted } from './problem.ts';

type Scalar = string | number | boolean;

/** pandas writes a column of whole numbers like this, if it has an empty cell. */
const WITH_ZERO_FRACTION = /^(0|-?[1-9]\d*)[.,]00?$/;
const FRACTION = /^-?\d+[.,]\d+$/;
/** A spreadsheet shows a whole number like this. A point or a plain space may be part of an id. */
const GROUPED = /^[1-9]\d{0,2}(?:[,'’\u00a0\u202f]\d{3})+$/;
/** A spreadsheet keeps 15 digits of a number, and stores zeros for the others. */
const FIRST_ROUNDED = 1e15;

export interface IdReading {
  /** True if the column has numbers, apart from the ids that a number would spell in another way. */
  readonly isNumeric: boolean;
  /** True if the user or the file says that the texts are meant as they are. */
  readonly isLiteral: boolean;
}

/** True for a whole number that a program has formatted, such as `1001.0` or `1,001`. */
export function isFormattedNumber(text: string): boolean {
  return WITH_ZERO_FRACTION.test(text) || GROUPED.test(text.replace(/[. ]/g, ','));
}

/** The number or truth value that is the same id as a text; undefined if there is none. */
function plainValueOf(text: string): number | boolean | undefined {
  const number = Number(text);
  return String(number) === text && fitsRecord(number) ? number : truthOf(text);
}

/** Give it all cells of the column before you ask for a value. */
export class IdColumn {
  /** The first cell of each sort, with its line. */
  readonly #first: Partial<Record<'zeroFraction' | 'missing' | 'spelt', string>> = {};
  #hasFraction = false;
  #mayBeRounded: boolean;

  /** `isExact`: the format keeps all digits of a number. */
  constructor(isExact: boolean) {
    this.#mayBeRounded = !isExact;
  }

  add(cell: unknown, line: number): void {
    if (typeof cell === 'number' && cell >= FIRST_ROUNDED && cell % 10 !== 0) this.#mayBeRounded = false;
    if (typeof cell !== 'string' || cell === '') return;
    const sort = WITH_ZERO_FRACTION.test(cell) ? 'zeroFraction' : isMissing(cell) ? 'missing' : 'spelt';
    this.#hasFraction ||= sort === 'spelt' && FRACTION.test(cell);
    if (this.#first[sort] === undefined && plainValueOf(cell.trim()) === undefined && !this.refusalOf(cell))
      this.#first[sort] = `${quoted(cell)} (line ${line})`;
  }

  /** Undefined unless the cell has lost digits, or is an error of a spreadsheet. */
  refusalOf(cell: Scalar): Unreadable | undefined {
    if (typeof cell === 'string' && cell.startsWith('#') && FAILED.test(cell))
      return new Unreadable(`${quoted(cell)}, which is the error of a formula and no id`);
    const isCut = this.#mayBeRounded && typeof cell === 'number' && cell >= FIRST_ROUNDED;
    if (!isCut && !(converted(cell, 'id') instanceof Unusable)) return undefined;
    return new Unreadable(`${quoted(String(cell))}, an id that was rounded as a number: export the column as text`);
  }

  /** Undefined for a word such as `NULL` among plain numbers. */
  read(cell: Scalar, { isNumeric, isLiteral }: IdReading): Scalar | Unreadable | undefined {
    if (typeof cell !== 'string') return isNumeric ? cell : String(cell);
    const text = isLiteral || this.#hasFraction ? cell : cell.replace(WITH_ZERO_FRACTION, '$1');
    if (!isNumeric) return text;
    if (this.#first.spelt === undefined && isMissing(text)) return undefined;
    if (!isLiteral && GROUPED.test(text))
      return new Unreadable(`${quoted(text)}, an id that is formatted as a number: choose with --number or --text`);
    return isLiteral ? text : (plainValueOf(text.trim()) ?? text);
  }

  /** Tells the user about each cell that could be read in two ways. */
  notes(name: string, { isNumeric, isLiteral }: IdReading): string[] {
    const { zeroFraction, missing, spelt } = this.#first;
    const [asText, asNumber] = [`--text ${name} keeps it.`, `--number ${name} reads it as a number.`];
    const zero =
      isLiteral || this.#hasFraction
        ? `is another id than the whole number. ${asNumber}`
        : `is read as a whole number. ${asText}`;
    return [
      zeroFraction && `${zeroFraction} ${zero}`,
      isNumeric && !isLiteral && spelt && `${spelt} is not read as a number.`,
      isNumeric && !spelt && missing && `${missing} is read as absent. ${asText}`,
    ].flatMap((note) => (note ? `The column ${name} holds ids, and ${note}` : []));
  }
}
