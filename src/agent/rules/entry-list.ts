/** The entries of a list, sorted in one buffer. The garbage collector has no work with them, and a thread hands them over without a copy. */
import { createHash } from 'node:crypto';
import { PqError } from '../../errors.ts';
import { converted, Unusable } from '../records/values.ts';
import { MAX_ENTRY_LENGTH, MAX_LIST_ENTRIES } from './limits.ts';

/** Texts in UTF-8, in the order of their UTF-16 code units. */
interface SortedTexts {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The place of each text, and the end of the last one. */
  readonly starts: Uint32Array<ArrayBuffer>;
}

export interface PackedList {
  readonly entries: SortedTexts;
  /** The whole numbers that entries spell in an unusual way, such as 4711 for `004711`. */
  readonly respelt: SortedTexts;
  /** The hash of the entries, in hex. It does not depend on their order, on repeats, or on the format of their file. */
  readonly sha256: string;
}

/** Leading zeros or a plus sign, or separators of thousands. */
const RESPELT = /^(?:[0+]\d{1,30}|[1-9]\d{0,2}(?:[ ,.'’]\d{3})+)$/;
/** pandas writes a column of whole numbers like this, if it has an empty cell. */
const WITH_ZERO_FRACTION = /^([1-9]\d*)[.,]00?$/;
/** A spreadsheet writes a long number like this, and loses its last digits. */
const ROUNDED = /^\d[.,]\d+E\+\d\d$/i;

const plain = (text: string): string => text.trim().normalize('NFKC');

/** Collects the entries of a list. */
export class ListPacker {
  readonly #entries: string[] = [];
  readonly #respelt: string[] = [];
  #count = 0;

  /** `place` names the entry in an error, such as `Line 7`. Throws `CONFIG_LIST`. */
  add(value: unknown, place: string): void {
    const refuse = (problem: string): never => {
      throw new PqError('CONFIG_LIST', `${place} ${problem}.`, { place });
    };
    const text = converted(value, 'text') as string | Unusable;
    const entry = text instanceof Unusable ? refuse(text.problem) : plain(text);
    if (entry === '') return;
    if (entry.length > MAX_ENTRY_LENGTH) refuse(`has more than ${MAX_ENTRY_LENGTH} characters`);
    if (/\p{Cc}/u.test(entry)) refuse('has a line break or another control character: look for a wrong quote');
    if (ROUNDED.test(entry)) refuse(`is ${entry}, a number that a spreadsheet has rounded: export the column as text`);
    if (++this.#count > MAX_LIST_ENTRIES) refuse(`is beyond the ${MAX_LIST_ENTRIES} entries of a list: split the list`);
    this.#entries.push(entry);
    const whole = WITH_ZERO_FRACTION.exec(entry)?.[1];
    if (whole !== undefined) this.#entries.push(whole);
    else if (RESPELT.test(entry)) this.#respelt.push(entry.replace(/\D/g, '').replace(/^0+(?=\d)/, ''));
  }

  pack(): PackedList {
    const entries = sortedTexts(this.#entries);
    const sha256 = createHash('sha256').update(entries.bytes).digest('hex');
    return { entries, respelt: sortedTexts(this.#respelt), sha256 };
  }
}

/** A line break follows each text, so that different lists have different bytes. */
function sortedTexts(given: string[]): SortedTexts {
  const texts = given.sort().filter((text, i) => text !== given[i - 1]);
  const starts = new Uint32Array(texts.length + 1);
  for (const [i, text] of texts.entries()) starts[i + 1] = starts[i]! + Buffer.byteLength(text) + 1;
  const bytes = new Uint8Array(starts[texts.length]!).fill(0x0a);
  const view = Buffer.from(bytes.buffer);
  for (const [i, text] of texts.entries()) view.write(text, starts[i]!);
  return { bytes, starts };
}

function finderIn({ bytes, starts }: SortedTexts): (text: string) => boolean {
  const view = Buffer.from(bytes.buffer);
  return (text) => {
    for (let low = 0, high = starts.length - 1; low < high; ) {
      const middle = (low + high) >>> 1;
      const entry = view.toString('utf8', starts[middle]!, starts[middle + 1]! - 1);
      if (entry === text) return true;
      if (entry < text) low = middle + 1;
      else high = middle;
    }
    return false;
  };
}

export class EntryList {
  readonly size: number;
  readonly sha256: string;
  readonly #isEntry: (text: string) => boolean;
  readonly #isRespelt: (text: string) => boolean;

  constructor({ entries, respelt, sha256 }: PackedList) {
    this.size = entries.starts.length - 1;
    this.sha256 = sha256;
    this.#isEntry = finderIn(entries);
    this.#isRespelt = finderIn(respelt);
  }

  /** A whole number is found by its digits. It cannot have leading zeros, so nobody knows whether 4711 is the entry `004711`. */
  has(value: unknown): boolean | Unusable {
    const text = converted(value, 'text') as string | Unusable;
    if (text instanceof Unusable) return text;
    if (this.#isEntry(plain(text))) return true;
    if (typeof value === 'string' || !this.#isRespelt(text)) return false;
    return new Unusable('is a number, and the list has it with leading zeros or separators: send it as text');
  }
}
