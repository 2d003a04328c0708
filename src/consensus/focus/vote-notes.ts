import { toHex } from '../../common/bytes.ts';
import type { Vote } from '../../protocol/types.ts';
import type { TargetSlots } from './votes.ts';

/** Bytes of a model id that are shown with a vote. */
const MODEL_BYTES = 8;
/** In place of the logit of a vote that was counted before a restored snapshot. Its model is unknown too. */
export const UNKNOWN_LOGIT = -1;

/** The origin and the votes of the decisions of one commit. Lists of votes have `validators` items for each decision. */
export interface CommitVotes {
  readonly validators: number;
  /** The author of the block that opened each proposal. */
  readonly proposers: ArrayLike<number>;
  /** The counted ballots, as the tally gives them. */
  readonly ballots: ArrayLike<number>;
  /** The round of the block that opened each proposal. This list and the next two are not agreed. */
  readonly rounds: ArrayLike<number>;
  /** The voter's models, see {@link modelNameOf}. */
  readonly models: readonly string[];
  /** The vote's logit byte plus one; 0 if there is none, or {@link UNKNOWN_LOGIT}. */
  readonly logits: readonly number[];
}

/** The first 16 hex digits of a model id; empty for a validator without models. */
export function modelNameOf(modelId: Uint8Array): string {
  return modelId.some((byte) => byte !== 0) ? toHex(modelId.subarray(0, MODEL_BYTES)) : '';
}

/**
 * The facts about open proposals that the tally does not hold, by slot. No decision depends on them and no snapshot has them. So they are
 * missing for votes that were counted before a restored snapshot.
 */
export class VoteNotes {
  readonly #validators: number;
  readonly #rounds: number[] = [];
  /** Undefined until the validator has voted. */
  readonly #models: (string | undefined)[] = [];
  readonly #logits: number[] = [];

  constructor(validators: number) {
    this.#validators = validators;
  }

  /** Starts the notes of a proposal that a block of this round has opened. */
  open(slot: number, round: number): void {
    this.#rounds[slot] = round;
    for (let at = slot * this.#validators; at < (slot + 1) * this.#validators; at++) {
      this.#models[at] = undefined;
      this.#logits[at] = 0;
    }
  }

  /** Notes the round of a restored proposal, unless it is known. */
  restoreRound(slot: number, round: number): void {
    this.#rounds[slot] ||= round;
  }

  /** Notes a vote on the open proposals of a block. */
  voted(author: number, model: string, { logits }: Vote, { counted, pooled }: TargetSlots): void {
    for (let i = 0; i < counted.length; i++) {
      if (counted[i]! >= 0) this.note(counted[i]!, author, model, logits.length === 0 ? 0 : logits[i]! + 1);
    }
    if (logits.length > 0) for (const { i, slot } of pooled) this.note(slot, author, model, logits[i]! + 1);
  }

  /** Notes one vote. As in the tally, only the first vote of an author counts. */
  note(slot: number, author: number, model: string, logit: number): void {
    const at = slot * this.#validators + author;
    if (this.#models[at] !== undefined) return;
    this.#models[at] = model;
    this.#logits[at] = logit;
  }

  /** The notes of these slots. */
  of(slots: Int32Array): Pick<CommitVotes, 'validators' | 'rounds' | 'models' | 'logits'> {
    const validators = this.#validators;
    const rounds = new Array<number>(slots.length);
    const models = new Array<string>(slots.length * validators);
    const logits = new Array<number>(slots.length * validators);
    for (let i = 0; i < slots.length; i++) {
      rounds[i] = this.#rounds[slots[i]!]!;
      for (let author = 0; author < validators; author++) {
        models[i * validators + author] = this.#models[slots[i]! * validators + author] ?? '';
        logits[i * validators + author] = this.#logits[slots[i]! * validators + author]!;
      }
    }
    return { validators, rounds, models, logits };
  }
}
