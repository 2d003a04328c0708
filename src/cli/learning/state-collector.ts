import { setTimeout as delay } from 'node:timers/promises';
import { weightsOf } from '../../app/learning/model-spec.ts';
import { ADOPTION_ROUNDS } from '../../app/learning/shared-model.ts';
import { toHex } from '../../bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { LearnData } from '../../member/learning/progress-log.ts';
import { decodeState, type ModelState, stateHash } from '../../protocol/proofs/model-state.ts';
import type { Testbed } from '../devnet/testbed.ts';
import type { Evaluation } from './evaluation.ts';
import type { StateReport } from './member.ts';
import type { LearningTask } from './task.ts';

const POLL_MS = 50;
/** Longest wait for the decision on the last state that may come into force. Milliseconds. */
const ADOPTION_MS = 60_000;

/** One point of the learning curve. */
export interface Point {
  readonly round: number;
  readonly auc: number;
}

export interface Learned {
  /** From the first round on; a round that no node reported is left out. */
  readonly curve: readonly Point[];
  readonly auc: number;
  /** Hash of the model at the end, from each node. */
  readonly hashes: readonly string[];
  readonly state: ModelState;
}

/** Collects the states of the shared model that the nodes of a testbed report. Create it right after they are started. */
export class StateCollector {
  readonly #testbed: Testbed;
  readonly #task: LearningTask;
  readonly #kernels: Kernels;
  /** The newest state of each node. */
  readonly #newest: (ModelState | null)[];
  readonly #fresh: ModelState[] = [];
  #round = 0;
  /** The newest learned state in force, and the newest round that the members have refused. */
  #inForce: ModelState | null = null;
  #refused = 0;

  constructor(kernels: Kernels, testbed: Testbed, task: LearningTask) {
    this.#kernels = kernels;
    this.#testbed = testbed;
    this.#task = task;
    this.#newest = testbed.endpoints.map(() => null);
    testbed.listen((node, message) => this.#take(node, message as StateReport | LearnData));
  }

  /** Resolves when every node has the model of the last round. Throws `NODE_EXITED`, and the reason of `signal`. */
  async finished(evaluation: Evaluation, onPoint: (point: Point) => void, signal: AbortSignal): Promise<Learned> {
    const curve: Point[] = [];
    for (;;) {
      for (const { round, weights } of this.#fresh.splice(0)) {
        const point = { round, auc: evaluation.auc(weights) };
        curve.push(point);
        onPoint(point);
      }
      const ends = this.#newest.filter((state) => state !== null && state.round >= this.#task.rounds);
      if (ends.length === this.#newest.length && this.#fresh.length === 0) {
        const states = ends as readonly ModelState[];
        const hashes = states.map((state) => toHex(stateHash(this.#kernels, this.#task.spec.name, state)));
        return { curve, auc: evaluation.auc(states[0]!.weights), hashes, state: states[0]! };
      }
      this.#testbed.requireRunning();
      await delay(POLL_MS, undefined, { signal });
    }
  }

  /** The state in force when the members have decided on their last candidate; null if none was adopted. Throws like {@link finished}. */
  async inForce(signal: AbortSignal): Promise<ModelState | null> {
    const last = this.#task.rounds - (this.#task.rounds % ADOPTION_ROUNDS);
    const untilMs = performance.now() + ADOPTION_MS;
    while (Math.max(this.#inForce?.round ?? 0, this.#refused) < last && performance.now() < untilMs) {
      this.#testbed.requireRunning();
      await delay(POLL_MS, undefined, { signal });
    }
    return this.#inForce;
  }

  #take(node: number, report: StateReport | LearnData): void {
    const { spec } = this.#task;
    if (report.model !== spec.name) return;
    if ('change' in report) {
      this.#refused = Math.max(this.#refused, report.round);
      return;
    }
    const state = decodeState(Buffer.from(report.state, 'base64'), weightsOf(spec));
    if (report.role === 'inForce') {
      if (state.round > (this.#inForce?.round ?? 0)) this.#inForce = state;
      return;
    }
    this.#newest[node] = state;
    if (state.round <= this.#round) return;
    this.#round = state.round;
    this.#fresh.push(state);
  }
}
