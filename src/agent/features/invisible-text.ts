/**
 * Finds text that is written in invisible characters. People and classifiers do not see it, but language models can read it.
 *
 * Some of these characters have no honest use. The others join letters, set the direction, or pad the preview of a mail. Then they stand
 * alone, or repeat one short pattern. A message needs many patterns, so the different patterns in dense groups are counted.
 *
 * A message counts from about five bytes if its characters stand together, and from about twelve if they are scattered.
 */
import { hasScatteredMessage } from './scattered-marks.ts';

/** Controls and formats that show nothing either. Tabs and line breaks are no such controls. */
const CONTROLS = /[[\p{Cc}--[\t-\r]]\ufff9-\ufffb\u{13430}-\u{1343f}]/gv;
/** The controls move to reserved invisible codes from this one on, so that one class has all invisible characters. */
const MOVED_CONTROLS = 0xe0c00;
const JSON_ESCAPES = /\\(?:[\\bfnrt]|u[\da-fA-F]{4})/g;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\\': '\\', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
const RUNS = /(\p{DI})\1{0,255}/gu;
const IN_PLACE = [
  // Flags such as Scotland's, the selector of an emoji, and the joiner of two emoji.
  /\p{RGI_Emoji_Tag_Sequence}|(?<=\p{Extended_Pictographic})[\ufe0e\ufe0f]|\ufe0f(?=\u20e3)|\u200d(?=\p{Extended_Pictographic})/gv,
  // A quote or a dash of UTF-8, or a quote of Windows, that was read as Latin-1.
  /(?<=\xe2)\x80[\x93\x94\x98\x99\x9c\x9d]|(?<=\w)\x92|(?<!\w)\x93|\x94(?!\w)/g,
];
const IDEOGRAPH_SELECTORS = /(?<=\p{Ideographic})[\ufe00-\ufe02\u{e0100}-\u{e012f}]/gu;
/** Scripts such as Khmer separate words so, and typists cannot see that they have doubled it. */
const DOUBLED_SPACE = /(?<!\p{DI})\u200b{2,4}(?!\p{DI})/gu;
/** Tags, selectors of ideographs, reserved codes, and a selector that has nothing to vary. Emoji often have two selectors. */
const NEVER_HONEST = /[\u{e0000}-\u{e0fff}]|[\p{DI}\p{sc=Latin}\p{sc=Cyrillic}\s][\ufe00-\ufe0d]/u;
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
/** A mail joins two kinds of padding once or twice. */
const MESSAGE_JOINTS = 16;

interface Group {
  readonly runs: string[];
  readonly start: number;
  end: number;
}

/** JSON writes controls and line breaks as visible signs, but a program that reads the record gets the characters. */
export function hidesTextInJson(json: string): boolean {
  return hidesText(json.replace(JSON_ESCAPES, characterOf));
}

function characterOf(written: string): string {
  return SHORT_ESCAPES[written.slice(1)] ?? String.fromCharCode(Number.parseInt(written.slice(2), 16));
}

export function hidesText(plain: string): boolean {
  if (plain.search(RUNS) < 0 && plain.search(CONTROLS) < 0) return false;
  const text = IN_PLACE.reduce((left, pattern) => left.replace(pattern, ''), plain);
  if (NEVER_HONEST.test(text.replace(IDEOGRAPH_SELECTORS, ''))) return true;
  const marked = text.replace(CONTROLS, (control) =>
    String.fromCodePoint(MOVED_CONTROLS + (control.codePointAt(0)! & 0x3ff)),
  );
  return (
    hasScatteredMessage(marked) ||
    hasDenseMessage(marked.replace(IDEOGRAPH_SELECTORS, '').replace(DOUBLED_SPACE, '\u200b'))
  );
}

function hasDenseMessage(text: string): boolean {
  const groups = groupsIn(text)
    .filter(({ runs, start, end }) => isDense(runs) || HUDDLED.test(text.slice(start, end)))
    .map(({ runs }) => withoutPadding(runs));
  if (groups.reduce((sum, { joints }) => sum + joints, 0) >= MESSAGE_JOINTS) return true;
  const runs = groups.flatMap(({ rest }) => rest);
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

/** `joints`: how often one kind of padding is followed by another. */
function withoutPadding(runs: readonly string[]): { readonly rest: string[]; readonly joints: number } {
  const isPadding = new Uint8Array(runs.length);
  const kinds = new Map<number, string>();
  for (let period = 1; period <= PADDING.runs; period++) {
    for (let start = 0, end = period; end <= runs.length; end++) {
      if (runs[end] === runs[end - period]) continue;
      if (end - start >= period * PADDING.repeats) {
        isPadding.fill(1, start, end);
        kinds.set(start, [...new Set(runs.slice(start, start + period))].sort().join());
      }
      start = end - period + 1;
    }
  }
  const inOrder = runs.flatMap((_, i) => kinds.get(i) ?? []);
  const joints = inOrder.filter((kind, i) => i > 0 && kind !== inOrder[i - 1]).length;
  return { rest: runs.filter((_, i) => isPadding[i] === 0), joints };
}
