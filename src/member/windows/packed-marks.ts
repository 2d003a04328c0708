/**
 * Each imported row leaves a mark, by which a later import knows it. Format 5 packs the ids of series as bits, because marks are much of
 * the windows' files. The marks of earlier formats stay as they are. A word has 32 ids: their common high part, times 2^32, plus their bits.
 *
 *   a row with a key       time ‖ negated words ‖ facts, of which the first is not negative
 *   a row without a key    see `keyless-imports.ts`
 */

const WORD = 2 ** 32;

export function wordsOf(ids: readonly number[]): number[] {
  const words: number[] = [];
  for (const id of ids) {
    const base = (id >>> 5) * WORD;
    const found = words.findIndex((word) => word >= base && word < base + WORD);
    const at = found < 0 ? words.push(base) - 1 : found;
    words[at] = base + ((words[at]! | (1 << id)) >>> 0);
  }
  return words;
}

export function idsIn(words: readonly number[]): number[] {
  const ids: number[] = [];
  for (const word of words)
    for (let bits = word | 0; bits !== 0; bits &= bits - 1)
      ids.push(32 * Math.floor(word / WORD) + 31 - Math.clz32(bits & -bits));
  return ids;
}

export const negated = (number: number): number => -number;

/** `mark`: a time, and at least one id. */
export function packedMark([timeMs, ...ids]: readonly number[], facts: readonly number[]): number[] {
  return [timeMs!].concat(wordsOf(ids).map(negated), facts);
}

/** A stored mark as its time and ids. `facts` is undefined unless it was packed. */
export function unpackedMark(stored: readonly number[]): { mark: readonly number[]; facts?: readonly number[] } {
  let end = 1;
  while (end < stored.length && stored[end]! < 0) end++;
  if (end === 1) return { mark: stored };
  return { mark: [stored[0]!, ...idsIn(stored.slice(1, end).map(negated))], facts: stored.slice(end) };
}
