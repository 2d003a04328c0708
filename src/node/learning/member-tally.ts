/** Compares each member's votes with the labels that were given at this node. */
import { BoundedMap } from '../../bounded-map.ts';
import type { Label } from './label-book.ts';

/** Members that are remembered, also of earlier committees. */
export const MAX_MEMBERS = 1024;

interface Sums {
  /** Votes on labelled records, and the sum of their Brier scores. */
  labelled: number;
  squares: number;
}

export type StoredTally = readonly (readonly [member: string, sums: Sums])[];

const NONE: Sums = { labelled: 0, squares: 0 };

export class MemberTally {
  readonly #members = new BoundedMap<string, Sums>(MAX_MEMBERS);

  constructor(stored: StoredTally = []) {
    for (const [member, sums] of stored) this.#members.set(member, sums);
  }

  stored(): StoredTally {
    return this.#members.entries();
  }

  /** Counts a label, and takes back the one that it replaces. */
  add({ votes, reject, was }: Label): void {
    if (was !== undefined) this.#count(votes, was.reject, -1);
    this.#count(votes, reject, 1);
  }

  of(member: string): { readonly labelled: number; readonly brier: number | null } {
    const { labelled, squares } = this.#members.get(member) ?? NONE;
    return { labelled, brier: labelled === 0 ? null : Math.max(0, squares) / labelled };
  }

  #count(votes: Label['votes'], reject: boolean, sign: number): void {
    for (const [member, verdict, confidence] of votes) {
      const sums = this.#members.get(member) ?? { ...NONE };
      this.#members.set(member, sums);
      const p = verdict === 'ABSTAIN' ? 0.5 : verdict === 'REJECT' ? confidence : 1 - confidence;
      sums.labelled += sign;
      sums.squares += sign * (p - Number(reject)) ** 2;
    }
  }
}
