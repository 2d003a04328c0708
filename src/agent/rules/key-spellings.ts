/** Notices keys that a condition misses only by their spelling, such as `Owner` in `card.exists(k, k.startsWith("own"))`. */
import { RE2JS } from '@bufbuild/re2';
import { foldedName } from '../records/names.ts';

export const MISSPELT = 'an object has a wanted name with other capitals or with spaces';
export const SPLIT = 'an object has a part of a wanted field under a name with dots';

/** The parts of a pattern that have letters but do not look for them: escapes, classes, flags and the names of groups. */
const NO_LETTERS = /\\[pPx]\{[^}]*\}|\\[pP].|\\.|\[(?:\[:\w+:\]|\\.|[^\]])*\]|\(\?(?:P?<\w+>|[a-zA-Z-]+)/g;

const WORD_BORDER = /(?<=\p{Ll})(?=\p{Lu})/gu;

type Method = 'includes' | 'startsWith' | 'endsWith';

const withoutCase = new WeakMap<RE2JS, RE2JS>();

export class KeySpellings {
  /** Why the running condition has missed a key. Its result must then not help to approve. */
  problem: string | undefined;
  /** The keys that loops have read. */
  readonly #keys = new Set<string>();
  /** The texts that the conditions quote, by their folded form. A policy that quotes both `id` and `ID` means two names. */
  readonly #quoted = new Map<string, Set<string>>();

  addQuoted(text: string): void {
    const folded = foldedName(text);
    this.#quoted.set(folded, (this.#quoted.get(folded) ?? new Set<string>()).add(text));
  }

  isQuoted(folded: string): boolean {
    return this.#quoted.has(folded);
  }

  clear(): void {
    this.problem = undefined;
    if (this.#keys.size > 0) this.#keys.clear();
  }

  add(key: string): void {
    this.#keys.add(key);
    // A condition that changes the capitals of a key itself can still miss it by a dot.
    if (key.includes('.')) this.#keys.add(key.toLowerCase()).add(key.toUpperCase());
  }

  /** Call it when `text` was not equal to `wanted`. A value of the record, such as `example`, does not miss the key `example.com`. */
  missedName(text: string, wanted: string): void {
    this.missed(text, (name) => {
      const folded = foldedName(wanted);
      const quoted = this.#quoted.get(folded);
      return foldedName(name) === folded && (name === text ? !quoted?.has(name) : quoted !== undefined);
    });
  }

  /** Call it when `text` did not have `part`. A part does not reach across two words, so `businessName` does not miss `ssn`. */
  missedPart(text: string, method: Method, part: string): void {
    this.missed(text, (name) => {
      const quoted = [...(this.#quoted.get(foldedName(part)) ?? [])];
      if (name === text && quoted.some((each) => name[method](each))) return false;
      const [folded, wanted] = [foldedName(name), part.toLowerCase()];
      if (!folded[method](wanted)) return false;
      const hasWords = part.search(WORD_BORDER) >= 0;
      return hasWords || folded.startsWith(wanted) || foldedName(name.replace(WORD_BORDER, ' '))[method](wanted);
    });
    this.missed(part, (name) => foldedName(text)[method](foldedName(name)));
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
