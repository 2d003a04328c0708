/** A list finds a value among its entries: as it is written, or in another spelling of the same address, host or name. */
import { looseForm } from '../loose-form.ts';
import { foldedName } from '../names.ts';
import { converted, Unusable } from '../values.ts';
import { type Hosted, hostedOf, nameFormsOf, transliterationsOf, wildcardsOver } from './entry-forms.ts';
import { ipRangeOf, isCovered, isUnusualAddress } from './ip-ranges.ts';
import { type SortedTexts, TextIndex } from './sorted-texts.ts';

/** `exact`: only the id as it is written. `loose`: also its loose form. Without either, a list matches an entry by what it is. */
export const LIST_MATCHES = ['exact', 'loose'] as const;
export type ListMatch = (typeof LIST_MATCHES)[number];

interface ListTexts<Texts> {
  readonly entries: Texts;
  /** The ids of entries with invisible characters. The entries keep these characters, because their hash is a part of a policy's id. */
  readonly cleaned: Texts;
  /** The loose forms that differ from their entries, except those of hosts. */
  readonly respelt: Texts;
  /** The forms of host names, mail addresses and URLs that differ from their entries. */
  readonly hosts: Texts;
  /** Their loose forms. `J.Smith` looks like a host, and must still stop `J Smith`. */
  readonly looseHosts: Texts;
  readonly wildcards: Texts;
  readonly names: Texts;
  readonly ranges: Texts;
}

export interface PackedList {
  readonly texts: ListTexts<SortedTexts>;
  /** The hash of the entries, in hex. It does not depend on their order, on repeats, or on the format of their file. */
  readonly sha256: string;
  readonly match: ListMatch | undefined;
  /** True if an entry is a wildcard, or a range of several addresses. */
  readonly hasPatterns: boolean;
}

export const RESPELT = new Unusable(
  'is in the list with other capitals, accents, separators, leading zeros or order of words: write both in the same way',
);
/** A longer list has ids, and no names of fields. */
const MAX_NAMES = 10_000;
const WITH_PORT = /^([^/@:]+):\d+$/;
/** DNS allows no longer name. */
const MAX_HOST_LENGTH = 253;

/** A fraction or a boolean has lost its spelling, so a list cannot find it. */
export const idOf = (value: unknown): string | Unusable | undefined =>
  converted(converted(value, 'text'), 'id') as string | Unusable | undefined;

/** A list as a condition uses it. */
export interface Lookup extends Pick<EntryList, 'has' | 'hasName'> {
  /** Takes the place of the list for these fields, whose values are pseudonyms. */
  readonly byField?: ReadonlyMap<string, Lookup>;
}

export class EntryList {
  readonly size: number;
  readonly sha256: string;
  readonly match: ListMatch | undefined;
  readonly hasPatterns: boolean;
  /** The entries in UTF-8, one in each line. */
  readonly lines: Uint8Array;
  readonly #index: ListTexts<TextIndex>;
  #foldedNames: ReadonlySet<string> | undefined;

  constructor({ texts, sha256, match, hasPatterns }: PackedList) {
    const indexes = Object.entries(texts).map(([name, each]) => [name, new TextIndex(each)]);
    this.#index = Object.fromEntries(indexes);
    this.size = this.#index.entries.size;
    this.sha256 = sha256;
    this.match = match;
    this.hasPatterns = hasPatterns;
    this.lines = texts.entries.bytes;
  }

  /** Looks for the name of a field, and ignores capitals. */
  hasName(name: string): boolean {
    if (this.size > MAX_NAMES) return [name, name.toLowerCase(), name.toUpperCase()].some((id) => this.#isEntry(id));
    this.#foldedNames ??= new Set(Buffer.from(this.lines).toString().split('\n').slice(0, -1).map(foldedName));
    return this.#foldedNames.has(foldedName(name));
  }

  /** A whole number is found by its digits. {@link RESPELT} if the value may be an entry in another spelling, and may be a look-alike. */
  has(value: unknown): boolean | Unusable {
    const id = idOf(value);
    if (typeof id !== 'string') return id ?? false;
    if (this.#isEntry(id)) return true;
    if (this.match !== undefined) return this.match === 'loose' && this.#hasLoose(looseForm(id), id) && RESPELT;
    const { ranges, looseHosts, names } = this.#index;
    const range = ranges.size > 0 ? ipRangeOf(id) : undefined;
    if (range && isCovered(range, (text) => ranges.floorOf(text))) return isUnusualAddress(id) ? RESPELT : true;
    const hosted = looseHosts.size > 0 ? hostedOf(id) : undefined;
    const found = hosted !== undefined && this.#hasHosted(hosted, id);
    if (found) return found;
    for (const spelling of transliterationsOf(id)) {
      const loose = looseForm(spelling);
      if (this.#hasLoose(loose, id) || (hosted === undefined && looseHosts.has(loose))) return RESPELT;
      if (names.size > 0 && nameFormsOf(spelling).some((form) => names.has(form))) return RESPELT;
    }
    return false;
  }

  #isEntry(id: string): boolean {
    return this.#index.entries.has(id) || this.#index.cleaned.has(id);
  }

  #hasLoose(loose: string, id: string): boolean {
    return this.#index.respelt.has(loose) || (loose !== id && this.#isEntry(loose));
  }

  #hasHosted({ form, host }: Hosted, id: string): boolean | Unusable {
    const { hosts, wildcards } = this.#index;
    if (host !== undefined && wildcards.size > 0) {
      // A client must not escape a wildcard by a name that is too long.
      const isBelow = wildcardsOver(host.slice(-MAX_HOST_LENGTH - 2)).some((each) => wildcards.has(each));
      // Browsers read a backslash as a slash, so such a sign could hide another host before an allowed one.
      if (isBelow) return /^[\w.-]+$/.test(host) || RESPELT;
    }
    if (hosts.has(form) || (form !== id && this.#isEntry(form))) return RESPELT;
    const [, bare] = WITH_PORT.exec(form) ?? [];
    return bare !== undefined && this.#hasHosted({ form: bare, host: bare }, id) && RESPELT;
  }
}
