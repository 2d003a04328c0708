/** Records that are made of repeated pieces. Readers look at the fields `a` and `b`. */
import type { Json, JsonRecord } from '../../src/app/record-format.ts';
import { SeededRandom } from '../../src/sim/random.ts';

export interface Shape {
  readonly name: string;
  /** Makes a record's data whose JSON has about so many bytes. */
  readonly make: (bytes: number) => JsonRecord['data'];
}

const MARKS = ['\u0301', '\u0316', '\u0301\u0316', '\u0f73', '\uff9e\u0301', '\u0301\u200b\u0316', '\ufe0f', '\u200d'];
const LETTERS = [
  'a',
  'A',
  'aA',
  'é',
  'ö ',
  'ß',
  'Σ',
  'İ',
  '漢',
  '한',
  'ﷺ',
  '𝐚',
  '😀',
  '🇩🇪',
  '🇩',
  'é😀 ',
  'the ',
  'Ab, ',
];
const DIGITS = ['0', '1', '1.', '1,', '1:', '1s', '1D', '٣'];
const SEPARATORS = [...' \n\u00a0.,-_/\\:@#%+="', 'a.', 'aa.', 'a-', 'a@', '%41', '://', '../', 'xn--'];
const BRACKETS = ['(', ')', '[', '{', '<', '()', '[CLS]'];
const SCATTERED = ['a\u200b', 'a\u200b a\u200c '];
const PIECES = [...MARKS, ...SCATTERED, ...LETTERS, ...DIGITS, ...SEPARATORS, ...BRACKETS];
const STARTS = ['', 'a', '1.', '0x', '-', 'P', 'PT1.', 'a@', 'a.', 'https://', 'https://a.example/', '10:00:00.'];
const ENDS = ['', '!', '10', ' ', 'é', 'S', '.example', '@a.example'];

const bytesOf = (value: Json): number => Buffer.byteLength(JSON.stringify(value));
const run = (piece: string, bytes: number): string => piece.repeat(bytes / (bytesOf(piece) - 2));
const quoted = (text: string): string =>
  JSON.stringify(text).replace(/[^ -~]/gu, (sign) => `\\u{${sign.codePointAt(0)!.toString(16)}}`);

/** Each list has new numbers. Otherwise a cache of names would favour the smaller records. */
let lists = 0;

function listOf<Item extends Json>(bytes: number, itemAt: (i: number) => Item): Item[] {
  const first = 1_100_000 + 100_000 * (lists++ % 9);
  return Array.from({ length: bytes / (bytesOf(itemAt(first)) + 1) }, (_, i) => itemAt(first + i));
}

function objectOf(bytes: number, keyAt: (i: number) => string, value: Json = 1): JsonRecord['data'] {
  return Object.fromEntries(listOf(bytes, (i) => [keyAt(i), value]));
}

/** Different texts of blanks, which all vanish from a folded name. */
const blanksAt = (i: number): string => i.toString(2).replaceAll('0', ' ').replaceAll('1', '\t');

/** The places of a long text in a record. */
const PLACES = {
  value: (text, bytes) => ({ a: text(bytes), b: 'b' }),
  name: (text, bytes) => ({ a: 'a', b: 'b', [text(bytes)]: 1 }),
  'inner name': (text, bytes) => ({ a: { [text(bytes)]: 1 }, b: 'b' }),
  'two values': (text, bytes) => ({ a: text(0.8 * bytes), b: `${text(0.1 * bytes)}?${text(0.1 * bytes)}` }),
  'short items': (text, bytes) => ({ a: listOf(bytes, () => text(240)), b: 'b' }),
  'long items': (text, bytes) => ({ a: listOf(bytes, () => text(4900)), b: 'b' }),
} satisfies Record<string, (text: (bytes: number) => string, bytes: number) => JsonRecord['data']>;

function textShape(place: keyof typeof PLACES, start: string, pieces: readonly string[], end: string): Shape {
  const text = (bytes: number): string => start + pieces.map((each) => run(each, bytes / pieces.length)).join('') + end;
  const parts = [start && quoted(start), ...pieces.map((each) => `${quoted(each)}…`), end && quoted(end)];
  return { name: `${place}: ${parts.join(' ').trim()}`, make: (bytes) => PLACES[place](text, bytes) };
}

const twice = (value: Json): JsonRecord['data'] => ({ a: value, b: value });

const STRUCTURES: Record<string, Shape['make']> = {
  numbers: (bytes) => twice(listOf(bytes / 2, (i) => i)),
  zeros: (bytes) => ({ a: listOf(bytes, () => 0), b: 1 }),
  texts: (bytes) => ({ a: listOf(bytes, (i) => `é${i}`), b: 'b' }),
  lists: (bytes) => ({ a: listOf(bytes, (i) => [[i]]), b: 'b' }),
  objects: (bytes) => ({ a: listOf(bytes, (i) => ({ account: `DE00000000000${i}`, x: 10, currency: 'EUR' })), b: 'b' }),
  'unlike objects': (bytes) => ({ a: listOf(bytes, (i) => ({ [`k${i}`]: 1 })), b: 'b' }),
  keys: (bytes) => ({ a: 'a', b: 'b', ...objectOf(bytes, (i) => `k${i}`) }),
  'inner keys': (bytes) => twice(objectOf(bytes / 2, (i) => `k${i}`)),
  'dotted keys': (bytes) => ({ a: objectOf(bytes / 2, (i) => `k${i}`), ...objectOf(bytes / 2, (i) => `a.k${i}`) }),
  'misspelt keys': (bytes) => ({
    a: objectOf(bytes / 2, (i) => `k${i}`),
    ...objectOf(bytes / 2, (i) => `a${blanksAt(i)}`, {}),
  }),
  'misspelt dotted keys': (bytes) => ({
    a: { x: objectOf(bytes / 2, (i) => `k${i}`) },
    ...objectOf(bytes / 2, (i) => `a.x${blanksAt(i)}`, {}),
  }),
  'a field twice, and misspelt': (bytes) => ({
    a: { x: listOf(bytes / 3, () => 1000) },
    'a.x': listOf(bytes / 3, () => 1000),
    ...objectOf(bytes / 3, (i) => `a.x${blanksAt(i)}`),
  }),
  'a name with many dots': (bytes) => ({ a: { x: 1 }, [run('a.', bytes)]: 1 }),
  'keys under a long name': (bytes) => ({ [`a${run(' ', bytes / 2)}`]: objectOf(bytes / 2, (i) => `k${i}`) }),
  'items beside a long text': (bytes) => ({ a: listOf(bytes / 2, (i) => `k${i}`), b: ` ${run('é', bytes / 2)}` }),
};

/** Each structure, each piece alone, and `count` texts that the seed draws. */
export function shapesOf(seed: number, count: number): Shape[] {
  const random = new SeededRandom(seed);
  const places = Object.keys(PLACES) as (keyof typeof PLACES)[];
  return [
    ...Object.entries(STRUCTURES).map(([name, make]) => ({ name, make })),
    ...PIECES.map((piece) => textShape('value', '', [piece], '')),
    ...places.map((place) => textShape(place, 'a', ['\u0301', '\u0316'], '')),
    textShape('value', '1.', ['0'], '10'),
    textShape('two values', '', ['a'], ''),
    ...Array.from({ length: count }, () => {
      const pieces = Array.from({ length: random.pick([1, 2]) }, () => random.pick(PIECES));
      return textShape(random.pick(['value', 'value', ...places]), random.pick(STARTS), pieces, random.pick(ENDS));
    }),
  ];
}
