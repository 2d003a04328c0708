/** Notices keys that a condition misses only by their spelling, such as `Owner` in `card.exists(k, k.startsWith("own"))`. */
import { RE2JS } from '@bufbuild/re2';

export const MISSPELT = 'an object has a wanted name with other capitals or with spaces';
export const SPLIT = 'an object has a part of a wanted field under a name with dots';

/** The parts of a pattern that have letters but do not look for them: escapes, classes, flags and the names of groups. */
const NO_LETTERS = /\\[pPx]\{[^}]*\}|\\[pP].|\\.|\[(?:\[:\w+:\]|\\.|[^\]])*\]|\(\?(?:P?<\w+>|[a-zA-Z-]+)/g;

const withoutCase = new WeakMap<RE2JS, RE2JS>();

export class KeySpellings {
  /** Why the running condition has missed a key. Its result must then not help to approve. */
  problem: string | undefined;
  /** The keys that loops have read. */
  readonly #keys = new Set<string>();

  clear(): void {
    this.problem = undefined;
    if (this.#keys.size > 0) this.#keys.clear();
  }

  add(key: string): void {
    this.#keys.add(key);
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
