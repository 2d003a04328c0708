/** Collects the entries of a list, and the forms by which it finds other spellings of them. */
import { createHash } from 'node:crypto';
import { PqError } from '../../errors.ts';
import { looseForm } from '../loose-form.ts';
import { plainText, Unusable, withoutZeroFraction } from '../values.ts';
import { hostedOf, nameFormsOf, transliterationsOf } from './entry-forms.ts';
import { idOf, type ListMatch, type PackedList } from './entry-list.ts';
import { type IpRange, ipRangeOf, isUnusualAddress, mergedRanges } from './ip-ranges.ts';
import { MAX_ENTRY_LENGTH, MAX_LIST_ENTRIES } from './limits.ts';
import { sortedTexts } from './sorted-texts.ts';

/** A text in Windows-1252 has these in place of signs such as ’, if a program took it for Latin-1. */
const MISREAD = /[\u0080-\u009f]/g;
const WINDOWS_1252 = '€ ‚ƒ„…†‡ˆ‰Š‹Œ Ž  ‘’“”•–—˜™š›œ žŸ';
/** Patterns of other programs: `4111*`, `*@a.example`, `.a.example`, `||a.example^`, and a range of IP addresses that is not valid. */
const PATTERN =
  /^\*(?!\*)|[^*\s]\*$|^[.@]\S+\.\p{L}+$|^\|\||^(?:\d+\.){3}\d+ ?[/-] ?[\d.]+$|^[\da-f]*:[\da-f:]*:[\da-f]*\/\d+$/iu;
/** Lines of other programs' files: `0.0.0.0 a.example b.example`, `address=/a.example/`, `a.example^$image`, `a[.]example`. */
const FOREIGN_LINE = /^(?:0\.0\.0\.0|127\.0\.0\.1)\s.*\p{L}|^(?:address|server|local)=\/|\w\^(?:\$\S*)?$|\w\[\.\]\w/u;
/** `Store # 5` and `Store #T-5` have none. */
const REMARK = /\s(?:#|\/\/)\s+(?!\d+$)\S|^[A-Z]{2}\d\d[A-Z\d ]{11,40}\(/;
const TWO_NUMBERS = /^(\d{4,}) ?- ?(\d{4,})$/;

/** Counts entries of one sort, and remembers the first. */
class Sightings {
  count = 0;
  first = '';

  add(place: string): void {
    if (this.count++ === 0) this.first = place;
  }

  /** Begins a new count. Gives no note for `tolerated` entries or fewer. */
  takeNote(what: string, advice: string, tolerated = 0): string[] {
    const { count, first } = this;
    this.count = 0;
    return count > tolerated ? [`${first} ${what}${count > 1 ? ` (${count} entries in all)` : ''}. ${advice}`] : [];
  }
}

export class ListPacker {
  readonly #match: ListMatch | undefined;
  readonly #entries: string[] = [];
  readonly #cleaned: string[] = [];
  readonly #respelt: string[] = [];
  readonly #hosts: string[] = [];
  readonly #looseHosts: string[] = [];
  readonly #wildcards: string[] = [];
  readonly #names: string[] = [];
  readonly #ranges: IpRange[] = [];
  readonly #misread = new Sightings();
  readonly #patterns = new Sightings();
  readonly #remarks = new Sightings();
  readonly #numberRanges = new Sightings();
  /** Entries of two numbers that are no range. If they are the majority, the others are ids too. */
  #numberPairs = 0;
  #hasRanges = false;
  #count = 0;

  constructor(match?: ListMatch) {
    this.#match = match;
  }

  /** Remarks on the entries since the last call that will not match as their author may expect. */
  takeNotes(): string[] {
    const literal = 'If that is meant, give the list match: exact.';
    const pairs = this.#numberPairs;
    this.#numberPairs = 0;
    return [
      ...this.#misread.takeNote('has a control character from a wrong encoding', 'It is read as Windows-1252.'),
      ...this.#patterns.takeNote(
        'looks like a pattern, but matches only its own text',
        `A list knows *.name and ranges of IP addresses, and a condition has matches(). ${literal}`,
      ),
      ...this.#remarks.takeNote(
        'seems to have a remark, which counts as a part of the entry',
        `Put the remark in a line or a column of its own. ${literal}`,
      ),
      ...this.#numberRanges.takeNote(
        'looks like a range of numbers, but matches only its own text',
        `List each number, or compare the number in a condition. ${literal}`,
        pairs,
      ),
    ];
  }

  /** `place` names the entry in an error, such as `Line 7`. Throws `CONFIG_LIST`. */
  add(value: unknown, place: string): void {
    const refuse = (problem: string): never => {
      throw new PqError('CONFIG_LIST', `${place} ${problem}.`, { place });
    };
    const read = idOf(value) ?? '';
    const id = read instanceof Unusable ? refuse(read.problem) : read;
    const entry = id === value ? id : String(value).trim().normalize('NFKC');
    if (entry === '') return;
    if (entry.length > MAX_ENTRY_LENGTH) refuse(`has more than ${MAX_ENTRY_LENGTH} characters`);
    if (/(?![\u0080-\u009f])\p{Cc}/u.test(entry))
      refuse('has a line break or another control character: look for a wrong quote');
    if (++this.#count > MAX_LIST_ENTRIES) refuse(`is beyond the ${MAX_LIST_ENTRIES} entries of a list: split the list`);
    this.#entries.push(entry);
    if (id !== entry) this.#cleaned.push(id);
    // The hash of a list has always covered both spellings.
    if (withoutZeroFraction(entry) !== undefined) this.#entries.push(id);
    this.#addForms(id, place);
    if (id === entry || entry.search(MISREAD) < 0) return;
    const repaired = plainText(entry.replace(MISREAD, (sign) => WINDOWS_1252[sign.charCodeAt(0) - 0x80]!));
    this.#misread.add(place);
    this.#cleaned.push(repaired);
    this.#addForms(repaired, place);
  }

  pack(): PackedList {
    const texts = {
      entries: sortedTexts(this.#entries),
      cleaned: sortedTexts(this.#cleaned),
      respelt: sortedTexts(this.#respelt),
      hosts: sortedTexts(this.#hosts),
      looseHosts: sortedTexts(this.#looseHosts),
      wildcards: sortedTexts(this.#wildcards),
      names: sortedTexts(this.#names),
      ranges: sortedTexts(mergedRanges(this.#ranges)),
    };
    const sha256 = createHash('sha256').update(texts.entries.bytes).digest('hex');
    return { texts, sha256, match: this.#match, hasPatterns: this.#hasRanges || this.#wildcards.length > 0 };
  }

  #addForms(id: string, place: string): void {
    if (this.#match === 'loose') this.#addLoose(id, id);
    if (this.#match !== undefined) return;
    const range = ipRangeOf(id);
    if (range !== undefined) {
      this.#ranges.push(range);
      this.#hasRanges ||= range.first !== range.last;
      if (isUnusualAddress(id)) this.#addLoose(id, id);
      return;
    }
    const hosted = hostedOf(id);
    const isWildcard = /^\*(?:\.[\w-]+)+$/.test(hosted?.host ?? '');
    if (isWildcard) this.#wildcards.push(hosted!.host!);
    else this.#noteLookOf(id, place);
    if (hosted !== undefined) {
      if (hosted.form !== id) this.#hosts.push(hosted.form);
      this.#looseHosts.push(looseForm(id));
      return;
    }
    for (const spelling of transliterationsOf(id)) {
      this.#addLoose(spelling, id);
      this.#names.push(...nameFormsOf(spelling));
    }
  }

  #addLoose(spelling: string, id: string): void {
    const loose = looseForm(spelling);
    if (loose !== id) this.#respelt.push(loose);
  }

  #noteLookOf(id: string, place: string): void {
    if (PATTERN.test(id) || FOREIGN_LINE.test(id)) this.#patterns.add(place);
    else if (REMARK.test(id)) this.#remarks.add(place);
    const [, from, to = ''] = TWO_NUMBERS.exec(id) ?? [];
    if (from === undefined) return;
    const isRound = from.endsWith('00') && to.endsWith('99');
    if (from.length === to.length && from < to && (isRound || from.startsWith(to.slice(0, 2))))
      this.#numberRanges.add(place);
    else this.#numberPairs += 1;
  }
}
