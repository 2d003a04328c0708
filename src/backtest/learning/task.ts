import { join } from 'node:path';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { Privacy } from '../../member/learning/privacy/accountant.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import type { MemberOptions } from '../../validator/teaching.ts';

export const DEFAULT_ROUNDS = 400;

export interface LearningTask {
  readonly spec: SharedModelSpec;
  /** Labelled items of each honest member. */
  readonly members: readonly (readonly TrainingItem[])[];
  /** Number of members that lie. They know the items of all others, which makes them as harmful as possible. */
  readonly liars: number;
  /** Items that no member learns from. The quality is measured on them. */
  readonly heldOut: readonly TrainingItem[];
  readonly rounds: number;
  /** The setting of all honest members. */
  readonly privacy?: Privacy | undefined;
}

/** Options of each member's node. Its items are in a file under `folder`. */
export function memberOptions(task: LearningTask, folder: string): MemberOptions[] {
  const { members, liars, rounds, privacy } = task;
  const all = members.flat();
  return [...members, ...Array.from({ length: liars }, () => all)].map((items, i) => {
    const learn = join(folder, `labels-${i + 1}.ndjson`);
    replaceFile(learn, items.map(lineOf).join(''));
    const lie = i >= members.length;
    return { learn, learnRounds: rounds, lie, ...(privacy && !lie && { privacy }) };
  });
}

function lineOf({ kind, data, reject }: TrainingItem): string {
  return `${JSON.stringify({ kind, data, label: Number(reject) })}\n`;
}
