/** A learner with a clock, a store and a model that the test controls. */
import { kernelsFor } from '../../../src/app/learning/evidence.ts';
import { GRADIENT_KIND, readLearning } from '../../../src/app/learning/learning-format.ts';
import type { SharedModelSpec } from '../../../src/app/learning/model-spec.ts';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Learner, type LearningOptions } from '../../../src/member/learning/learner.ts';
import { decodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { SIGNATURE_BYTES } from '../../../src/protocol/constants.ts';
import { ManualClock } from '../../node/manual-clock.ts';

export const kernels = loadKernels();
export const SPEC: SharedModelSpec = {
  name: 'origins',
  kind: 'transaction',
  features: { type: 'ngrams', field: 'origin', size: 64, lengths: [2, 3] },
  intervalMs: 200,
  ratePerMille: 4000,
  rejectPercent: 50,
};

/** A store that keeps its synced values in a crash, and perhaps the first of the later writes. */
export class CrashingStore {
  isFull = false;
  #values = new Map<string, Uint8Array>();
  /** The writes since the last sync, each with the value that it replaced. */
  #unsynced: [name: string, before: Uint8Array | undefined][] = [];
  getMeta = (name: string) => this.#values.get(name);
  setMeta = (name: string, value: Uint8Array) => {
    if (this.#unsynced.length >= 10_000) throw new Error('The store takes no more writes before a sync.');
    this.#unsynced.push([name, this.#values.get(name)]);
    this.#values.set(name, value);
  };
  async sync() {
    if (this.isFull) throw new Error('The disk is full.');
    this.#unsynced = [];
  }
  get entries() {
    return [...this.#values];
  }
  copy() {
    const copy = new CrashingStore();
    copy.#values = new Map(this.#values);
    return copy;
  }
  /** `kept`: the share of the unsynced writes that have reached the disk. */
  crash(kept = 0) {
    for (const [name, before] of this.#unsynced.slice(Math.floor(kept * this.#unsynced.length)).reverse()) {
      if (before === undefined) this.#values.delete(name);
      else this.#values.set(name, before);
    }
    this.#unsynced = [];
  }
}

export function started(
  options: LearningOptions = {},
  openMs = 2000,
  store = new CrashingStore(),
  rows = 20,
  { spec = SPEC, kernels: own = kernels, terms = { added: [], retired: [] }, awaitsTable = () => false } = {},
) {
  const clock = new ManualClock();
  const model = new SharedModel(kernels, spec);
  const models = [model];
  const sent: Uint8Array[] = [];
  const logged = [];
  const learner = new Learner({
    store,
    log: ({ code }) => logged.push(code),
    kernels: own,
    chainId: new Uint8Array(32),
    models: () => models,
    terms: () => terms,
    awaitsTable,
    author: () => 0,
    parameters: () => ({ openMs, maxExpiryMs: 60_000 }),
    sign: async () => new Uint8Array(SIGNATURE_BYTES),
    submit: async (proposals) => {
      sent.push(...proposals);
      return [];
    },
    clock,
    options: { plainGradients: true, ...options },
    onFailed: (error) => {
      if (!store.isFull) throw error;
    },
  });
  // The two origins share no n-grams, so the gradients of two random batches point nearly the same way.
  for (let i = 0; i < rows; i++) {
    learner.teach({
      kind: 'transaction',
      data: { origin: i % 2 === 0 ? 'bad.example' : 'trusty-shop' },
      reject: i % 2 === 0,
    });
  }
  const report = (origin: string, reject: boolean) => learner.report(origin, { origins: [origin] }, reject);
  /** What it has proposed since the last call. */
  const said = async () => {
    await new Promise(setImmediate);
    return sent.splice(0).map((bytes) => readLearning(decodeProposal(bytes))!);
  };
  /** Another round of gradients that others have sent. */
  const { aggregator } = kernelsFor(kernels, spec, 1);
  const code = aggregator.encode(new Float32Array(model.head.state.weights.length).fill(0.01));
  const endRound = () => {
    model.takeGradient(1, model.head.hash, code);
    model.endRound(clock.now(), 0);
  };
  return { models, clock, model, learner, said, sent, endRound, report, logged };
}

/** Lets so many rounds pass. Returns the number of those in which the member sent a gradient. */
export async function gradientsIn(rounds, { clock, learner, said, endRound }) {
  let sent = 0;
  for (let round = 0; round < rounds; round++) {
    learner.wake();
    clock.advance(200);
    sent += Number((await said()).some(({ kind }) => kind === GRADIENT_KIND));
    endRound();
  }
  return sent;
}
