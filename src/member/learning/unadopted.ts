/** Says why the members have adopted no state of a shared model, and what to try. */
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { ADOPTION_ROUNDS, type SharedModel } from '../../app/learning/shared-model.ts';
import type { Learner } from './learner.ts';

export interface Unadopted {
  /** The round of the newest state that the members have refused; 0 if they have not decided on one. */
  readonly refusedRound: number;
  readonly message: string;
}

const NOT_BEGUN =
  'learning has not begun. More than two thirds of the members need records of both labels, with the fields that the model reads.';
const NOT_DECIDED = `the members decide on one every ${ADOPTION_ROUNDS} rounds. Wait longer, such as with a larger timeout.`;
const OTHERS_REFUSED =
  'the held-out labels of other members speak against it. Check that all members have enough records, and mean the same by their labels.';

/** `seenRefused`: the newest round whose refusal this node has seen. Undefined if a learned state has come into force. */
export function unadoptedOf(
  model: SharedModel,
  seenRefused: number,
  learner: Pick<Learner, 'judge'>,
): Unadopted | undefined {
  const { spec, head, candidate, earlier } = model;
  if (earlier.length > 0) return undefined;
  const { round } = head.state;
  const opening = `The shared model ${spec.name} has no adopted state after ${round} rounds, because`;
  // A restart forgets refusals, but a later candidate shows that the one before it has failed.
  const refusedRound = candidate === null ? 0 : Math.max(seenRefused, candidate.state.round - ADOPTION_ROUNDS);
  if (refusedRound === 0) return { refusedRound, message: `${opening} ${round === 0 ? NOT_BEGUN : NOT_DECIDED}` };
  const cause = learner.judge(model, candidate!) === false ? notLearned(spec) : OTHERS_REFUSED;
  return { refusedRound, message: `${opening} ${cause}` };
}

function notLearned({ hidden }: SharedModelSpec): string {
  const other = hidden === undefined ? 'NeuralModel.untrained if inputs are bad only together' : 'other layers';
  return `it does no better than guessing on this member's held-out labels. Check that the inputs explain the labels, and give more records. In a new network, try ranges for the inputs, or ${other}.`;
}
