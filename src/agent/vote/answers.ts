/**
 * The vote. {@link answersOf} asks all judges, and returns one {@link Answer} for each record. The ballot (`ballot.ts`) and the reasons
 * (`../reasons/`) are pure functions of that answer, so they cannot disagree. This folder may import the rest of `agent`.
 */
import type { Budget } from '../../records/budget.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { GAP } from '../assessment.ts';
import { askPanels, type ForestOpinion, type ForestPanel } from '../forest-panel.ts';
import { type ModuleSet, type ModuleSum, NO_MODULES } from '../modules.ts';
import type { Policy } from '../policy.ts';
import type { Jury, Scores } from './jury.ts';

export interface Judges {
  readonly policy: Pick<Policy, 'combine'>;
  readonly jury: Jury;
  readonly modules: ModuleSet;
  readonly panels: ReadonlyMap<string, ForestPanel>;
}

/** All that the judges have said about one record. */
export interface Answer {
  readonly models: Scores;
  /** The modules, checks and rules. */
  readonly sum: ModuleSum;
  readonly forest: ForestOpinion | undefined;
}

export const NO_ANSWER: Answer = {
  models: { score: Number.NaN, thresholds: undefined, gap: GAP.NONE, guards: undefined, voices: [] },
  sum: NO_MODULES,
  forest: undefined,
};

/** Null if load kept a model, module or rule from answering in time. */
export async function answersOf(
  { policy, jury, modules, panels }: Judges,
  items: readonly ProposalData[],
  budget: Budget,
): Promise<Answer[] | null> {
  const [scores, sums, forests] = await Promise.all([
    jury.assess(items, budget, policy.combine),
    modules.ask(items, budget),
    askPanels(panels, items, budget),
  ]);
  return scores && sums && scores.map((models, i) => ({ models, sum: sums[i]!, forest: forests?.[i] }));
}
