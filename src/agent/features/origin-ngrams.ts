/** `origin-ngrams/1`: hashed character n-grams, words and shape of the web origin in the field `origin`. */
import { PqError } from '../../common/errors.ts';
import { hash32, hashEnd, hashStart, hashStep, hashText } from '../../protocol/text-hash.ts';
import { eachText } from './each-text.ts';
import type { Extractor } from './extractor.ts';
import { decodeKnown, domainIn } from './known.ts';
import { foldedOf, hostOf, type OriginParts, partsOf, skeletonOf } from './origin.ts';

/** [shortest, longest] n-gram. */
export type NgramRange = readonly [number, number];

/** The `parameters` of a card. A missing range or flag adds no features. */
export interface OriginNgramParameters {
  readonly seed: number;
  /**
   * Ids are 1 … buckets. 0 is padding, and buckets + 1 marks a known domain. So the model's table has buckets + 2 rows, the first
   * of zeros.
   */
  readonly buckets: number;
  /** Maximum number of ids in one row; more are cut off. */
  readonly maxIds: number;
  /** n-grams over the whole host. */
  readonly host?: NgramRange;
  /** n-grams over the registered label, and separately over its subdomains. */
  readonly label?: NgramRange;
  /** n-grams over the registered label as a hurried reader sees it: `rn` is `m`, `1` is `i`, `tt` is `t`. */
  readonly folded?: NgramRange;
  /** n-grams over the label's pattern of vowels, consonants and digits, which is unusual in random names. */
  readonly pattern?: NgramRange;
  /** Words between dots and hyphens. */
  readonly words?: boolean;
  /** Suffix, lengths, counts of labels, hyphens and digits. */
  readonly shape?: boolean;
  /** Registered domains that count as known, encoded as in `known.ts`. Their only id is buckets + 1, repeated {@link KNOWN_TIMES} times. */
  readonly known?: string;
}

/** Maximum number of characters of a host that n-grams are taken from. It bounds the work per origin. */
const MAX_TEXT = 80;
const MAX_BUCKETS = 1 << 22;
const MAX_IDS = 4096;
const MAX_NGRAM = 8;
/** With 8-bit weights, a single id has too little influence, so it is repeated. */
const KNOWN_TIMES = 3;
const RANGES = ['host', 'label', 'folded', 'pattern'] as const;

/** Collects ids 1 … buckets of one origin, each once, at most `maxIds`. It is used again for the next origin, and makes no objects. */
class IdSet {
  readonly #ids: Int32Array;
  #size = 0;
  /** A hash table of the same ids, by their lower bits. 0 is a free place. */
  readonly #places: Int32Array;
  readonly #seed: number;
  readonly #buckets: number;

  constructor({ seed, buckets, maxIds }: OriginNgramParameters) {
    this.#seed = seed;
    this.#buckets = buckets;
    this.#ids = new Int32Array(maxIds);
    this.#places = new Int32Array(2 ** Math.ceil(Math.log2(2 * maxIds)));
  }

  /** A view, which is valid until {@link clear}. */
  get ids(): Int32Array {
    return this.#ids.subarray(0, this.#size);
  }

  clear(): void {
    this.#size = 0;
    this.#places.fill(0);
  }

  add(hash: number): void {
    if (this.#size === this.#ids.length) return;
    const id = 1 + (hash % this.#buckets);
    const mask = this.#places.length - 1;
    let place = id & mask;
    while (this.#places[place] !== 0) {
      if (this.#places[place] === id) return;
      place = (place + 1) & mask;
    }
    this.#places[place] = id;
    this.#ids[this.#size++] = id;
  }

  addName(name: string): void {
    this.add(hash32(name, this.#seed));
  }

  /** Adds all n-grams of `<text>`, hashed as `prefix + gram`. It does not create the strings, because it runs for every proposal. */
  addNgrams(prefix: string, text: string, [shortest, longest]: NgramRange): void {
    const marked = `<${text}>`;
    const start = hashText(hashStart(this.#seed), prefix);
    for (let from = 0; from < marked.length; from += 1) {
      const last = Math.min(marked.length, from + longest);
      let state = start;
      for (let at = from; at < last; at += 1) {
        state = hashStep(state, marked.charCodeAt(at));
        if (at - from + 1 >= shortest) this.add(hashEnd(state));
      }
    }
  }
}

function addShape(set: IdSet, { host, label, suffix, subdomains }: OriginParts): void {
  const depth = subdomains.length;
  const length = Math.min(24, label.length);
  set.addName(`suffix ${suffix}`);
  set.addName(`top ${host.slice(host.lastIndexOf('.') + 1)}`);
  set.addName(`depth ${depth}`);
  set.addName(`length ${length}`);
  set.addName(`hyphens ${Math.min(4, label.split('-').length - 1)}`);
  set.addName(`digits ${Math.min(6, label.replace(/\D/g, '').length)}`);
  set.addName(`idn ${host.includes('xn--')}`);
  set.addName(`depth,length ${depth} ${length >> 1}`);
  set.addName(`suffix,depth ${suffix} ${depth}`);
  set.addName(`suffix,length ${suffix} ${length >> 1}`);
}

/** `metamask2` → `BABABABB0`. */
const patternOf = (text: string): string =>
  text
    .replace(/[b-df-hj-np-tv-z]/g, 'B')
    .replace(/[aeiou]/g, 'A')
    .replace(/\d/g, '0');

/** Adds the ids of an origin's features. The most informative features come first. */
function addFeatures(set: IdSet, parts: OriginParts, parameters: OriginNgramParameters): void {
  const { host, label, folded, pattern, words, shape } = parameters;
  const text = skeletonOf(parts.host).slice(0, MAX_TEXT);
  const name = skeletonOf(parts.label).slice(0, MAX_TEXT);
  const above = parts.subdomains.join('.').slice(0, MAX_TEXT);
  if (shape === true) addShape(set, parts);
  if (words === true) for (const word of text.split(/[^a-z0-9]+/)) if (word !== '') set.addName(`word ${word}`);
  if (label !== undefined) set.addNgrams('l', name, label);
  if (label !== undefined && above !== '') set.addNgrams('s', above, label);
  if (host !== undefined) set.addNgrams('h', text, host);
  if (folded !== undefined) set.addNgrams('f', foldedOf(name), folded);
  if (pattern !== undefined) set.addNgrams('p', patternOf(name), pattern);
}

/** Ids of an origin's features, 1 … buckets, each once, at most `maxIds`. */
export function originIds(origin: string, parameters: OriginNgramParameters): number[] {
  const set = new IdSet(parameters);
  addFeatures(set, partsOf(origin), parameters);
  return [...set.ids];
}

/**
 * Returns a function from an origin to its ids: those of {@link originIds}, or the id for known domains. The next call overwrites them. Throws
 * `MODEL_INPUT`.
 */
export function originReader(parameters: OriginNgramParameters): (parts: OriginParts) => Int32Array {
  const { buckets, known = '', maxIds } = parameters;
  const isKnown = decodeKnown(known);
  const knownIds = new Int32Array(Math.min(maxIds, KNOWN_TIMES)).fill(buckets + 1);
  const set = new IdSet(parameters);
  return (parts) => {
    if (isKnown(domainIn(parts))) return knownIds;
    set.clear();
    addFeatures(set, parts, parameters);
    return set.ids;
  };
}

const isInteger = (value: unknown, least: number, most: number): value is number =>
  Number.isInteger(value) && Number(value) >= least && Number(value) <= most;

const isRange = (value: unknown): value is [number, number] =>
  Array.isArray(value) &&
  value.length === 2 &&
  isInteger(value[0], 1, MAX_NGRAM) &&
  isInteger(value[1], value[0], MAX_NGRAM);

/** Checks a card's parameters. Throws `MODEL_INPUT`. */
export function parseOriginNgramParameters(value: unknown): OriginNgramParameters {
  const given = (typeof value === 'object' && value !== null ? value : {}) as Partial<
    Record<keyof OriginNgramParameters, unknown>
  >;
  const { seed, buckets, maxIds, words = false, shape = false, known = '' } = given;
  const hasNumbers =
    isInteger(seed, 0, 0xffffffff) && isInteger(buckets, 1, MAX_BUCKETS) && isInteger(maxIds, 1, MAX_IDS);
  const hasRanges = RANGES.every((name) => given[name] === undefined || isRange(given[name]));
  if (
    hasNumbers &&
    hasRanges &&
    typeof words === 'boolean' &&
    typeof shape === 'boolean' &&
    typeof known === 'string'
  ) {
    const ranges = RANGES.flatMap((name) => (given[name] === undefined ? [] : [[name, given[name] as NgramRange]]));
    return { seed, buckets, maxIds, words, shape, known, ...Object.fromEntries(ranges) };
  }
  throw new PqError(
    'MODEL_INPUT',
    `"origin-ngrams/1" takes {"seed": u32, "buckets": 1…${MAX_BUCKETS}, "maxIds": 1…${MAX_IDS}, ${RANGES.map((name) => `"${name}"?: [min, max]`).join(', ')}, "words"?: boolean, "shape"?: boolean, "known"?: base64}, n-grams of 1…${MAX_NGRAM}.`,
    { parameters: value },
  );
}

/** The extractor: one int32 tensor, `[rows, maxIds]`, padded with 0. An origin without a host is not judged. */
export function originNgrams(value: unknown): Extractor {
  const parameters = parseOriginNgramParameters(value);
  const { maxIds } = parameters;
  const idsOf = originReader(parameters);
  const field = { path: 'origin', wants: 'text', isOptional: false } as const;
  return {
    fields: [field],
    tensors: [{ type: 'int32', width: maxIds, isPadded: true }],
    extract: eachText((origin, row, out) => {
      const parts = partsOf(origin);
      if (parts.host === '') return false;
      (out[0] as Int32Array).set(idsOf(parts), row * maxIds);
      return true;
    }),
    refusal: ([origin]) =>
      hostOf(origin as string) === '' ? { ...field, problem: 'has no host, or is too long' } : null,
  };
}
