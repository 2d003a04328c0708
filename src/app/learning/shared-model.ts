import { equalBytes } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { sharedModelRoot } from '../../protocol/proofs/model-proof.ts';
import { firstState, type ModelState } from '../../protocol/proofs/model-state.ts';
import { RECEIPT, type ReceiptCode } from '../application.ts';
import { agreedGradient, DOUBLE_SIGNERS, DRAWN_EXAMPLES, type Example, kernelsFor, withExample } from './evidence.ts';
import { decodeParts, type ModelParts, type NamedState, named, PartDigests } from './model-parts.ts';
import { firstWeights, isSane, type SharedModelSpec, weightsOf } from './model-spec.ts';

export type { NamedState };

/** Number of learning rounds between two proposals to bring the learned state into force. */
export const ADOPTION_ROUNDS = 100;
/** Maximum number of earlier states that are kept for a rollback. */
export const MAX_EARLIER_STATES = 8;
/** Longer gradients are scaled down to this norm. */
const LONGEST_GRADIENT = 1;
/** Share of the reference's velocity that a round keeps. Members use a momentum of their own, so the agreed step has none. */
const REFERENCE_MOMENTUM = 0.9;
/** The velocity is the sum of about this many gradients, while a member's momentum is their mean. */
const SUMMED_GRADIENTS = 10;

/**
 * One model that the members of the network train together. It has two main states: the head learns, and the state in force
 * votes.
 *
 * Everything here follows from the executed commits, so every validator has the same weights. The root is the hash of the digests
 * of all parts, so a part can be proved without the others.
 *
 * Outside of the kernels, numbers are only added, multiplied, divided and compared. ECMAScript defines these operations to the
 * last bit.
 */
export class SharedModel {
  readonly spec: SharedModelSpec;
  readonly #kernels: Kernels;
  readonly #learning: ReturnType<typeof kernelsFor>;
  readonly #digests: PartDigests;
  #parts: ModelParts;

  /** `pieces`: the encoded parts of a snapshot. Throws `APP_SNAPSHOT_INVALID` and `SSZ_…` if they are invalid. */
  constructor(kernels: Kernels, spec: SharedModelSpec, pieces?: readonly Uint8Array[]) {
    this.spec = spec;
    this.#kernels = kernels;
    this.#learning = kernelsFor(kernels, spec, DRAWN_EXAMPLES);
    this.#digests = new PartDigests(kernels);
    if (pieces !== undefined) this.#parts = decodeParts(kernels, spec, pieces);
    else {
      const first = named(kernels, spec, firstState(firstWeights(spec), 0));
      const reference = new Float32Array(weightsOf(spec));
      const nothing = { candidate: null, earlier: [], gathered: [], examples: [], reference };
      this.#parts = { inForce: first, head: first, ...nothing };
    }
  }

  /** The state at which members compute gradients. */
  get head(): NamedState {
    return this.#parts.head;
  }

  /** The state that votes. */
  get inForce(): NamedState {
    return this.#parts.inForce;
  }

  /** A learned state whose adoption must be proposed and decided; null if there is none. */
  get candidate(): NamedState | null {
    return this.#parts.candidate;
  }

  /** States that were in force before, newest first. */
  get earlier(): readonly NamedState[] {
    return this.#parts.earlier;
  }

  get examples(): readonly Example[] {
    return this.#parts.examples;
  }

  /** The whole state as it is now. */
  get parts(): ModelParts {
    return this.#parts;
  }

  /** Digests of all parts. Their hash is the {@link root}. */
  digests(): Uint8Array[] {
    return this.#digests.of(this.#parts);
  }

  root(): Uint8Array {
    return sharedModelRoot(this.#kernels, this.spec.name, this.digests());
  }

  /** True if the member at this place has sent a gradient for the head. */
  hasGradientOf(author: number): boolean {
    return this.#parts.gathered.some((each) => each.author === author);
  }

  /** True if the code is a gradient of this model. */
  isGradient(code: Uint8Array): boolean {
    try {
      this.#learning.aggregator.decode(code);
      return true;
    } catch (error) {
      if (isPqError(error)) return false;
      throw error;
    }
  }

  /** Adds an approved gradient to the next round, if it was computed at the head. */
  takeGradient(author: number, state: Uint8Array, code: Uint8Array): ReceiptCode {
    if (!equalBytes(state, this.head.hash) || this.hasGradientOf(author)) return RECEIPT.MODEL_MOVED_ON;
    if (!this.isGradient(code)) return RECEIPT.MALFORMED;
    this.#set({ gathered: [...this.#parts.gathered, { author, code: Uint8Array.from(code) }] });
    return RECEIPT.OK;
  }

  takeExample(example: Example): void {
    this.#set({ examples: withExample(this.#parts.examples, example) });
  }

  /** Brings the candidate into force. */
  adopt(hash: Uint8Array): ReceiptCode {
    const { candidate } = this.#parts;
    if (candidate === null || !equalBytes(candidate.hash, hash)) return RECEIPT.MODEL_MOVED_ON;
    this.#putInForce(candidate);
    return RECEIPT.OK;
  }

  /** Brings back a state that was in force. Learning continues from it, and everything learned since is lost. */
  rollBack(hash: Uint8Array): ReceiptCode {
    const found = this.#parts.earlier.find((each) => equalBytes(each.hash, hash));
    if (found === undefined) return RECEIPT.MODEL_MOVED_ON;
    this.#putInForce(found);
    const { round, timeMs } = this.head.state;
    this.#setHead({ ...found.state, round: round + 1, parent: found.hash, timeMs });
    return RECEIPT.OK;
  }

  /**
   * Updates the places of the members. `places[i]` is the new place of the member at place i, negative if it left. The gradients
   * and labels of a member that left no longer count.
   */
  reseat(places: readonly number[]): void {
    const seated = <Item extends { readonly author: number }>(items: readonly Item[]): Item[] =>
      items.flatMap((item) => {
        const author = item.author === DOUBLE_SIGNERS ? item.author : (places[item.author] ?? -1);
        return author < 0 ? [] : [{ ...item, author }];
      });
    this.#set({ gathered: seated(this.#parts.gathered), examples: seated(this.#parts.examples) });
  }

  /**
   * Ends the learning round if it has lasted long enough, and if at least 2 · `liars` + 1 members have sent a gradient. Then most
   * of them are honest. All gradients that have arrived count; later ones are dropped.
   */
  endRound(timeMs: number, liars: number): void {
    const { head, gathered, examples } = this.#parts;
    if (timeMs < head.state.timeMs + this.spec.intervalMs || gathered.length < 2 * liars + 1) return;
    const sorted = gathered.toSorted((a, b) => a.author - b.author);
    const weights = this.#step(
      sorted.map(({ code }) => this.#learning.aggregator.decode(code)),
      liars,
    );
    this.#setHead({
      round: head.state.round + 1,
      parent: head.hash,
      timeMs,
      contributors: sorted.map(({ author }) => author),
      evidence: examples.length,
      // A round without a step.
      weights: isSane(this.spec, weights) ? weights : head.state.weights,
    });
    if (this.head.state.round % ADOPTION_ROUNDS === 0) this.#set({ candidate: this.head });
  }

  #step(gradients: readonly Float32Array[], liars: number): Float32Array {
    const { head, examples, reference } = this.#parts;
    const { weights } = head.state;
    const { aggregator } = this.#learning;
    const still = new Float32Array(weights.length);
    const agreed = agreedGradient(this.spec, this.#learning, { examples, liars, weights, seed: head.hash });
    if (agreed === null) {
      const learning = { rate: this.spec.ratePerMille / 1000, momentum: 0, longest: LONGEST_GRADIENT };
      return aggregator.step(weights, still, aggregator.aggregate(gradients, liars), learning).weights;
    }
    const summing = { rate: 1, momentum: REFERENCE_MOMENTUM, longest: LONGEST_GRADIENT };
    const { velocity } = aggregator.step(still, reference, agreed, summing);
    this.#set({ reference: velocity });
    const rate = this.spec.ratePerMille / (1000 * SUMMED_GRADIENTS);
    const learning = { rate, momentum: 0, longest: LONGEST_GRADIENT * SUMMED_GRADIENTS };
    return aggregator.step(weights, still, aggregator.referee(gradients, velocity), learning).weights;
  }

  #putInForce(next: NamedState): void {
    const { inForce, earlier } = this.#parts;
    const before = [inForce, ...earlier.filter((each) => !equalBytes(each.hash, next.hash))];
    this.#set({ inForce: next, candidate: null, earlier: before.slice(0, MAX_EARLIER_STATES) });
  }

  #setHead(state: ModelState): void {
    this.#set({ head: named(this.#kernels, this.spec, state), gathered: [] });
  }

  #set(parts: Partial<ModelParts>): void {
    this.#parts = { ...this.#parts, ...parts };
  }
}
