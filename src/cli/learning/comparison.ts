import { setImmediate } from 'node:timers/promises';
import { SharedModel } from '../../app/learning/shared-model.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { LIE } from '../../node/learning/learner.ts';
import { PrivateGradients } from '../../node/learning/private-gradients.ts';
import type { TrainingItem } from '../../node/learning/private-labels.ts';
import type { Evaluation } from './evaluation.ts';
import type { LearningTask } from './task.ts';

/** Qualities (AUC) of models that were learned without the network. */
export interface Comparison {
  /** Each honest member with its own labels only. */
  readonly alone: readonly number[];
  /** The honest members together, without a liar. Null if the network has no liar, because the network itself shows this then. */
  readonly together: number | null;
  /** All members, if the network took the plain average of their gradients; null if nobody lies. */
  readonly average: number | null;
}

/** Learns the models to compare with, by the same steps but without a network. Ends early with the reason of `signal`. */
export async function compare(
  kernels: Kernels,
  task: LearningTask,
  evaluation: Evaluation,
  signal: AbortSignal,
): Promise<Comparison> {
  const { spec, members, liars, rounds } = task;
  /** Learns one model. Without members that may lie, the robust rule is the plain average. */
  const learn = async (honest: LearningTask['members'], lying: readonly TrainingItem[][] = []): Promise<number> => {
    const model = new SharedModel(kernels, spec);
    const gradients = [...honest, ...lying].map((items) => {
      const own = new PrivateGradients(kernels, spec);
      for (const item of items) own.labels.add(item);
      return own;
    });
    for (let round = 1; round <= rounds; round++) {
      const { state, hash } = model.head;
      for (const [i, own] of gradients.entries())
        model.takeGradient(i, hash, own.next(state.weights, i < honest.length ? 1 : LIE));
      model.endRound(round * spec.intervalMs, 0);
      await setImmediate();
      signal.throwIfAborted();
    }
    return evaluation.auc(model.head.state.weights);
  };
  const alone: number[] = [];
  for (const member of members) alone.push(await learn([member]));
  const together = liars === 0 ? null : await learn(members);
  const liar = members.flat();
  const average =
    liars === 0
      ? null
      : await learn(
          members,
          Array.from({ length: liars }, () => liar),
        );
  return { alone, together, average };
}
