/**
 * A liar can plant a back door in a shared model, or in its first weights. So a member trains the same features again, from blank weights
 * and on its own labels alone. This copy never leaves the machine, and can only withhold an approval.
 *
 * It learns for 300 rounds, and again when the rows of a label have grown by a fifth. It doubts a score above both the share of bad labels
 * and 98 % of the held-out good records' scores.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sigmoid } from '../../agent/calibration.ts';
import { generator } from '../../agent/training/random.ts';
import { batchOf, kernelsFor } from '../../app/learning/evidence.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { SharedModel } from '../../app/learning/shared-model.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { PrivateGradients } from './private-gradients.ts';
import type { PrivateLabels } from './private-labels.ts';
import { SharedScorer } from './shared-scorer.ts';

const ROUNDS = 300;
/** After so many rounds, the node gets a turn. They take at most some tens of milliseconds. */
const ROUNDS_PER_TURN = 5;
/** The copy doubts at most this share of the member's held-out good records. */
const FALSE_ALARMS = 0.02;
/** The newest held-out good records set the threshold. With fewer than the least, there is no copy. */
const HELD_OUT = { least: 5, most: 512 };
/** The copy is trained again when the rows of a label have grown by `due`. After a growth by `overdue`, approvals wait for that. */
const GROWTH = { due: 1.2, overdue: 2 };
/** It is also trained again after so many new or corrected labels, because new rows replace old ones in the end. */
const MAX_CHANGES = 5000;

/** The state of the labels. `rows`: the numbers of bad and of good rows to learn from. */
interface Tally {
  readonly changes: number;
  readonly rows: readonly number[];
}

export class PrivateCopy {
  readonly #kernels: Kernels;
  readonly #spec: SharedModelSpec;
  readonly #labels: () => PrivateLabels | Promise<PrivateLabels>;
  readonly #scorer: SharedScorer;
  #now: Tally = { changes: 0, rows: [0, 0] };
  /** The labels at the beginning of the last training that has ended. */
  #tried = this.#now;
  #trained: { readonly weights: Float32Array; readonly threshold: number } | undefined;
  #training: Promise<void> | undefined;

  constructor(
    kernels: Kernels,
    { weights: _, ...spec }: SharedModelSpec,
    labels: () => PrivateLabels | Promise<PrivateLabels>,
  ) {
    this.#kernels = kernels;
    this.#spec = spec;
    this.#labels = labels;
    this.#scorer = new SharedScorer(kernels, spec);
  }

  /** Trains the copy if that is due. Then tells for each item whether the member's own labels speak against it. */
  async findDoubts(items: readonly ProposalData[]): Promise<boolean[]> {
    const labels = await this.#labels();
    if (labels.changes !== this.#now.changes) {
      const { learn, changes } = labels;
      const bad = learn.filter(({ reject }) => reject).length;
      this.#now = { changes, rows: [bad, learn.length - bad] };
    }
    const now = this.#now;
    const hasGrown = (factor: number): boolean =>
      now.changes > this.#tried.changes &&
      (this.#trained === undefined || now.rows.some((rows, i) => rows > factor * this.#tried.rows[i]!));
    if (hasGrown(GROWTH.due) || now.changes > this.#tried.changes + MAX_CHANGES)
      this.#train(labels).catch(() => undefined);
    while (hasGrown(GROWTH.overdue)) await this.#train(labels);
    if (this.#trained === undefined) return items.map(() => false);
    const { weights, threshold } = this.#trained;
    return Array.from(await this.#scorer.score(weights, items), (p) => p > threshold);
  }

  /** Calls at the same time share one training. */
  #train(labels: PrivateLabels): Promise<void> {
    this.#training ??= this.#trainNow(labels, this.#now).finally(() => {
      this.#training = undefined;
    });
    return this.#training;
  }

  async #trainNow(labels: PrivateLabels, tally: Tally): Promise<void> {
    const spec = this.#spec;
    const [bad = 0, good = 0] = tally.rows;
    const heldOut = labels.judge.filter(({ reject }) => !reject).slice(-HELD_OUT.most);
    if (bad > 0 && good > 0 && heldOut.length >= HELD_OUT.least) {
      // The draws are seeded, so that the same labels give the same votes after a restart.
      const member = new PrivateGradients(this.#kernels, spec, { labels, random: generator(0) });
      const model = new SharedModel(this.#kernels, spec);
      for (let round = 1; round <= ROUNDS && member.isReady; round++) {
        const { state, hash } = model.head;
        while (member.needsStep(state)) member.step(state);
        model.takeGradient(0, hash, member.next(state.weights));
        model.endRound(round * spec.intervalMs, 0);
        if (round % ROUNDS_PER_TURN === 0) await nextTurn();
      }
      const { weights } = model.head.state;
      const { network } = kernelsFor(this.#kernels, spec, heldOut.length);
      const logits = network.logits(weights, batchOf(spec, heldOut).inputs).toSorted();
      const usual = sigmoid(logits.at(-1 - Math.floor(FALSE_ALARMS * heldOut.length))!);
      this.#trained = { weights, threshold: Math.max(usual, bad / (bad + good)) };
    }
    this.#tried = tally;
  }
}
