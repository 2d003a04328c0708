/** The votes of some members on the newest records of one proposer and one kind. */
import type { RecentVotes } from '../../client/messages.ts';
import { OPINION } from '../../kernels/kernels.ts';

export const RECENT_RECORDS = 200;

/** A cell has a member's opinion in its two lowest bits, and these flags. */
const OPINION_MASK = 3;
export const FLAG = {
  /** The proposer's policy approves the record. */
  WANTED: 4,
  /** The record is wanted, and this member's vote stands in the way of its approval. */
  OBJECTS: 8,
  /** The record is wanted, and the objections of other members have kept it from its approval. */
  STOPPED: 16,
} as const;
const CELL_VALUES = 32;

export class VoteRing {
  readonly members: number;
  /** The time of the newest record, by the node's steady clock. */
  lastMs = 0;
  #added = 0;
  readonly #cells: Uint8Array;
  /** The number of cells with each value, for each member. So a status need not read the cells. */
  readonly #counts: Uint16Array;

  constructor(members: number) {
    this.members = members;
    this.#cells = new Uint8Array(RECENT_RECORDS * members);
    this.#counts = new Uint16Array(CELL_VALUES * members);
  }

  /** Takes one record, in place of the oldest. `row` has a cell for each member, and each of them gets `flags` too. */
  add(row: Uint8Array, flags: number): void {
    const first = (this.#added % RECENT_RECORDS) * this.members;
    for (let member = 0; member < this.members; member++) {
      if (this.#added >= RECENT_RECORDS) this.#counts[member * CELL_VALUES + this.#cells[first + member]!]!--;
      this.#cells[first + member] = row[member]! | flags;
      this.#counts[member * CELL_VALUES + this.#cells[first + member]!]!++;
    }
    this.#added++;
  }

  /** The number of records on which a member has all these flags. */
  flagged(member: number, flags: number): number {
    return this.#count(member, flags, flags);
  }

  /** The number of wanted records that a member approves. */
  approvedOfWanted(member: number): number {
    return this.#count(member, FLAG.WANTED | OPINION_MASK, FLAG.WANTED | OPINION.APPROVE);
  }

  votesOf(member: number): Pick<RecentVotes, 'approved' | 'rejected' | 'abstained' | 'missed'> {
    return {
      approved: this.#count(member, OPINION_MASK, OPINION.APPROVE),
      rejected: this.#count(member, OPINION_MASK, OPINION.REJECT),
      abstained: this.#count(member, OPINION_MASK, OPINION.ABSTAIN),
      missed: this.#count(member, OPINION_MASK, OPINION.NONE),
    };
  }

  #count(member: number, mask: number, wanted: number): number {
    let count = 0;
    for (let value = 0; value < CELL_VALUES; value++)
      if ((value & mask) === wanted) count += this.#counts[member * CELL_VALUES + value]!;
    return count;
  }
}
