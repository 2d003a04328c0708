/**
 * The vote. {@link answersOf} asks all judges, and returns their {@link Answers} as columns. The ballots (`ballot.ts`) and the reasons
 * (`../reasons/`) are pure functions of these, so they cannot disagree. This folder may import the rest of `agent`.
 */

import type { Cause } from '../../common/cause.ts';
import type { Budget } from '../../records/budget.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { askPanels, type ForestOpinion, type ForestPanel } from '../forest-panel.ts';
import { type ModuleSet, type ModuleSum, NO_MODULES } from '../modules.ts';
import type { Policy } from '../policy.ts';
import { lackAt } from './causes.ts';
import type { Jury, Scores } from './jury.ts';
import { noScores } from './jury.ts';

export interface Judges {
  readonly policy: Pick<Policy, 'combine'>;
  readonly jury: Jury;
  readonly modules: ModuleSet;
  readonly panels: ReadonlyMap<string, ForestPanel>;
}

/** All that the judges have said about some records. Each column has an entry for each record. */
export interface Answers extends Scores {
  /** The modules, checks and rules. */
  readonly sums: readonly ModuleSum[];
  readonly forests: readonly (ForestOpinion | undefined)[];
  /** The cause of a missing opinion of the models or forests. */
  readonly lacks: readonly (Cause | undefined)[];
}

const MAX_ARGUMENTS = 10_000;

/** The answers on records about which no judge has said anything. */
export function noAnswers(count: number): Answers {
  const none = new Array(count).fill(undefined);
  return { ...noScores(count), sums: new Array(count).fill(NO_MODULES), forests: none, lacks: [...none] };
}

/** The answers of all parts, one after another. */
export function joinedAnswers(parts: readonly Answers[]): Answers {
  return byColumn((name) => {
    // `flatMap` copies entry by entry, and `concat` takes only so many arguments.
    let all: unknown[] = [];
    for (let from = 0; from < parts.length; from += MAX_ARGUMENTS)
      all = all.concat(...parts.slice(from, from + MAX_ARGUMENTS).map((part) => part[name]));
    return all;
  });
}

/** The answers at these places. */
export function answersAt(answers: Answers, places: readonly number[]): Answers {
  return byColumn((name) => places.map((place) => answers[name][place]));
}

function byColumn(columnOf: (name: keyof Answers) => unknown[]): Answers {
  const names = Object.keys(noAnswers(0)) as (keyof Answers)[];
  return Object.fromEntries(names.map((name) => [name, columnOf(name)])) as unknown as Answers;
}

/** Null if load kept a model, module or rule from answering in time. */
export async function answersOf(
  { policy, jury, modules, panels }: Judges,
  items: readonly ProposalData[],
  budget: Budget,
): Promise<Answers | null> {
  const [scores, sums, forests] = await Promise.all([
    jury.assess(items, budget, policy.combine),
    modules.ask(items, budget),
    askPanels(panels, items, budget),
  ]);
  if (scores === null || sums === null) return null;
  const lacks = new Array<Cause | undefined>(items.length).fill(undefined);
  const answers = { ...scores, sums, forests: items.map((_, i) => forests?.[i]), lacks };
  for (let i = 0; i < items.length; i++) lacks[i] = lackAt(answers, i, items[i]!, panels);
  return answers;
}
