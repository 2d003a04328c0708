/** Checks the laws of limits in docs/reference/laws.md, from the final answers alone. */
import { type History, LIMIT, type Payment } from './history.ts';

/** An id with the answer `YES`. */
export interface Paid extends Payment {
  readonly id: string;
}

export class LimitLaws {
  /** The ids for which a client was told `YES`. */
  readonly told = new Set<string>();
  /** Rows that all members had imported before the card's first payment. */
  readonly imported: Payment[] = [];
  /** The blocked or reported cards. A stop binds all members from `fromMs` on, and covers stated times before `untilMs`. */
  readonly stopped = new Map<number, { readonly fromMs: number; readonly untilMs: number }>();
  /** The time at which a person first approved each payment. */
  readonly approvedMs = new Map<number, number>();

  /** The amount that counts against a card's limit at the end, while all its payments lie in one window. */
  usedBy(card: number, paid: readonly Payment[], { midnightMs = Number.NEGATIVE_INFINITY }: History): number {
    const own = [...paid, ...this.imported].filter((each) => each.card === card && each.atMs >= midnightMs);
    return sumOf(own, midnightMs);
  }

  /** Describes each breach of the first three laws. */
  *breachesIn({ overMs, midnightMs, has }: History, paid: readonly Paid[]): Generator<string> {
    for (const id of this.told) if (!paid.some((each) => each.id === id)) yield `law 2: the YES of ${id} is gone`;
    for (const [i, { n, card, amount, atMs, paidMs, key, id }] of paid.entries()) {
      if (amount < 0 && paidMs === undefined) yield `law 1: the negative P${n} has made room for card ${card}`;
      const isWithin = (each: Payment): boolean =>
        midnightMs === undefined
          ? each.atMs >= atMs && each.atMs < atMs + overMs
          : each.atMs >= midnightMs === atMs >= midnightMs;
      // A later refund must not hide a breach. A reviewed payment may get its YES long after its place in the order.
      const sofar = midnightMs === undefined || has.reviews ? paid : paid.slice(0, i + 1);
      const rows = this.imported.filter((each) => midnightMs === undefined || isWithin(each));
      const used = sumOf(
        [...sofar.filter(isWithin), ...rows].filter((each) => each.card === card),
        midnightMs,
      );
      if (used > LIMIT || used < 0) yield `law 1: card ${card} has paid ${used}`;
      if (key !== 'none' && paid.some((each) => each.n === n && each.id !== id)) yield `law 2: P${n} has YES twice`;
      const stop = this.stopped.get(card);
      const isLater = stop !== undefined && (this.approvedMs.get(n) ?? atMs) > stop.fromMs;
      if (isLater && atMs < stop.untilMs) yield `law 3: P${n} has YES after card ${card} was stopped`;
    }
  }
}

/** A refund frees its amount only on the day of its payment. */
function sumOf(payments: readonly Payment[], midnightMs = 0): number {
  const freedBy = ({ amount, atMs, paidMs }: Payment): number =>
    paidMs! >= midnightMs === atMs >= midnightMs ? Math.abs(amount) : 0;
  return payments.reduce((sum, each) => (each.paidMs === undefined ? sum + each.amount : sum - freedBy(each)), 0);
}
