/** Divides the cells of a list's file into entries, as the setting `split` says. */
import { isName } from '../records/rules/entry-forms.ts';
import type { ListPacker } from '../records/rules/list-packer.ts';

/** A URL may have a semicolon of its own, and so may `&amp;`. */
const JOINED = /^(?!\w+:\/\/).*(?<!&#?\w{1,8});./s;
/** Among published names, far fewer have a semicolon of their own. */
const MANY_JOINED = 0.01;

export class ListCells {
  /** Undefined if every cell is one entry. */
  readonly sign: string | undefined;
  readonly packer: ListPacker;
  readonly #isDeclared: boolean;
  #count = 0;
  #joined = 0;
  #firstJoined = '';

  constructor(packer: ListPacker, split: string | undefined) {
    this.packer = packer;
    this.sign = split === 'none' ? undefined : split;
    this.#isDeclared = split !== undefined;
  }

  /** As {@link ListPacker.add}. */
  add(cell: unknown, place: string, isPlain = false): void {
    const { packer, sign } = this;
    if (typeof cell === 'string' && sign !== undefined) {
      const parts = partsOf(cell, sign);
      // A number among aliases shows no wrong column, and a list of names approves no number anyway.
      const names = packer.holds === 'names' ? parts.filter(isName) : [];
      for (const part of names.length > 0 ? names : parts) packer.add(part, place, isPlain);
      return;
    }
    this.#count += Number(cell !== '');
    const isJoined = !this.#isDeclared && String(cell).includes(';');
    if (isJoined && JOINED.test(packer.cutRemark?.(String(cell)) ?? String(cell)) && this.#joined++ === 0)
      this.#firstJoined = place;
    packer.add(cell, place, isPlain);
  }

  /** `least`: fewer entries with a semicolon get no warning. */
  notes(least = 1): string[] {
    if (this.#joined < least || this.#joined <= MANY_JOINED * this.#count) return [];
    return [
      `${this.#firstJoined} has a semicolon (${this.#joined} of ${this.#count} entries), and matches only as a whole. If a semicolon divides entries, add split: ";". Otherwise add split: none.`,
    ];
  }
}

/** Some publishers write a cell as a row of CSV. So a part in quotes is whole, and loses its quotes. */
function partsOf(cell: string, sign: string): string[] {
  const end = `(?:${sign.replace(/[!-/:-@[-`{-~]/g, '\\$&')}|$)`;
  const parts = cell.matchAll(new RegExp(` *"([^"]*(?:""[^"]*)*)"${end}|(.*?)${end}`, 'gsy'));
  return Array.from(parts, ([, quoted, plain]) => (quoted?.replaceAll('""', '"') ?? plain!).trim());
}
