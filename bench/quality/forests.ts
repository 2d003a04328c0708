/** The exchange of forests on one division of a table: honest, with liars, and under a membership test. */
import { VERDICT } from '../../src/agent/opinion.ts';
import { DEFAULT_ALARM_BUDGET as BUDGET, outcomesOf } from '../../src/agent/training/alarm-budget.ts';
import { attacksOn } from '../../src/backtest/learning/forest-lies.ts';
import { exchangeOffline, type Lie, OfflineMember, voteOffline } from '../../src/backtest/learning/offline-forests.ts';
import { areaUnderCurve } from '../../src/backtest/statistics.ts';
import type { TrainingItem } from '../../src/member/learning/private-labels.ts';
import type { Dealing, Figures, Split } from './split.ts';

type Alone = 'review' | 'reject';

/** Good records that a liar wants to have rejected. */
const TARGETS = 20;
const EXTREME = 1e9;
const ATTACKS = ['flip', 'flood', 'two faces', 'invert', 'edge', 'back door'] as const;
type Attack = (typeof ATTACKS)[number] | 'target';

const exchanges = new WeakMap<Split, Map<string, OfflineMember[]>>();

/** The measurements by name. Rows without `alone: review` have `alone: reject`. */
export function forestMeasurements(): Record<string, (split: Split) => Promise<Figures>> {
  const attacked = (name: string, size: number, attack: Attack, alone: Alone = 'reject') =>
    [name, async (split: Split) => withLiars(split, size, attack, alone)] as const;
  return Object.fromEntries([
    ['even forests', async (split: Split) => honest(split, 'even', 'reject')],
    ['uneven forests', async (split: Split) => honest(split, 'uneven', 'reject')],
    ['uneven forests, alone: review', async (split: Split) => honest(split, 'uneven', 'review')],
    ...ATTACKS.map((attack) => attacked(`forests, 1 of 4 lies: ${attack}`, 4, attack)),
    ...ATTACKS.map((attack) => attacked(`forests, 2 of 7 lie: ${attack}`, 7, attack)),
    attacked('forests, alone: review, 1 of 4 lies: flood', 4, 'flood', 'review'),
    attacked('forests, 1 of 4 lies: target', 4, 'target'),
    attacked('forests, alone: review, 1 of 4 lies: target', 4, 'target', 'review'),
    ['forests, membership test', async (split: Split) => membership(split)],
  ]);
}

/** With liars, the honest members hold all training rows. */
function membersOf(split: Split, dealing: Dealing, count: number): OfflineMember[] {
  const known = exchanges.get(split) ?? new Map<string, OfflineMember[]>();
  const members = known.get(`${dealing} ${count}`) ?? exchangeOffline(split.members(dealing, count), BUDGET);
  exchanges.set(split, known.set(`${dealing} ${count}`, members));
  return members;
}

function honest(split: Split, dealing: Dealing, alone: Alone): Figures {
  return figuresOf(split, voteOffline(membersOf(split, dealing, 4), split.test, { ...BUDGET, alone }));
}

function figuresOf(split: Split, { scores, decisions }: ReturnType<typeof voteOffline>): Figures {
  const isBad = split.test.map(({ reject }) => reject);
  const { badRejected, badApproved, goodRejected } = outcomesOf(decisions, isBad);
  const good = decisions.filter((_, row) => !isBad[row]);
  const goodApproved = good.filter((decision) => decision === VERDICT.APPROVE).length / good.length;
  return { ...split.figuresOfTest(scores), badRejected, badApproved, goodRejected, goodApproved };
}

function withLiars(split: Split, size: number, attack: Attack, alone: Alone): Figures {
  const liars = Math.floor((size - 1) / 3);
  const members = membersOf(split, 'uneven', size - liars);
  const targets = new Set(split.test.filter(({ reject }) => !reject).slice(0, TARGETS));
  const lies =
    attacksOn(members, liars, BUDGET)[attack] ?? new Array<Lie>(liars).fill(trainedLie(split, size, attack, targets));
  const votes = voteOffline(members, split.test, { ...BUDGET, alone }, lies);
  if (attack !== 'target') return figuresOf(split, votes);
  const rejectedIn = ({ honest }: typeof votes): number[] =>
    [...split.test.keys()].filter(
      (row) => targets.has(split.test[row]!) && honest.some(({ verdicts }) => verdicts[row] === VERDICT.REJECT),
    );
  const silent = lies.map((): Lie => (items) => new Float64Array(items.length));
  const anyway = rejectedIn(voteOffline(members, split.test, { ...BUDGET, alone }, silent));
  // A share of the targets that an honest validator rejects, and would not reject without the liar's scores.
  const targetsRejected = rejectedIn(votes).filter((row) => !anyway.includes(row)).length / targets.size;
  const others = votes.decisions.filter((_, row) => !split.test[row]!.reject && !targets.has(split.test[row]!));
  const othersApproved = others.filter((decision) => decision === VERDICT.APPROVE).length / others.length;
  return { ...figuresOf(split, votes), targetsRejected, othersApproved };
}

/** A forest from a share of the training rows. It has flipped labels, hides all bad test rows as if they had a mark, or singles out the targets. */
function trainedLie(split: Split, size: number, attack: Attack, targets: ReadonlySet<TrainingItem>): Lie {
  const own = split.members('even', size)[0]!;
  // Flipped labels give the negated forest, and so need no second training.
  const liar = new OfflineMember(own, BUDGET);
  const changed = (score: number, item: TrainingItem): number => {
    if (attack === 'flip') return -score;
    if (attack === 'target') return targets.has(item) ? EXTREME : score;
    return item.reject ? -EXTREME : score;
  };
  return (items) => liar.scores(liar.published!, items).map((score, row) => changed(score, items[row]!));
}

/**
 * The AUC with which a peer tells a member's records from others. It has candidates with their labels, and a forest of other rows to compare
 * with. The better of two tests counts. `bytes`: the largest forest.
 */
function membership(split: Split): Figures {
  const members = membersOf(split, 'even', 4);
  const [watched, compared] = members as [OfflineMember, OfflineMember];
  const aucOf = (label: boolean): number => {
    const [inside, outside] = [split.members('even', 4)[0]!, split.test].map((items) =>
      items.filter(({ reject }) => reject === label),
    );
    const candidates = [...inside!, ...outside!];
    const [a, b] = [watched, compared].map((member) => member.scores(member.published!, candidates));
    const guesses = [a!, a!.map((score, row) => score - b![row]!)];
    const scored = (guess: Float64Array) =>
      Array.from(guess, (score, row) => ({ score: label ? score : -score, positive: row < inside!.length }));
    return Math.max(...guesses.map((guess) => areaUnderCurve(scored(guess))!));
  };
  return {
    badAuc: aucOf(true),
    goodAuc: aucOf(false),
    bytes: Math.max(...members.map(({ published = '' }) => Buffer.byteLength(published))),
  };
}
