/**
 * Searches a text for a part in linear time. A client may choose both, as in `a.contains(b)`, and the runtime's search then takes up to the
 * product of their lengths. So a long part is found by the method of Knuth, Morris and Pratt.
 */

/** The runtime searches for parts up to this length. */
const SHORT_PART = 64;

export function indexOf(text: string, part: string, from = 0): number {
  return part.length <= SHORT_PART ? text.indexOf(part, from) : (placesOf(text, part, from).next().value ?? -1);
}

export function lastIndexOf(text: string, part: string, from = text.length): number {
  if (part.length <= SHORT_PART) return text.lastIndexOf(part, from);
  return placesOf(text.slice(0, from + part.length), part, 0).reduce((_, place) => place, -1);
}

export function hasPart(text: string, method: 'includes' | 'startsWith' | 'endsWith', part: string): boolean {
  return method === 'includes' ? indexOf(text, part) >= 0 : text[method](part);
}

export function splitAt(text: string, separator: string): string[] {
  if (separator.length <= SHORT_PART) return text.split(separator);
  const parts: string[] = [];
  let start = 0;
  for (const place of placesOf(text, separator, 0)) {
    if (place < start) continue;
    parts.push(text.slice(start, place));
    start = place + separator.length;
  }
  return [...parts, text.slice(start)];
}

/** Also gives places that overlap. */
function* placesOf(text: string, part: string, from: number): Generator<number, undefined> {
  /** For each length of a match, the length of the longest shorter match that ends at the same place. */
  const shorter = new Int32Array(part.length + 1);
  const extended = (matched: number, unit: number): number => {
    let length = matched;
    while (length > 0 && part.charCodeAt(length) !== unit) length = shorter[length]!;
    return part.charCodeAt(length) === unit ? length + 1 : 0;
  };
  for (let i = 1; i < part.length; i++) shorter[i + 1] = extended(shorter[i]!, part.charCodeAt(i));
  for (let i = from, matched = 0; i < text.length; i++) {
    matched = extended(matched, text.charCodeAt(i));
    if (matched === part.length) yield i + 1 - matched;
  }
}
