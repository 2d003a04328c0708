/**
 * Notices keys that a condition misses only by their spelling, such as `Owner` in `card.exists(k, k.startsWith("own"))`.
 *
 * If a loop looks for the key `owner` and meets `Owner` or `owner.name`, the rule does not help to approve. Patterns that only describe a
 * form, such as `^[A-Z]{3}$`, still distinguish capitals.
 */
import { RE2JS } from '@bufbuild/re2';
import { foldedName } from '../names.ts';
import { hasPart } from './text-search.ts';

export const MISSPELT = 'an object has a wanted name with other capitals or with spaces';
export const SPLIT = 'an object has a part of a wanted field under a name with dots';

/** The parts of a pattern that have letters but do not look for them: escapes, classes, flags and the names of groups. */
const NO_LETTERS = /\\[pPx]\{[^}]*\}|\\[pP].|\\.|\[(?:\[:\w+:\]|\\.|[^\]])*\]|\(\?(?:P?<\w+>|[a-zA-Z-]+)/g;

const WORD_BORDER = /(?<=\p{Ll})(?=\p{Lu})/gu;
/** A part of up to so many letters may lie across two words by chance. */
const MAX_CHANCE_LENGTH = 4;
const WORD_START = /(?<!\p{L})|(?<=\p{Ll})(?=\p{Lu})/gu;

type Method = Parameters<typeof hasPart>[1];

const withoutCase = new WeakMap<RE2JS, RE2JS>();

export class KeySpellings {
  /** Why the running condition has missed a key. Its result must then not help to approve. */
  problem: string | undefined;
  /** The keys that loops have read. */
  readonly #keys = new Set<string>();
  /** The folded forms of all texts that the conditions quote. */
  readonly #quoted = new Set<string>();
  /** The texts that a loop seeks in several spellings. A loop that looks for both `id` and `ID` means two names. */
  readonly #sought = new Set<string>();

  addQuoted(text: string): void {
    this.#quoted.add(foldedName(text));
  }

  /** `texts`: all that one loop compares with its variable. */
  addSought(texts: readonly string[]): void {
    for (const spellings of Map.groupBy(new Set(texts), foldedName).values())
      if (spellings.length > 1) for (const text of spellings) this.#sought.add(text);
  }

  isQuoted(folded: string): boolean {
    return this.#quoted.has(folded);
  }

  clear(): void {
    this.problem = undefined;
    if (this.#keys.size > 0) this.#keys.clear();
  }

  add(key: string): void {
    // A condition that changes the capitals of a key itself can still miss it.
    this.#keys.add(key).add(key.toLowerCase()).add(key.toUpperCase());
  }

  /** Call it when `text` was not equal to `wanted`. A value of the record, such as `example`, does not miss the key `example.com`. */
  missedName(text: string, wanted: string): void {
    this.missed(text, (name) => {
      const folded = foldedName(wanted);
      return foldedName(name) === folded && (name === text ? !this.#sought.has(name) : this.#quoted.has(folded));
    });
  }

  /** Call it when `text` did not have `part`. A short part that reaches across two words must begin with a word, so `businessName` does not miss `ssn`. */
  missedPart(text: string, method: Method, part: string): void {
    this.missed(text, (name) => {
      const [folded, wanted] = [foldedName(name), part.toLowerCase()];
      if (!hasPart(folded, method, wanted)) return false;
      const isOtherSpelling = (each: string): boolean => each.toLowerCase() === wanted && name[method](each);
      if (name === text && this.#sought.values().some(isOtherSpelling)) return false;
      if (part.length > MAX_CHANCE_LENGTH || part.search(WORD_BORDER) >= 0) return true;
      if (foldedName(name.replace(WORD_BORDER, ' '))[method](wanted)) return true;
      return name
        .matchAll(WORD_START)
        .some(({ index }) => name.slice(index, index + part.length).toLowerCase() === wanted);
    });
    if (!this.#sought.has(part)) this.missed(part, (name) => hasPart(foldedName(text), method, foldedName(name)));
  }

  /** Call it when a test has not found `text`. `finds` repeats the test, and ignores capitals. */
  missed(text: unknown, finds: (name: string) => boolean): void {
    if (this.problem !== undefined || typeof text !== 'string' || !this.#keys.has(text)) return;
    if (finds(text)) this.problem = MISSPELT;
    else if (text.includes('.') && finds(text.split('.', 1)[0]!)) this.problem = SPLIT;
  }
}

/** A pattern without letters of its own, such as `^[A-Z]{3}$`, asks for a form. So it keeps its capitals. */
export function ignoringCapitals(pattern: RE2JS): RE2JS {
  if (!withoutCase.has(pattern)) {
    const source = pattern.pattern();
    withoutCase.set(pattern, /\p{L}/u.test(source.replace(NO_LETTERS, '')) ? RE2JS.compile(`(?i)${source}`) : pattern);
  }
  return withoutCase.get(pattern)!;
}
