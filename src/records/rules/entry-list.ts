/** The entries of a list, sorted in one buffer. The garbage collector has no work with them, and a thread hands them over without a copy. */
import { createHash } from 'node:crypto';
import { PqError } from '../../errors.ts';
import { looseForm } from '../loose-form.ts';
import { foldedName } from '../names.ts';
import { converted, Unusable, withoutZeroFraction } from '../values.ts';
import { MAX_ENTRY_LENGTH, MAX_LIST_ENTRIES } from './limits.ts';

/** Texts in UTF-8, in the order of their UTF-16 code units. */
export interface SortedTexts {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The place of each text, and the end of the last one. */
  readonly starts: Uint32Array<ArrayBuffer>;
}

export interface PackedList {
  readonly entries: SortedTexts;
  /** The ids of entries with invisible characters. The entries keep these characters, because their hash is a part of a policy's id. */
  readonly cleaned: SortedTexts;
  /** The loose forms that differ from their entries. */
  readonly respelt: SortedTexts;
  /** The hash of the entries, in hex. It does not depend on their order, on repeats, or on the format of their file. */
  readonly sha256: string;
}

export const RESPELT = new Unusable(
  'is in the list with other capitals, accents, separators or leading zeros: write both in the same way',
);
/** A longer list has ids, and no names of fields. */
const MAX_NAMES = 10_000;

/** A fraction or a boolean has lost its spelling, so a list cannot find it. */
const idOf = (value: unknown): string | Unusable | undefined =>
  converted(converted(value, 'text'), 'id') as string | Unusable | undefined;

/** Collects the entries of a list. */
export class ListPacker {
  readonly #entries: string[] = [];
  readonly #cleaned: string[] = [];
  readonly #respelt: string[] = [];
  #count = 0;

  /** `place` names the entry in an error, such as `Line 7`. Throws `CONFIG_LIST`. */
  add(value: unknown, place: string): void {
    const refuse = (problem: string): never => {
      throw new PqError('CONFIG_LIST', `${place} ${problem}.`, { place });
    };
    const read = idOf(value) ?? '';
    const id = read instanceof Unusable ? refuse(read.problem) : read;
    const entry = id === value ? id : String(value).trim().normalize('NFKC');
    if (entry === '') return;
    if (entry.length > MAX_ENTRY_LENGTH) refuse(`has more than ${MAX_ENTRY_LENGTH} characters`);
    if (/\p{Cc}/u.test(entry)) refuse('has a line break or another control character: look for a wrong quote');
    if (++this.#count > MAX_LIST_ENTRIES) refuse(`is beyond the ${MAX_LIST_ENTRIES} entries of a list: split the list`);
    this.#entries.push(entry);
    if (id !== entry) this.#cleaned.push(id);
    // The hash of a list has always covered both spellings.
    if (withoutZeroFraction(entry) !== undefined) this.#entries.push(id);
    const loose = looseForm(id);
    if (loose !== id) this.#respelt.push(loose);
  }

  pack(): PackedList {
    const entries = sortedTexts(this.#entries);
    const sha256 = createHash('sha256').update(entries.bytes).digest('hex');
    return { entries, cleaned: sortedTexts(this.#cleaned), respelt: sortedTexts(this.#respelt), sha256 };
  }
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

export function finderIn({ bytes, starts }: SortedTexts): (text: string) => boolean {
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

/** A list as a condition uses it. */
export interface Lookup extends Pick<EntryList, 'has' | 'hasName'> {
  /** Takes the place of the list for these fields, whose values are pseudonyms. */
  readonly byField?: ReadonlyMap<string, Lookup>;
}

export class EntryList {
  readonly size: number;
  readonly sha256: string;
  /** The entries in UTF-8, one in each line. */
  readonly lines: Uint8Array;
  readonly #isEntry: (text: string) => boolean;
  readonly #isRespelt: (text: string) => boolean;
  #foldedNames: ReadonlySet<string> | undefined;

  constructor({ entries, cleaned, respelt, sha256 }: PackedList) {
    this.size = entries.starts.length - 1;
    this.sha256 = sha256;
    const [isWritten, isCleaned] = [finderIn(entries), finderIn(cleaned)];
    this.#isEntry = (id) => isWritten(id) || isCleaned(id);
    this.#isRespelt = finderIn(respelt);
    this.lines = entries.bytes;
  }

  /** Looks for the name of a field, and ignores capitals. */
  hasName(name: string): boolean {
    if (this.size > MAX_NAMES) return [name, name.toLowerCase(), name.toUpperCase()].some(this.#isEntry);
    this.#foldedNames ??= new Set(Buffer.from(this.lines).toString().split('\n').slice(0, -1).map(foldedName));
    return this.#foldedNames.has(foldedName(name));
  }

  /** A whole number is found by its digits. Nobody knows whether a value is an entry that has only the same loose form. */
  has(value: unknown): boolean | Unusable {
    const id = idOf(value);
    if (typeof id !== 'string') return id ?? false;
    if (this.#isEntry(id)) return true;
    const loose = looseForm(id);
    return this.#isRespelt(loose) || (loose !== id && this.#isEntry(loose)) ? RESPELT : false;
  }
}
