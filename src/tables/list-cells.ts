/** Divides the cells of a list's file into entries, as the setting `split` says. */
import { isName } from '../records/rules/entry-forms.ts';
import type { ListPacker } from '../records/rules/list-packer.ts';

/** A URL may have a semicolon of its own, and so may `&amp;`. */
const JOINED = /^(?!\w+:\/\/).*(?<!&#?\w{1,8});./s;

export class ListCells {
  /** Undefined if every cell is one entry. */
  readonly sign: string | undefined;
  readonly packer: ListPacker;
  readonly #isDeclared: boolean;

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
    packer.add(cell, place, isPlain);
    if (this.#isDeclared || typeof cell !== 'string' || !cell.includes(';')) return;
    // Nothing says whether the semicolon divides entries, so each part can only stop a record.
    const whole = packer.remark === ';' ? packer.cutRemark!(cell) : cell;
    if (JOINED.test(whole)) for (const part of partsOf(whole, ';')) packer.addPart(part, place);
  }
}

/** Some publishers write a cell as a row of CSV. So a part in quotes is whole, and loses its quotes. */
function partsOf(cell: string, sign: string): string[] {
  const end = `(?:${RegExp.escape(sign)}|$)`;
  const parts = cell.matchAll(new RegExp(` *"([^"]*(?:""[^"]*)*)"${end}|(.*?)${end}`, 'gsy'));
  return Array.from(parts, ([, quoted, plain]) => (quoted?.replaceAll('""', '"') ?? plain!).trim());
}
