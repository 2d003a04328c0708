/**
 * `String#normalize` in linear time, with the same result. Unicode orders the marks after a letter by their combining class, and the
 * runtime does that with an insertion sort. So a long run of marks is first sorted here, by buckets.
 */

/** The marks before a place, and those from it on. The two half-width signs become marks in the compatible forms. */
const MARKS_AROUND = /(?<=([\p{M}\uff9e\uff9f]*))[\p{M}\uff9e\uff9f]+/uy;
/** The runtime sorts a run of this length quickly. No language has longer ones. */
const SHORT_RUN = 64;
const SHORT_PIECES = /.{1,32}/gu;
/** No later plane has a mark with a combining class. */
const LAST_MARK = 0x1ffff;

let ranks: Uint8Array | undefined;

export function normalized(text: string, form: 'NFD' | 'NFKC'): string {
  if (text.length <= SHORT_RUN) return text.normalize(form);
  const decomposed = (piece: string): string => piece.normalize(form === 'NFD' ? 'NFD' : 'NFKD');
  let head = '';
  let done = 0;
  // Every long run covers one of these places. A look at each character would cost more than the normalisation.
  for (let place = 0; place < text.length; place = Math.max(place, done) + SHORT_RUN) {
    MARKS_AROUND.lastIndex = text.codePointAt(place - 1)! > 0xffff ? place - 1 : place;
    const [after = '', before = ''] = MARKS_AROUND.exec(text) ?? [];
    const run = before + after;
    if (run.length <= SHORT_RUN) continue;
    const end = MARKS_AROUND.lastIndex;
    head += text.slice(done, end - run.length) + sorted(run.replace(SHORT_PIECES, decomposed));
    done = end;
  }
  return (head + text.slice(done)).normalize(form);
}

/** A mark without a class keeps its place, and no other mark passes it. */
function sorted(marks: string): string {
  ranks ??= ranksOfMarks();
  const units = new Uint16Array(marks.length);
  let length = 0;
  let buckets: (number[] | undefined)[] = [];
  for (let i = 0; i <= marks.length; i++) {
    const code = marks.codePointAt(i) ?? 0;
    const rank = ranks[code] ?? 0;
    if (rank === 0) {
      for (const bucket of buckets) {
        if (bucket) units.set(bucket, length);
        length += bucket?.length ?? 0;
      }
      buckets = [];
    }
    buckets[rank] ??= [];
    buckets[rank].push(marks.charCodeAt(i));
    if (code > 0xffff) buckets[rank].push(marks.charCodeAt(++i));
  }
  return Buffer.from(units.buffer).toString('utf16le');
}

/** JavaScript does not tell the combining classes, but its own sorting shows their order. The index is the code point. */
function ranksOfMarks(): Uint8Array {
  const isOrdered = (text: string): boolean => text.normalize('NFD') === text;
  const all = Array.from({ length: LAST_MARK }, (_, code) => String.fromCodePoint(code));
  // These two marks have the highest and the lowest class. Only a character without a class keeps them apart.
  const marks = all.filter((each) => /\p{M}/u.test(each) && isOrdered(each) && !isOrdered(`\u0345${each}\u0334`));
  const ordered = [...marks.join('').normalize('NFD')];
  const table = new Uint8Array(LAST_MARK);
  let rank = 0;
  for (const [i, mark] of ordered.entries()) {
    if (i === 0 || !isOrdered(mark + ordered[i - 1])) rank++;
    table[mark.codePointAt(0)!] = rank;
  }
  return table;
}
