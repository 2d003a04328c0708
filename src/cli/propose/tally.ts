/** Counts the rows that a run has written, and says what is left to do. */

import type { Cells } from '../../bulk/propose/output.ts';
import { causeCountsText } from '../../common/cause.ts';
import { harmless, plural } from '../../common/format.ts';

export class Tally {
  readonly #decisions = new Map<string, number>();
  readonly #causes = new Map<string, number>();
  readonly #rows = { all: 0, yes: 0, no: 0, verified: 0, open: 0, queueFull: 0, outvoted: 0 };

  get hasPending(): boolean {
    return this.#decisions.has('PENDING');
  }

  add({ decision = '', cause, verified, act, review }: Cells, isOutvoted = false): void {
    const rows = this.#rows;
    this.#decisions.set(decision, (this.#decisions.get(decision) ?? 0) + 1);
    rows.all += 1;
    if (act === 'YES') rows.yes += 1;
    if (act === 'YES' && isOutvoted) rows.outvoted += 1;
    if (act === 'NO') rows.no += 1;
    if (verified === 'true') rows.verified += 1;
    if (review === 'OPEN') rows.open += 1;
    if (review === 'QUEUE_FULL') rows.queueFull += 1;
    if (cause) this.#causes.set(cause, (this.#causes.get(cause) ?? 0) + 1);
  }

  /** `isChecked`: the run had a genesis document. `out`: the file with the rows. */
  lines(isChecked: boolean, out: string | undefined): string[] {
    const { all, yes, no, verified, open, queueFull, outvoted } = this.#rows;
    const counts = [...this.#decisions].sort().map(([decision, count]) => `${count} ${decision}`);
    const proofs = isChecked ? ` ${plural(verified, 'proof')} verified.` : '';
    return [
      `${plural(all, 'row')}: ${counts.join(', ')}.${proofs}${out === undefined ? '' : ` The decisions are in ${out}.`}`,
      `The column act says whether to act on a row: ${yes} YES, ${no} NO, ${all - yes - no} NOT_YET.`,
      this.#causes.size > 0 && `Causes, by your member's word: ${harmless(causeCountsText(this.#causes))}.`,
      outvoted > 0 &&
        `Approved although your validator voted against: ${plural(outvoted, 'row')}. pq explain gives its reasons. Only a veto cannot be outvoted.`,
      open > 0 &&
        `Waiting for a review: ${plural(open, 'row')}. People at the members find them with pq review list. Run the same command again to get the rulings.`,
      queueFull > 0 &&
        `No room in the queue of reviews: ${plural(queueFull, 'row')}. When open cases have ended, run the same command again to send them.`,
    ].filter((line) => line !== false);
  }
}
