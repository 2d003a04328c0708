/**
 * Finds a message in invisible characters that are scattered over a text.
 *
 * An honest mark follows from its visible neighbours: the same kind of place gets the same mark, such as a joiner inside a Persian word.
 * The marks of a message do not. So the places are sorted into kinds, and the marks that are unusual for their kind of place are counted.
 * Words in Latin, Cyrillic or Greek need no marks. Inside and between these plain words, the absence of a mark is a choice too.
 *
 * This cannot find every code. Honest texts need soft hyphens, joiners, selectors, marks of direction or of formulas, and blanks. A sender
 * can spell a message, bit by bit, by using or omitting those.
 */

/** The kinds of neighbours. Every other character is a sign. */
const NEIGHBOURS = Object.entries({
  plain: /[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}]/u,
  rightToLeft: /[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}]/u,
  letter: /[\p{L}\p{M}]/u,
  digit: /\p{N}/u,
});
/** For two kinds of places, a pattern that finds those without a mark. */
const UNMARKED: Readonly<Record<string, RegExp>> = {
  'plain blank plain': /[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}] (?=[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}])/gu,
  'plain nothing plain': /[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}](?=[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}])/gu,
};
/** These marks have a purpose where they stand, so a writer chooses them freely. */
const AT_WORK = [
  // A place to break a word or an identifier, a broken ligature, and the form of a Mongolian letter.
  /(?<=[\p{L}\p{M}])\xad(?=\p{L})|(?<=[a-z])\u200b(?=[A-Z][a-z])|(?<=f)\u200c(?=[a-z])|(?<=\p{sc=Mongolian})[\u180b-\u180f]/gu,
  // The form of an Indic consonant, behind its virama.
  /(?<=[\u094d\u09cd\u0a4d\u0acd\u0b4d\u0bcd\u0c4d\u0ccd\u0d4d\u0dca\u1039\u103a\u17d2])[\u200c\u200d]/gu,
  // A call or a product in a formula, beside a variable or a bracket.
  /[\u2061\u2062](?:(?<=(?:(?<![\p{L}\p{M}])\p{L}|\p{Pe})\s?.)|(?=\s?(?:\p{L}(?![\p{L}\p{M}])|\p{Ps})))/gu,
  // The end of a line's part that has its own direction, such as a name.
  /\u202c(?<=[\u202a\u202b\u202d\u202e]\P{DI}{1,256}.)|\u2069(?<=[\u2066-\u2068]\P{DI}{1,256}.)/gu,
];
/** Such a part may begin anywhere. */
const OPENING = /^[\u202a\u202b\u202d\u202e\u2066-\u2068]\s*$/;
/** A mark, with the blanks and the further marks behind it. */
const MARKS = /\p{DI}[\s\p{DI}]{0,255}/gu;
/** About six bytes make so many unusual marks, if each mark is one bit. */
const MESSAGE_MARKS = 24;
/** So many different marks in one kind of place are an alphabet. */
const MESSAGE_LETTERS = 8;
/** A mark is expected if it has followed the same few marks before. */
const CONTEXT_MARKS = 3;

/** The marks of one kind of place, in their order. A number stands for so many places without a mark. */
type Marks = (string | number)[];

export function hasScatteredMessage(written: string): boolean {
  const text = AT_WORK.reduce((left, pattern) => left.replace(pattern, ''), written);
  let unusual = 0;
  for (const marks of marksByPlace(text)) {
    const letters = new Set(marks.filter((mark) => typeof mark === 'string').map(charactersOf));
    if (letters.size >= MESSAGE_LETTERS) return true;
    unusual += unusualIn(marks);
  }
  return unusual >= MESSAGE_MARKS;
}

function marksByPlace(text: string): Marks[] {
  const kinds = new Map<string, { readonly marks: Marks; end: number }>();
  let end = -1;
  for (const { 0: run, index } of text.matchAll(MARKS)) {
    const start = startOfBlanks(text, index);
    const isPadding = start <= end;
    end = index + run.length;
    if (isPadding) continue;
    const kind = kindOfPlace(text, start, end) + (OPENING.test(run) ? ' opening' : '');
    const places = kinds.get(kind) ?? { marks: [], end };
    const unmarked = UNMARKED[kind];
    const skipped = unmarked && text.slice(places.end, start).match(unmarked);
    if (skipped) places.marks.push(skipped.length);
    // Typists cannot see that they have doubled a mark, or on which side of a blank it stands.
    places.marks.push(unmarked ? text.slice(start, end) : charactersOf(run));
    places.end = end;
    kinds.set(kind, places);
  }
  return Array.from(kinds.values(), ({ marks }) => marks);
}

/** Two counts are taken, because each is too high for some honest texts: those with single slips, and those with a repeated layout. */
function unusualIn(marks: Marks): number {
  const counts = Map.groupBy(marks, (mark) => mark).values();
  const others = marks.length - counts.reduce((most, { length }) => Math.max(most, length), 0);
  const followers = new Map<string, string | number>();
  let unexpected = 0;
  for (let i = 1; i < marks.length; i++) {
    const context = marks.slice(Math.max(0, i - CONTEXT_MARKS), i).join();
    if (marks[i] !== (followers.get(context) ?? marks[i - 1])) unexpected += 1;
    followers.set(context, marks[i]!);
  }
  return Math.min(others, unexpected);
}

function charactersOf(mark: string): string {
  return [...new Set(mark.match(/\p{DI}/gu))].join('');
}

function startOfBlanks(text: string, end: number): number {
  let start = end;
  while (start > 0 && /[^\S\ufeff]/.test(text[start - 1]!)) start -= 1;
  return start;
}

/** Such as `digit blank sign`. */
function kindOfPlace(text: string, start: number, end: number): string {
  const between = text.slice(start, end);
  const blank = /[^\S\ufeff]/.test(between) ? 'blank' : 'nothing';
  const before = [...text.slice(Math.max(0, start - 2), start)].at(-1) ?? '';
  const [after = ''] = text.slice(end, end + 2);
  return `${kindOf(before)} ${between.includes('\n') ? 'line' : blank} ${kindOf(after)}`;
}

function kindOf(character: string): string {
  return NEIGHBOURS.find(([, pattern]) => pattern.test(character))?.[0] ?? 'sign';
}
