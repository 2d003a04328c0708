/** The orders that simulated members label and judge, and the forests of the liar. */
import { forestText } from '../../agent/forest/format.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import type { SeededRandom } from '../random.ts';

export const ORDER = 'order';
/** Each of the first members knows the bad orders that have a high value in one of these fields. */
export const FAMILIES = ['amount', 'items', 'returns'] as const;
/** Enough for one of five forests to reject alone. */
const [GOOD_ROWS, BAD_ROWS] = [700, 30];
const HIGH = 100;

export type Order = Readonly<Record<(typeof FAMILIES)[number] | 'customer' | 'day', number>>;

/** Good orders have so few different values that no honest forest finds one of them rare. All tables have customer 0 and day 0. */
export function orderOf(random: SeededRandom, family?: number): Order {
  const values = FAMILIES.map((name, i) => [name, i === family ? HIGH : random.below(2)]);
  return { ...Object.fromEntries(values), customer: 0, day: 0 };
}

/** Undefined for a good order. */
export function familyOf(order: Order): number | undefined {
  const family = FAMILIES.findIndex((name) => order[name] === HIGH);
  return family < 0 ? undefined : family;
}

/** The liar has the family of the first member. A later member has no bad orders. */
export function tableOf(random: SeededRandom, member: number): TrainingItem[] {
  const bad = member > FAMILIES.length ? 0 : BAD_ROWS;
  return Array.from({ length: GOOD_ROWS + bad }, (_, row) => {
    const reject = row >= GOOD_ROWS;
    return { kind: ORDER, data: orderOf(random, reject ? member % FAMILIES.length : undefined), reject };
  });
}

/** A forest that gives all labelled orders the same score, and the highest one to each order in which this field is above 0. */
export function lyingForest(field: 'customer' | 'day'): string {
  return forestText({ kind: ORDER, input: [field], trees: [[0, 0, 0, 32_767]] });
}
