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

  /** The amount that counts against a card's limit, while all its payments lie in one window. */
  usedBy(card: number, paid: readonly Payment[]): number {
    return sumOf([...paid, ...this.imported].filter((each) => each.card === card));
  }

  /** Describes each breach of the first three laws. */
  *breachesIn({ overMs }: History, paid: readonly Paid[]): Generator<string> {
    for (const id of this.told) if (!paid.some((each) => each.id === id)) yield `law 2: the YES of ${id} is gone`;
    for (const { n, card, amount, atMs, key, id } of paid) {
      if (amount < 0) yield `law 1: the negative P${n} has made room for card ${card}`;
      const within = paid.filter((each) => each.atMs >= atMs && each.atMs < atMs + overMs);
      const used = this.usedBy(card, within);
      if (used > LIMIT) yield `law 1: card ${card} has paid ${used}`;
      if (key !== 'none' && paid.some((each) => each.n === n && each.id !== id)) yield `law 2: P${n} has YES twice`;
      const stop = this.stopped.get(card);
      const isLater = stop !== undefined && (this.approvedMs.get(n) ?? atMs) > stop.fromMs;
      if (isLater && atMs < stop.untilMs) yield `law 3: P${n} has YES after card ${card} was stopped`;
    }
  }
}

function sumOf(payments: readonly Payment[]): number {
  return payments.reduce((sum, { amount }) => sum + amount, 0);
}
