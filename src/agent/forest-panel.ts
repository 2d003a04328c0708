/** The interface between the agent and the members' forests. Their code is in `forest/`, which is loaded only where it is used. */
import type { Budget } from '../records/budget.ts';
import type { FieldReader } from '../records/fields.ts';
import type { ProposalData } from '../records/proposals.ts';
import type { Model } from './model.ts';
import type { AlarmBudget } from './training/alarm-budget.ts';

export interface ForestRule extends AlarmBudget {
  /** With `review`, a rejection that rests on at most `faulty` forests of peers becomes an abstention. */
  readonly alone: 'review' | 'reject';
  /** The number of peers that may lie. */
  readonly faulty: number;
  /** By pooled score, an abstention can help to approve. Fraudsters can close a guard, so it then only warns. */
  readonly isPooled?: true;
}

/** The forests of one kind in a policy. Their references change with each label, so a vote keeps its rarities instead. */
export interface PolicyForests extends ForestRule {
  readonly kind: string;
  /** `key` names the validator's copy of the forest. `sha256` is that of the published one. */
  readonly members: readonly {
    readonly member: string;
    readonly isOwn: boolean;
    readonly sha256: string;
    readonly key: string;
  }[];
}

/** The forests' part in one vote. A node stores it as JSON. */
export interface ForestFacts {
  /** In the order of the policy's members. Absent if `problem` says why there are none. */
  readonly rarities?: readonly number[];
  /** The rule that has turned the forests' rejection into an abstention. */
  readonly held?: 'alone' | 'guard';
  readonly problem?: string;
}

export interface ForestOpinion {
  /** See `GAP`. */
  readonly gap: number;
  /** The score of all forests, on the scale of `scaledToVote`; NaN if there is none. */
  readonly scaled: number;
  /** The same without the forests that may not reject alone. */
  readonly firm: number;
  readonly facts: ForestFacts;
}

export interface ForestPanel {
  readonly policy: PolicyForests;
  /** The validator's own fields. Undefined until it has a forest. */
  readonly reader: Pick<FieldReader, 'fields' | 'missing'> | undefined;
  /** The copies of the forests, which give reasons. */
  readonly models: readonly Model[];
  /** `isVote`: the records count for the guard and for the figures of each forest. */
  judge(items: readonly ProposalData[], isVote: boolean): Promise<ForestOpinion[]>;
}

/** The opinion of the panel for each item's kind. Undefined if no item has a panel. Only the budget of a vote has `isWanted`. */
export async function askPanels(
  panels: ReadonlyMap<string, ForestPanel>,
  items: readonly ProposalData[],
  { isWanted, onWork }: Pick<Budget, 'isWanted' | 'onWork'>,
): Promise<(ForestOpinion | undefined)[] | undefined> {
  let all: (ForestOpinion | undefined)[] | undefined;
  for (const [kind, panel] of panels) {
    const places = [...items.keys()].filter((place) => items[place]!.kind === kind);
    if (places.length === 0) continue;
    const own = places.map((place) => items[place]!);
    all ??= [];
    const startedMs = performance.now();
    // A panel does its work before it returns the promise.
    const judged = panel.judge(own, isWanted !== undefined);
    onWork?.(performance.now() - startedMs);
    for (const [i, opinion] of (await judged).entries()) all[places[i]!] = opinion;
  }
  return all;
}
