/** Learning without a network: the members' gradients, their votes on adoption and the agreed steps are those of real nodes. */
import { setImmediate } from 'node:timers/promises';
import type { Example } from '../../app/learning/evidence.ts';
import { SharedModel } from '../../app/learning/shared-model.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { LIE } from '../../member/learning/learner.ts';
import type { BudgetStore } from '../../member/learning/privacy/accounts.ts';
import { type GradientOptions, PrivateGradients } from '../../member/learning/private-gradients.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import type { LearningTask } from './task.ts';

type OfflineTask = Omit<LearningTask, 'heldOut'>;

export interface OfflineOptions extends Pick<GradientOptions, 'random'> {
  /** `average` allows for no liar, which makes the robust rule the plain average. */
  readonly rule: 'robust' | 'average';
  /** Liars send −10 times their own gradient, which is the default, or the negated mean of the honest ones. */
  readonly lie?: 'scaled' | 'negated mean';
  /** The labels that members have published before the first round. */
  readonly published?: readonly Example[];
  readonly signal?: AbortSignal;
  /** Is called with each encoded gradient. */
  readonly onGradient?: (member: number, code: Uint8Array) => void;
}

/** Returns the model after the task's last round. Ends early with the reason of `signal`. */
export async function learnOffline(kernels: Kernels, task: OfflineTask, options: OfflineOptions): Promise<SharedModel> {
  const { spec, members, liars, rounds } = task;
  const { rule, lie, signal, random, onGradient } = options;
  const honest = members.map((items) => offlineMember(kernels, task, items, random));
  const lying = Array.from({ length: liars }, () => offlineMember(kernels, { spec }, members.flat(), random));
  const all = [...honest, ...lying];
  const faulty = Math.floor((all.length - 1) / 3);
  const model = new SharedModel(kernels, spec);
  for (const example of options.published ?? []) model.takeExample(example);
  for (let round = 1; round <= rounds; round++) {
    const { state, hash } = model.head;
    for (const [i, member] of all.entries()) {
      if (!member.isReady) continue;
      const negates = i >= honest.length && lie === 'negated mean';
      while (!negates && member.needsStep(state)) member.step(state);
      const code = negates
        ? member.against(honest.filter(({ isReady }) => isReady))
        : member.next(state.weights, i < honest.length ? 1 : LIE);
      onGradient?.(i, code);
      model.takeGradient(i, hash, code);
    }
    model.endRound(round * spec.intervalMs, rule === 'robust' ? faulty : 0);
    const { candidate, inForce } = model;
    if (candidate?.state.round === round) {
      // Liars approve every state.
      const against = honest.filter(
        (member) => member.isAdoptable(candidate.state.weights, inForce.state.weights) === false,
      );
      if (against.length <= faulty) model.adopt(candidate.hash);
    }
    await setImmediate();
    signal?.throwIfAborted();
  }
  return model;
}

/** A member with these items, whose privacy budget is in memory. */
export function offlineMember(
  kernels: Kernels,
  { spec, privacy }: Pick<LearningTask, 'spec' | 'privacy'>,
  items: readonly TrainingItem[],
  random?: GradientOptions['random'],
): PrivateGradients {
  const values = new Map<string, Uint8Array>();
  const store: BudgetStore = {
    getMeta: (name) => values.get(name),
    setMeta: (name, value) => void values.set(name, value),
  };
  const member = new PrivateGradients(kernels, spec, { privacy: privacy && { ...privacy, store }, random });
  for (const item of items) member.labels.add(item);
  return member;
}
