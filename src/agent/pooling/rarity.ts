/**
 * The rule of rarity, by which a validator joins the forests of all members. It ranks a record among its own good records, once for each
 * forest. A rarity is at least 1, so no forest can hide a record that another one has found.
 *
 * A rarity is at least 1, so a liar cannot cancel the others. Only a validator's own forest is trusted to give rarities beyond those of
 * its good records.
 */
import { scaledToVote, type Thresholds } from '../thresholds.ts';
import type { AlarmBudget } from '../training/alarm-budget.ts';

/** The log-odds beyond its reference by which the own forest's rarity still grows. */
const MAX_EXCESS = 20;

/** Neighbours in a reference are joined while their rarities differ by less than this share. So it has some hundred entries at most. */
const PRECISION = 0.01;
const MIN_GOOD = 100;
/** A forest's best scores are seldom above those of all good records. This multiple of the least number of records leaves room for that. */
const ADVISED_MARGIN = 3;

/** A forest's scores on a validator's good records. Plain data. */
export interface Reference {
  /** Ascending. */
  readonly scores: readonly number[];
  /** For each of them, the number of records above the score before it. */
  readonly atLeast: readonly number[];
}

/** `all` must not be empty. */
export function referenceOf(all: Float64Array): Reference {
  const [scores, atLeast]: [number[], number[]] = [[], []];
  for (const [i, score] of all.toSorted().entries()) {
    if (score === scores.at(-1)) continue;
    if (all.length - i > (1 - PRECISION) * (atLeast.at(-1) ?? Number.POSITIVE_INFINITY)) scores.pop();
    else atLeast.push(all.length - i);
    scores.push(score);
  }
  return { scores, atLeast };
}

/**
 * One in so many good records has this score or a higher one. Equal scores count against the forest, or a constant one would reject
 * everything. Only the validator's own forest is trusted beyond the highest score of its reference.
 */
export function rarityOf({ scores, atLeast }: Reference, score: number, isOwn: boolean): number {
  let [low, high] = [0, scores.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (scores[middle]! < score) low = middle + 1;
    else high = middle;
  }
  if (low < scores.length) return (atLeast[0]! + 1) / (atLeast[low]! + 1);
  return (atLeast[0]! + 1) * (isOwn ? Math.exp(Math.min(MAX_EXCESS, score - scores.at(-1)!)) : 1);
}

/** The mean rarity of the forests. Those that are `unheard` count as 1, so that nothing depends on their scores. */
export function meanRarity(rarities: readonly number[], unheard: readonly number[] = []): number {
  let sum = 0;
  for (let i = 0; i < rarities.length; i++) sum += unheard.includes(i) ? 1 : rarities[i]!;
  return sum / rarities.length;
}

/** The places of the `count` highest rarities among those at the places `peers`. */
export function highestOf(rarities: readonly number[], peers: readonly number[], count: number): number[] {
  return peers.toSorted((a, b) => rarities[b]! - rarities[a]!).slice(0, count);
}

/** The mean rarities up to which a validator approves, and above which it rejects. */
export function rarityLimits({ falseAlarms, reviews }: AlarmBudget): Thresholds {
  return { approveBelow: 100 / (falseAlarms + reviews), rejectAbove: 100 / falseAlarms };
}

/** The good records that a validator needs. With fewer, no peer's forest could keep a record from being approved. */
export function leastGoodFor(budget: AlarmBudget): number {
  return Math.max(MIN_GOOD, Math.ceil(rarityLimits(budget).approveBelow));
}

/** The good records with which one of so many forests can reject a record that only it knows. */
export function advisedGoodFor(budget: AlarmBudget, forests: number): number {
  return Math.ceil(ADVISED_MARGIN * forests * rarityLimits(budget).rejectAbove);
}

/** A mean rarity on the scale of votes. Its logarithm stands for the log-odds, although a rarity is no probability. */
export function scaledRarity(rarity: number, { approveBelow, rejectAbove }: Thresholds): number {
  return scaledToVote(scoreOf(rarity), { approveBelow: scoreOf(approveBelow), rejectAbove: scoreOf(rejectAbove) });
}

const scoreOf = (rarity: number): number => rarity / (rarity + 1);
