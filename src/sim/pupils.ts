/**
 * Simulated learning. Honest members send gradients of their own examples, and liars send false ones. It replaces the node's `Learner`,
 * because the keys are simulated.
 */
import { batchOf, kernelsFor } from '../app/learning/evidence.ts';
import { GRADIENT_KIND, LEARNING_CONTEXT, learningDigest, learningProposal } from '../app/learning/learning-format.ts';
import type { SharedModelSpec } from '../app/learning/model-spec.ts';
import type { SharedModel } from '../app/learning/shared-model.ts';
import { equalBytes, toHex } from '../common/bytes.ts';
import { encodeProposal } from '../protocol/blocks/proposal.ts';
import type { Clients } from './clients.ts';
import { cheapSignature } from './edges/signatures.ts';
import type { Invariants } from './rules/invariants.ts';
import type { SimValidator } from './validator.ts';
import type { SimWorld } from './world.ts';

/** The model that the members of a simulated network train together. */
export const LEARNED: SharedModelSpec = {
  name: 'origins',
  kind: 'transaction',
  features: { type: 'ngrams', field: 'origin', size: 64, lengths: [2, 3] },
  hidden: [5, 3],
  intervalMs: 50,
  ratePerMille: 1000,
  rejectPercent: 50,
};
const BATCH = 16;
const EXPIRY_MS = 10_000;
/** The greatest exponent of an encoded gradient, and the greatest number. */
const [HUGE_EXPONENT, HUGE] = [33, 127];

export class Pupils {
  readonly #world: SimWorld;
  readonly #clients: Clients;
  readonly #invariants: Invariants;
  /** Each model has its own kernels, which are kept under its name. */
  readonly #kernels = new Map<string, ReturnType<typeof kernelsFor>>();
  /** The heads for which the processes have sent their gradients, each with the process's number. */
  readonly #answered = new Set<string>();
  /** Gradients of honest members, which liars send again. */
  readonly #seen: Uint8Array[] = [];

  constructor(world: SimWorld, clients: Clients, invariants: Invariants) {
    this.#world = world;
    this.#clients = clients;
    this.#invariants = invariants;
  }

  /** Every honest member sends a gradient for the head of each model. Every liar submits a false one at each of these members. */
  study(honest: readonly SimValidator[], liars: readonly number[]): void {
    for (const validator of honest) {
      for (const model of validator.node?.service.learning.models ?? []) {
        this.#answer(validator, model);
        for (const liar of liars) this.#send(validator, liar, model, this.#lie(model));
      }
    }
  }

  #answer(validator: SimValidator, model: SharedModel): void {
    this.#world.counters.learningRounds = Math.max(this.#world.counters.learningRounds, model.head.state.round);
    const head = `${validator.index} ${toHex(model.head.hash)}`;
    if (this.#answered.has(head)) return;
    this.#answered.add(head);
    const code = this.#gradient(model, 1);
    this.#seen.push(code);
    this.#send(validator, validator.index, model, code);
  }

  #kernelsOf({ spec }: SharedModel): ReturnType<typeof kernelsFor> {
    return this.#kernels.getOrInsertComputed(spec.name, () => kernelsFor(this.#world.kernels, spec, BATCH));
  }

  /** `author`: the process whose key signs it. */
  #send(validator: SimValidator, author: number, model: SharedModel, code: Uint8Array): void {
    const { kernels, committee, clock, seats, smuggled } = this.#world;
    const { publicKey } = seats[author]!;
    const place = this.#invariants.committee.validators.findIndex((each) => equalBytes(each.publicKey, publicKey));
    if (place < 0) return;
    const index = validator.node!.service.learning.models.indexOf(model);
    const body = { kind: GRADIENT_KIND, model: index, state: model.head.hash, code } as const;
    const proposal = learningProposal(body, place, Math.floor(clock.nowMs) + EXPIRY_MS);
    const digest = learningDigest(kernels, committee.chainId, proposal);
    const signature = cheapSignature(kernels, publicKey, digest, LEARNING_CONTEXT);
    const bytes = encodeProposal({ ...proposal, signature });
    this.#clients.submit(validator, bytes);
    // A node refuses some of these proposals when clients submit them. In blocks of liars, they reach the checks of all validators.
    if (author !== validator.index) smuggled.push(bytes);
  }

  #gradient(model: SharedModel, scale: number): Uint8Array {
    const { network, aggregator } = this.#kernelsOf(model);
    const random = this.#world.streams.learning;
    const examples = Array.from({ length: BATCH }, () => {
      const reject = random.chance(0.5);
      return { reject, source: [`${reject ? 'wallet-' : ''}${random.below(1_000_000)}.example`] };
    });
    const { gradient } = network.gradient(model.head.state.weights, batchOf(model.spec, examples));
    return aggregator.encode(gradient.map((value) => scale * value));
  }

  #lie(model: SharedModel): Uint8Array {
    const random = this.#world.streams.learning;
    const { codeBytes } = this.#kernelsOf(model).aggregator;
    const blocks = codeBytes - model.head.state.weights.length;
    switch (random.below(5)) {
      case 0:
        return this.#gradient(model, -10);
      case 1:
        return new Uint8Array(codeBytes).fill(HUGE).fill(HUGE_EXPONENT, 0, blocks);
      case 2:
        return random.pick(this.#seen);
      case 3:
        // Exponents and numbers that no encoder writes, such as infinite ones or NaN.
        return Uint8Array.from({ length: codeBytes }, () => random.below(256));
      default:
        return new Uint8Array(random.below(codeBytes));
    }
  }
}
