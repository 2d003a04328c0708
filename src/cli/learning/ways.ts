/** `pq learn --forests`: the three ways to learn, side by side on one table. It starts no network. */

import { advisedGoodFor } from '../../agent/pooling/rarity.ts';
import { type AlarmBudget, outcomesOf } from '../../agent/training/alarm-budget.ts';
import { generator } from '../../agent/training/random.ts';
import { Evaluation, type Scored } from '../../backtest/learning/evaluation.ts';
import { dealtUnevenly } from '../../backtest/learning/families.ts';
import { attacksOn } from '../../backtest/learning/forest-lies.ts';
import { learnOffline } from '../../backtest/learning/offline.ts';
import { exchangeOffline, pooledScores, voteOffline } from '../../backtest/learning/offline-forests.ts';
import type { LearningTask } from '../../backtest/learning/task.ts';
import { areaUnderCurve, recallAt } from '../../backtest/statistics.ts';
import { harmless, percent } from '../../common/format.ts';
import { loadKernels } from '../../kernels/load.ts';
import { type NamedOutcomes, showOutcomes } from '../ui/budgets.ts';
import type { Terminal } from '../ui/terminal.ts';

const WAYS = { own: 'own trees, pooled score', forests: 'forests', shared: 'shared model' } as const;

interface Quality {
  /** The share of bad records above the score that the budget's share of good ones exceeds. */
  readonly caught: number;
  readonly auc: number;
}

/** The three ways on one division of the records among the members. */
export interface Ways extends Readonly<Record<keyof typeof WAYS, Quality>> {
  readonly members: string;
  /** The decisions of a quorum by the forests, for each value of `alone`. */
  readonly decisions: readonly NamedOutcomes[];
}

export interface WayOptions extends AlarmBudget {
  /** The column that has divided the records. Without it, they are also divided by families of bad records. */
  readonly by?: string;
  readonly without: readonly string[];
}

/** Prints the comparison, and returns its figures. Throws `RECORD_FEW`. */
export async function compareWays(terminal: Terminal, task: LearningTask, options: WayOptions): Promise<Ways[]> {
  const { spec, members, liars, heldOut } = task;
  const { by, without, falseAlarms, reviews } = options;
  const ignore = [...without, ...(by === undefined ? [] : [by])];
  const divisions =
    by === undefined
      ? { even: members, uneven: dealtUnevenly(spec, members.flat(), members.length, generator(0)) }
      : { [`by ${harmless(by)}`]: members };
  const all: Ways[] = [];
  for (const [name, parts] of Object.entries(divisions))
    all.push({ members: name, ...(await measure({ ...task, members: parts }, { falseAlarms, reviews }, ignore)) });
  if (by === undefined)
    terminal.line('Even members get the bad records at random. Uneven members each know one family of them.');
  if (liars > 0)
    terminal.line('The liars vote against the truth, and each way meets the worst attack that is tried on it.');
  terminal.line(`\nBad records caught at ${falseAlarms} % false alarms, and AUC, on ${heldOut.length} other records:`);
  const rows = Object.entries(WAYS).map(([way, name]) => [
    name,
    ...all
      .map((ways) => ways[way as keyof typeof WAYS])
      .map(({ caught, auc }) => `${percent(caught)}, ${auc.toFixed(3)}`),
  ]);
  terminal.table(['members', ...all.map((ways) => ways.members)], rows);
  terminal.line(`\nDecisions by the forests, with ${falseAlarms} % false alarms and ${reviews} % reviews:`);
  const decisions = all.flatMap((ways) =>
    ways.decisions.map((row) => ({ ...row, name: `${ways.members}, ${row.name}` })),
  );
  showOutcomes(terminal, 'members', decisions);
  const good = Math.min(...members.map((items) => items.filter(({ reject }) => !reject).length));
  const advised = advisedGoodFor(options, members.length + liars);
  const warning = `A member has only ${good} good records. With fewer than ${advised}, forests miss bad records that only one member knows.`;
  if (good < advised) terminal.line(terminal.paint('yellow', warning));
  for (const name of serialFieldsOf([...members.flat(), ...heldOut]).filter((each) => !ignore.includes(each))) {
    const doubt = `Each record has another whole number in ${harmless(name)}. If that is a serial number or a time, these figures are misleading: run this again with --without, which also adds it to ignore.`;
    terminal.line(terminal.paint('yellow', doubt));
  }
  const bad = heldOut.filter(({ reject }) => reject).length;
  terminal.line(
    `\nThe figures rest on ${bad} bad records, so each of them is ${percent(1 / bad)}. For forests, name your table in the setting learn, and add to config.yaml:`,
  );
  const ignored = ignore.length === 0 ? '' : `, ignore: ${JSON.stringify(ignore)}`;
  terminal.unwrapped(
    harmless(`  forests: {${spec.kind}: {falseAlarms: ${falseAlarms}, reviews: ${reviews}${ignored}}}`),
  );
  return all;
}

function serialFieldsOf(items: LearningTask['heldOut']): string[] {
  return Object.keys(items[0]?.data ?? {}).filter((name) => {
    const values = items.map(({ data }) => data[name]);
    return values.every(Number.isInteger) && new Set(values).size === values.length;
  });
}

async function measure(
  task: LearningTask,
  budget: AlarmBudget,
  ignore: readonly string[],
): Promise<Omit<Ways, 'members'>> {
  const { spec, liars, heldOut } = task;
  const qualityOf = (scored: readonly Scored[]): Quality => ({
    caught: recallAt(scored, budget.falseAlarms / 100)!,
    auc: areaUnderCurve(scored)!,
  });
  const ranked = (scores: readonly number[]): Quality =>
    qualityOf(heldOut.map(({ reject }, row) => ({ score: scores[row]!, positive: reject })));
  const members = exchangeOffline(task.members, budget, ignore);
  const alone = members.map((member) =>
    member.published === undefined ? heldOut.map(() => 0) : member.rarities(heldOut)[0]!.map(Math.log),
  );
  const tried = (liars === 0 ? [[]] : Object.values(attacksOn(members, liars, budget))).map((lies) => ({
    ...ranked(voteOffline(members, heldOut, { ...budget, alone: 'reject' }, lies).scores),
    lies,
  }));
  const { lies, ...forests } = worstOf(tried);
  const isBad = heldOut.map(({ reject }) => reject);
  const decisions = (['review', 'reject'] as const).map((alone) => ({
    name: `alone: ${alone}`,
    ...outcomesOf(voteOffline(members, heldOut, { ...budget, alone }, lies).decisions, isBad),
  }));
  const evaluation = new Evaluation(loadKernels(), spec, heldOut);
  const shared: Quality[] = [];
  for (const lie of liars === 0 ? (['scaled'] as const) : (['scaled', 'negated mean'] as const)) {
    const { inForce } = await learnOffline(loadKernels(), task, { rule: 'robust', lie, random: generator(0) });
    shared.push(qualityOf(evaluation.scores(inForce.state.weights)));
  }
  return { own: ranked(pooledScores(alone, heldOut, liars)), forests, shared: worstOf(shared), decisions };
}

function worstOf<Tried extends Quality>(all: readonly Tried[]): Tried {
  return all.toSorted((a, b) => a.caught - b.caught || a.auc - b.auc)[0]!;
}
