import { generator } from '../../agent/training/random.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { Evaluation } from './evaluation.ts';
import { learnOffline, type OfflineOptions } from './offline.ts';
import type { LearningTask } from './task.ts';

/** Qualities (AUC) of models that were learned without the network. */
export interface Comparison {
  /** Each honest member with its own labels only. It sends nothing, so it needs no privacy. */
  readonly alone: readonly number[];
  /** The honest members together, without a liar. Null if the network has no liar, because the network itself shows this then. */
  readonly together: number | null;
  /** All members, if the network took the plain average of their gradients; null if nobody lies. */
  readonly average: number | null;
  /** The network, if its members added no noise; null if they add none. */
  readonly withoutPrivacy: number | null;
}

/** Learns the models to compare with, by the same steps but without a network. Ends early with the reason of `signal`. */
export async function compare(
  kernels: Kernels,
  task: LearningTask,
  evaluation: Evaluation,
  signal: AbortSignal,
): Promise<Comparison> {
  const learn = async (changes: Partial<LearningTask>, rule: OfflineOptions['rule']): Promise<number> => {
    // These models are only measured, and never sent or saved. So a seed reveals nothing, and makes the figures repeatable.
    const { head } = await learnOffline(kernels, { ...task, ...changes }, { rule, signal, random: generator(0) });
    return evaluation.auc(head.state.weights);
  };
  const alone: number[] = [];
  for (const member of task.members)
    alone.push(await learn({ members: [member], liars: 0, privacy: undefined }, 'average'));
  return {
    alone,
    together: task.liars === 0 ? null : await learn({ liars: 0 }, 'average'),
    average: task.liars === 0 ? null : await learn({}, 'average'),
    withoutPrivacy: task.privacy === undefined ? null : await learn({ privacy: undefined }, 'robust'),
  };
}
