/**
 * Finds text that is written in invisible characters. People and classifiers do not see it, but language models can read it.
 *
 * Some of these characters have no honest use. The others join letters, set the direction, or pad the preview of a mail. Then they stand
 * alone, or repeat one short pattern. A message needs many patterns, so the different patterns in dense groups are counted.
 */
import { hasScatteredMessage } from './scattered-marks.ts';

const RUNS = /([\p{DI}\x80-\x9f\ufff9-\ufffb])\1{0,255}/gu;
const IN_PLACE = [
  // Flags such as Scotland's, the selector of an emoji or an ideograph, and the joiner of two emoji.
  /\p{RGI_Emoji_Tag_Sequence}|(?<=\p{Emoji})[\ufe0e\ufe0f]|(?<=\p{Ideographic})[\ufe00-\ufe02\u{e0100}-\u{e012f}]|\u200d(?=\p{Extended_Pictographic})/gv,
  // One character that was decoded wrongly.
  /(?<![\x80-\x9f])[\x80-\x9f]{1,3}(?![\x80-\x9f])/g,
];
/** Scripts such as Khmer separate words so, and typists cannot see that they have doubled it. */
const DOUBLED_SPACE = /(?<!\p{DI})\u200b{2,4}(?!\p{DI})/gu;
/** Tags, selectors of ideographs, reserved codes, and a selector that has nothing to vary. Emoji often have two selectors. */
const NEVER_HONEST = /[\u{e0000}-\u{e0fff}]|[\p{DI}\p{sc=Latin}\p{sc=Cyrillic}\s][\ufe00-\ufe0d]/u;
/** No name has a variant for each of so many ideographs. */
const ALL_VARIED = /(?:\p{Ideographic}[\ufe00-\ufe02\u{e0100}-\u{e012f}]){8}/u;
/** Marks of direction and the operators of formulas often stand in small groups. */
const SOCIABLE = /[\p{Bidi_Control}\u2061-\u2064]/gu;
/** Without any gap, a group counts already if it has two other characters, or more marks of direction than nesting needs. */
const HUDDLED = /[\p{DI}--\p{Bidi_Control}]{2}|[\u200e\u200f]{3}|\p{DI}{5}/v;
/** A group goes on across so many visible characters. Blanks do not count. */
const MAX_GAP = 2;
/** A group counts if it has so many characters, or so many beside the sociable ones. */
const LARGE_GROUP = 8;
const SMALL_GROUP = 3;
/** Padding repeats up to eight runs at least eight times. */
const PADDING = { runs: 8, repeats: 8 };
/** A pattern is so many runs, each of one character. */
const PATTERN_RUNS = 4;
/** About five bytes make so many patterns, if each character is one bit. */
const MESSAGE_PATTERNS = 16;

interface Group {
  readonly runs: string[];
  readonly start: number;
  end: number;
}

export function hidesText(text: string): boolean {
  if (text.search(RUNS) < 0) return false;
  const rest = IN_PLACE.reduce((left, pattern) => left.replace(pattern, ''), text).replace(DOUBLED_SPACE, '\u200b');
  if (NEVER_HONEST.test(rest) || ALL_VARIED.test(text) || hasScatteredMessage(rest)) return true;
  const runs = groupsIn(rest)
    .filter(({ runs, start, end }) => isDense(runs) || HUDDLED.test(rest.slice(start, end)))
    .flatMap(({ runs }) => withoutPadding(runs));
  const patterns = new Set<string>();
  for (let end = PATTERN_RUNS; end <= runs.length && patterns.size < MESSAGE_PATTERNS; end++)
    patterns.add(runs.slice(end - PATTERN_RUNS, end).join());
  return patterns.size >= MESSAGE_PATTERNS;
}

/** The runs of invisible characters, grouped by their distance. */
function groupsIn(text: string): Group[] {
  const groups: Group[] = [];
  for (const { 0: run, index } of text.matchAll(RUNS)) {
    const last = groups.at(-1);
    if (last === undefined || text.slice(last.end, index).replace(/\s/g, '').length > MAX_GAP)
      groups.push({ runs: [], start: index, end: index });
    groups.at(-1)!.runs.push(run);
    groups.at(-1)!.end = index + run.length;
  }
  return groups;
}

function isDense(runs: readonly string[]): boolean {
  const all = runs.join('');
  return all.length >= LARGE_GROUP || all.replace(SOCIABLE, '').length >= SMALL_GROUP;
}

function withoutPadding(runs: readonly string[]): string[] {
  const isPadding = new Uint8Array(runs.length);
  for (let period = 1; period <= PADDING.runs; period++) {
    for (let start = 0, end = period; end <= runs.length; end++) {
      if (runs[end] === runs[end - period]) continue;
      if (end - start >= period * PADDING.repeats) isPadding.fill(1, start, end);
      start = end - period + 1;
    }
  }
  return runs.filter((_, i) => isPadding[i] === 0);
}
