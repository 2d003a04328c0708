/** Refuses a name that nothing would read, and suggests the nearest known one. It runs in a browser too. */
import { PqError } from './errors.ts';

/** A message quotes so many characters of a name. */
const MAX_QUOTED = 60;

/** True if one letter is missing, added or wrong, or if two neighbours are swapped. */
export function isTypoOf(written: string, name: string): boolean {
  const at = [...name].findIndex((letter, i) => letter !== written[i]);
  if (at < 0) return written.length === name.length + 1;
  const rest = written.slice(at);
  const wanted = name.slice(at);
  const swapped = `${wanted[1]}${wanted[0]}${wanted.slice(2)}`;
  return rest === swapped || rest.slice(1) === wanted || [rest, rest.slice(1)].includes(wanted.slice(1));
}

/** The name that differs only in capitals and punctuation, or else by one typing error too. Undefined if there is none. */
export function nearestOf(written: string, names: readonly string[]): string | undefined {
  const lettersOf = (word: string): string => word.toLowerCase().replace(/[^a-z0-9]/g, '');
  const letters = lettersOf(written);
  return names.find((name) => lettersOf(name) === letters) ?? names.find((name) => isTypoOf(letters, lettersOf(name)));
}

/** Advice for a name that is not among `names`. */
export function spellingAdvice(written: string, names: readonly string[]): string {
  const meant = nearestOf(written, names);
  return meant === undefined ? `it takes ${names.join(', ')}` : `write ${meant}`;
}

/** Has each name of a type, so that the compiler notices a new option. */
export type NamesOf<Options> = Readonly<Record<keyof Options, unknown>>;

/** Throws `CONFIG_UNKNOWN` for an option that `known` lacks, unless its value is undefined. `owner`: the function that takes them. */
export function requireKnown(owner: string, options: object, known: object): void {
  for (const name in options) {
    if (Object.hasOwn(known, name) || Reflect.get(options, name) === undefined) continue;
    const message = `${owner} has no option ${JSON.stringify(name.slice(0, MAX_QUOTED))}: ${spellingAdvice(name, Object.keys(known))}.`;
    throw new PqError('CONFIG_UNKNOWN', message, { name });
  }
}
