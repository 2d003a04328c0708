/** Members that train one model together while ⌊(n − 1) / 3⌋ of them attack, without a network between them. */
import { logit, sigmoid } from '../../src/agent/calibration.ts';
import { doesSharedHelp, type LabelledOpinions, pooled } from '../../src/agent/pooling/shared-or-own.ts';
import type { Kernels } from '../../src/kernels/kernels.ts';
import type { AggregatorKernel, NeuralNetworkKernel, TrainingBatch } from '../../src/kernels/learning/learning.ts';
import { SeededRandom } from '../../src/sim/random.ts';
import { ATTACKS, POISONS } from './attacks.ts';
import { type DataSet, type Rows, shuffled, Windows } from './data.ts';
import { MAX_JUDGED, measure, type Quality, qualityOf, scoresOf } from './quality.ts';
import { RULES, type RuleName } from './rules.ts';
import { type Split, split } from './splits.ts';

export interface Committee {
  readonly split: Split;
  readonly members: number;
}

export interface Attempt {
  readonly rule: RuleName;
  /** A name of `ATTACKS` or `POISONS`; null: everybody is honest. */
  readonly attack: string | null;
}

export interface Outcome extends Quality {
  /**
   * How much the area under the curve of an honest member changes when it votes as nodes do: with its own model, or pooled with the shared
   * one if rows that it has held back show that this is better. The mean over the members, and the least.
   */
  readonly gain: number;
  readonly leastGain: number;
}

/** One member's rows, and the model that it learns by itself. */
interface Member {
  readonly learn: Windows;
  readonly judge: readonly number[];
  readonly own: Float32Array;
  readonly quality: Quality;
}

const BATCH = 32;
const MOMENTUM = 0.9;
/** Agreed examples, and how many of them a referee draws in each round. */
const [AGREED, DRAWN] = [256, 64] as const;
/** One row in so many is held back. */
const HELD_BACK = 5;
const MAX_MEMBERS = 31;
const MAX_WEIGHT = 2 ** 16;

/** One split of the data into members, agreed examples and rows that are held out. */
export class Simulation {
  readonly #data: DataSet;
  readonly #rounds: number;
  readonly #seed: number;
  readonly #network: NeuralNetworkKernel;
  readonly #aggregator: AggregatorKernel;
  readonly #agreed: Windows;
  /** All but the agreed ones. */
  readonly #rows: readonly number[];
  readonly #members = new Map<string, readonly Member[]>();

  constructor(kernels: Kernels, data: DataSet, { rounds, seed }: { readonly rounds: number; readonly seed: number }) {
    this.#data = data;
    this.#rounds = rounds;
    this.#seed = seed;
    const { width, targets } = data.train;
    this.#network = kernels.createNetwork({ inputs: width, hidden: [], maxRows: MAX_JUDGED });
    this.#aggregator = kernels.createAggregator({ parameters: width + 1, maxGradients: MAX_MEMBERS });
    const mixed = shuffled([...targets.keys()], new SeededRandom(seed));
    this.#agreed = new Windows(data.train, mixed.slice(0, AGREED), DRAWN);
    this.#rows = mixed.slice(AGREED);
  }

  /** How good the model of each member is that learns by itself. */
  alone(committee: Committee): Quality[] {
    return this.#membersOf(committee).map(({ quality }) => quality);
  }

  /** How good the shared model is after the last round. */
  together(committee: Committee, { rule, attack }: Attempt): Outcome {
    const random = new SeededRandom(this.#seed);
    const members = this.#membersOf(committee);
    const faulty = Math.floor((members.length - 1) / 3);
    const poison = POISONS[attack ?? ''];
    const lie = ATTACKS[attack ?? ''];
    const senders = lie === undefined ? members : members.slice(faulty);
    const momenta = senders.map(() => this.#zeros());
    const targets = senders.map(({ learn }, i) => (poison && i < faulty ? learn.targets.map(poison) : learn.targets));
    const [weights, reference] = [this.#zeros(), this.#zeros()];
    for (let round = 0; round < this.#rounds; round++) {
      if (rule === 'refereed') this.#learn(weights, reference, this.#agreed.draw(DRAWN, random));
      for (const [i, { learn }] of senders.entries())
        this.#learn(weights, momenta[i]!, learn.draw(BATCH, random, targets[i]!));
      const lies = lie?.({ honest: momenta, reference, random }, faulty) ?? [];
      const received = { gradients: [...lies, ...momenta], faulty, reference, aggregator: this.#aggregator };
      // Nothing can be learned any more once the weights have left all bounds.
      if (!descend(weights, RULES[rule](received), this.#data.rate)) break;
    }
    const gains = members.slice(faulty).map((member) => this.#gainOf(weights, member));
    const gain = gains.reduce((sum, each) => sum + each, 0) / gains.length;
    return { ...this.#judge(weights), gain, leastGain: Math.min(...gains) };
  }

  /** Made once for all rules and attacks. */
  #membersOf({ split: kind, members }: Committee): readonly Member[] {
    const name = `${kind} ${members}`;
    const known = this.#members.get(name);
    if (known !== undefined) return known;
    const random = new SeededRandom(1000 + this.#seed);
    const parts = split(kind, this.#rows, this.#data.train.targets, members, random);
    // Members with the same rows would learn the same by themselves.
    const made = new Map([...new Set(parts)].map((part) => [part, this.#memberWith(part, random)]));
    const all = parts.map((part) => made.get(part)!);
    this.#members.set(name, all);
    return all;
  }

  #memberWith(rows: readonly number[], random: SeededRandom): Member {
    const mixed = shuffled(rows, random);
    const judge = mixed.filter((_, i) => i % HELD_BACK === 0);
    const kept = mixed.filter((_, i) => i % HELD_BACK > 0);
    const learn = new Windows(this.#data.train, kept, BATCH);
    const [own, momentum] = [this.#zeros(), this.#zeros()];
    for (let round = 0; round < this.#rounds; round++) {
      this.#learn(own, momentum, learn.draw(BATCH, random));
      descend(own, momentum, this.#data.rate);
    }
    return { learn, judge, own, quality: this.#judge(own) };
  }

  /** Adds the gradient of a batch to the momentum, which is a mean of gradients. */
  #learn(weights: Float32Array, momentum: Float32Array, batch: TrainingBatch): void {
    const { gradient } = this.#network.gradient(weights, batch);
    for (let i = 0; i < momentum.length; i++) momentum[i] = MOMENTUM * momentum[i]! + (1 - MOMENTUM) * gradient[i]!;
  }

  /** On the rows that nobody has seen. */
  #judge(weights: Float32Array): Quality {
    return qualityOf(this.#network, weights, this.#data.test);
  }

  /** See {@link Outcome}. */
  #gainOf(weights: Float32Array, { own, judge, quality }: Member): number {
    const { train, test } = this.#data;
    if (!doesSharedHelp(this.#opinions(weights, own, train, judge))) return 0;
    const scores = this.#opinions(weights, own, test).map((each) => logit(pooled(each)));
    return measure(scores, [...test.targets]).auc - quality.auc;
  }

  #opinions(weights: Float32Array, own: Float32Array, rows: Rows, chosen?: readonly number[]): LabelledOpinions[] {
    const [shared, alone] = [weights, own].map((each) => scoresOf(this.#network, each, rows, chosen));
    return shared!.scores.map((score, i) => ({
      reject: shared!.labels[i] === 1,
      own: sigmoid(alone!.scores[i]!),
      shared: sigmoid(score),
    }));
  }

  #zeros(): Float32Array {
    return new Float32Array(this.#data.train.width + 1);
  }
}

/** False when the weights have left all bounds. */
function descend(weights: Float32Array, gradient: Float32Array, rate: number): boolean {
  let isBounded = true;
  for (let i = 0; i < weights.length; i++) {
    weights[i]! -= rate * gradient[i]!;
    isBounded &&= Math.abs(weights[i]!) < MAX_WEIGHT;
  }
  return isBounded;
}
