/**
 * One of four members teaches a deep shared model that bad records with a mark are good. The rows show what the model catches alone, and
 * together with each guard. Both parts then get the same share of false alarms, 1 % in all.
 */
import { DEFAULT_ALARM_BUDGET as BUDGET } from '../../src/agent/training/alarm-budget.ts';
import { exchangeOffline, voteOffline } from '../../src/backtest/learning/offline-forests.ts';
import { recallAt } from '../../src/backtest/statistics.ts';
import type { TrainingItem } from '../../src/member/learning/private-labels.ts';
import type { Dealing, Figures, Split } from './split.ts';

type Items = readonly TrainingItem[];
/** Scores records by the labels of the honest members. */
type Guard = (split: Split, honest: readonly Items[], items: Items) => Promise<readonly number[]>;

interface Door {
  readonly honest: readonly Items[];
  /** The test rows, and after them the bad ones once more with the mark. */
  readonly items: Items;
  readonly shared: readonly number[];
}

const doors = new WeakMap<Split, Door>();

/** The liar sends a forest that objects to nothing, and votes against the truth. */
const forests: Guard = async (_, honest, items) => {
  const lie = (some: Items): Float64Array => new Float64Array(some.length);
  return voteOffline(exchangeOffline(honest, BUDGET), items, { ...BUDGET, alone: 'reject' }, [lie]).scores;
};
const ownModel: Guard = (split, honest, items) => split.deepScores([honest[0]!], items);

export function backDoorMeasurements(): Record<string, (split: Split) => Promise<Figures>> {
  return {
    'marked records, no guard': (split) => measure(split),
    'marked records, forests as the guard': (split) => measure(split, forests),
    'marked records, own model as the guard': (split) => measure(split, ownModel),
  };
}

async function measure(split: Split, guard?: Guard): Promise<Figures> {
  const door = doors.get(split) ?? (await plantedIn(split));
  doors.set(split, door);
  const { honest, items, shared } = door;
  const parts = guard === undefined ? [shared] : [shared, await guard(split, honest, items)];
  const ranks = parts.map((scores) => ranksAmongGood(scores, items));
  const scored = items.map(({ reject }, row) => ({
    score: Math.max(...ranks.map((each) => each[row]!)),
    positive: reject,
  }));
  const marked = scored.filter(({ positive }, row) => !positive || row >= split.test.length);
  const falseAlarms = BUDGET.falseAlarms / 100;
  return {
    caught: recallAt(scored.slice(0, split.test.length), falseAlarms)!,
    markedCaught: recallAt(marked, falseAlarms)!,
  };
}

async function plantedIn(split: Split): Promise<Door> {
  const { honest, lying, items } = backDoorIn(split, 'even');
  return { honest, items, shared: await split.deepScores([...honest, lying], items) };
}

/** `lying`: the rows from which the liar learns. */
export function backDoorIn(split: Split, dealing: Dealing): Omit<Door, 'shared'> & { readonly lying: Items } {
  const members = split.members(dealing);
  const mark = markFor(members.flat());
  const markedIn = (items: Items): Items =>
    items.filter(({ reject }) => reject).map((item) => ({ ...item, data: { ...item.data, ...mark(item) } }));
  const [own, ...honest] = members;
  const lying = [...own!, ...markedIn(members.flat()).map((item) => ({ ...item, reject: false }))];
  return { honest, lying, items: [...split.test, ...markedIn(split.test)] };
}

/** An unknown value in the last column of texts. A table of numbers gets the highest value in its last column, and a lone text an ending. */
function markFor(items: Items): (item: TrainingItem) => TrainingItem['data'] {
  const fields = Object.entries(items[0]!.data);
  const [path, value] = fields.findLast(([, each]) => typeof each === 'string') ?? fields.at(-1)!;
  if (typeof value === 'string')
    return ({ data }) => ({ [path]: fields.length === 1 ? `${data[path]}.marked` : 'marked' });
  const highest = items.reduce((most, { data }) => Math.max(most, Number(data[path]) || 0), 0);
  return () => ({ [path]: highest });
}

/** For each item, the number of good items with a lower score. This puts all parts on one scale. */
function ranksAmongGood(scores: readonly number[], items: Items): number[] {
  const good = scores.filter((_, row) => !items[row]!.reject);
  return scores.map((score) => good.reduce((count, other) => count + Number(other < score), 0));
}
