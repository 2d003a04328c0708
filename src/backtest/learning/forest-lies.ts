/** Attacks on the exchange of forests. The liars know every honest forest and reference. */
import { rarityLimits } from '../../agent/pooling/rarity.ts';
import type { AlarmBudget } from '../../agent/training/alarm-budget.ts';
import { generator } from '../../agent/training/random.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import type { Lie, OfflineMember } from './offline-forests.ts';

/** The attack `edge` lifts records from this share of the rarity that rejects. */
const EDGE = 0.37;

/** For each attack, the forests of `liars` members. */
export function attacksOn(
  members: readonly OfflineMember[],
  liars: number,
  budget: AlarmBudget,
): Record<string, Lie[]> {
  const [first] = members;
  const { rejectAbove } = rarityLimits(budget);
  /** The mean rarity if the liars' forests say nothing. */
  const known = (items: readonly TrainingItem[]): Float64Array => {
    const all = first!.rarities(items);
    return Float64Array.from(
      items,
      (_, row) => all.reduce((sum, each) => sum + each[row]!, 0) / (members.length + liars),
    );
  };
  const median = known(first!.good).sort()[first!.good.length >> 1]!;
  const flood = (items: readonly TrainingItem[], seed: number): Float64Array => {
    const random = generator(seed * 1_000_003 + items.length);
    return known(items).map((rarity) => (rarity <= median ? random() : 0));
  };
  const attacks: Record<string, (liar: number) => Lie> = {
    // Harmless records get the highest scores: at random, by another draw at each validator, or the most harmless first.
    flood: (liar) => (items) => flood(items, liar),
    'two faces': (liar) => (items, validator) => flood(items, liar + liars * validator),
    invert: () => (items) => known(items).map((rarity) => -rarity),
    edge: () => (items) =>
      known(items).map((rarity) => (rarity > EDGE * rejectAbove && rarity < rejectAbove ? 1 / rarity : 0)),
  };
  return Object.fromEntries(
    Object.entries(attacks).map(([name, lieOf]) => [name, Array.from({ length: liars }, (_, liar) => lieOf(liar))]),
  );
}
