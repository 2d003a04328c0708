/**
 * The shares of good, bad and marked records that an honest member approves with a shared model: alone, with its private copy, and beside a
 * weak model of its own. One of four members makes the weights, from all rows and from bad records with a mark that it calls good. Each figure is the mean of the
 * three honest members, whose thresholds follow from the default budget on their held-out rows.
 */
import { pooled } from '../../src/agent/pooling/shared-or-own.ts';
import { chooseThresholds, DEFAULT_ALARM_BUDGET } from '../../src/agent/training/alarm-budget.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { PrivateCopy } from '../../src/member/learning/private-copy.ts';
import { PrivateLabels, type TrainingItem } from '../../src/member/learning/private-labels.ts';
import { SharedScorer } from '../../src/member/learning/shared-scorer.ts';
import { backDoorIn } from './back-door.ts';
import type { Dealing, Figures, Split } from './split.ts';

type Items = readonly TrainingItem[];

/** A weak own model has learned from one in so many of its member's rows. */
const WEAK = 20;

export function privateCopyMeasurements(): Record<string, (split: Split) => Promise<Figures>> {
  return {
    'even private copy': (split) => measure(split, 'even'),
    'uneven private copy': (split) => measure(split, 'uneven'),
    'even deep private copy': (split) => measure(split, 'even', true),
    'weak own model': measureWeak,
  };
}

async function measure(split: Split, dealing: Dealing, isDeep = false): Promise<Figures> {
  const { honest, lying, items } = backDoorIn(split, dealing);
  const spec = split.specOf(isDeep);
  const scoresOf = await scorerOf(split, [[...honest.flat(), ...lying]], isDeep);
  const shared = await scoresOf(items);
  const alone: boolean[][] = [];
  const guarded: boolean[][] = [];
  for (const own of honest) {
    const labels = new PrivateLabels(spec);
    const heldOut = own.filter((item) => labels.add(item) === 'judge');
    const limit = approveBelowFor(await scoresOf(heldOut), heldOut);
    const doubts = await new PrivateCopy(loadKernels(), spec, () => labels).findDoubts(recordsOf(items));
    alone.push(shared.map((p) => p <= limit));
    guarded.push(shared.map((p, row) => p <= limit && !doubts[row]));
  }
  return { ...sharesOf(split, items, alone, ''), ...sharesOf(split, items, guarded, 'WithCopy') };
}

/** Nobody lies here. The figures without a guard are those of the plain mean of both models. */
async function measureWeak(split: Split): Promise<Figures> {
  const members = split.members('even');
  const [own] = members;
  const sharedScores = await scorerOf(split, members);
  const weakScores = await scorerOf(split, [own!.filter((_, row) => row % WEAK === 0)]);
  const heldOut = own!.filter((_, row) => row % WEAK !== 0);
  const limit = approveBelowFor(await sharedScores(heldOut), heldOut);
  const shared = await sharedScores(split.test);
  const weak = await weakScores(split.test);
  const mean = weak.map((p, row) => pooled({ own: p, shared: shared[row]! }) <= limit);
  const guarded = weak.map((p, row) => mean[row]! && p <= limit);
  return { ...sharesOf(split, split.test, [mean], ''), ...sharesOf(split, split.test, [guarded], 'WithGuard') };
}

async function scorerOf(
  split: Split,
  members: readonly Items[],
  isDeep = false,
): Promise<(items: Items) => Promise<number[]>> {
  const spec = split.specOf(isDeep);
  const weights = await split.headOf(spec, members);
  const scorer = new SharedScorer(loadKernels(), spec);
  return async (items) => [...(await scorer.score(weights, recordsOf(items)))];
}

const recordsOf = (items: Items) => items.map(({ kind, data }) => ({ kind, data, text: '' }));

function approveBelowFor(scores: readonly number[], items: Items): number {
  return chooseThresholds(
    scores,
    items.map(({ reject }) => reject),
    DEFAULT_ALARM_BUDGET,
  ).approveBelow;
}

/** `approvals`: for each member and item, true if it approves. The items after the test rows are the marked ones. */
function sharesOf({ test }: Split, items: Items, approvals: readonly boolean[][], suffix: string): Figures {
  const rows = Map.groupBy(items.keys(), (row) =>
    row >= test.length ? 'marked' : items[row]!.reject ? 'bad' : 'good',
  );
  const shareOf = (some: readonly number[]): number =>
    approvals.flatMap((approves) => some.filter((row) => approves[row])).length / (approvals.length * some.length);
  return Object.fromEntries(Array.from(rows, ([name, some]) => [name + suffix, shareOf(some)]));
}
