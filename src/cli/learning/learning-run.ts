import { setTimeout as delay } from 'node:timers/promises';
import { weightsOf } from '../../app/learning/model-spec.ts';
import { ADOPTION_ROUNDS } from '../../app/learning/shared-model.ts';
import { compare } from '../../backtest/learning/comparison.ts';
import { Evaluation } from '../../backtest/learning/evaluation.ts';
import type { LearningTask } from '../../backtest/learning/task.ts';
import { toHex } from '../../common/bytes.ts';
import type { Testbed } from '../../devnet/testbed.ts';
import { loadKernels } from '../../kernels/load.ts';
import type { LearnData } from '../../member/learning/progress-log.ts';
import { decodeState, type ModelState, stateHash } from '../../protocol/proofs/model-state.ts';
import { type Detail, LearningPrinter } from '../ui/learning.ts';
import type { Terminal } from '../ui/terminal.ts';
import type { StateReport } from './member.ts';

const POLL_MS = 50;
/** Longest wait for the decision on the last state that may come into force. Milliseconds. */
const ADOPTION_MS = 60_000;

/** One point of the learning curve. */
export interface Point {
  readonly round: number;
  readonly auc: number;
}

/** The figures of a learning run. Qualities are AUC on items that nobody learned from. */
export interface LearningReport {
  /** Each honest member with its own labels only. */
  readonly alone: readonly number[];
  /** All honest members, nobody lies. */
  readonly together: number;
  /** The network with its liars; null if it has none. */
  readonly withLiar: number | null;
  /** The same with the plain average of the gradients; null without a liar. */
  readonly average: number | null;
  /** The network if its members added no noise. Only there if they add some. */
  readonly withoutPrivacy?: number;
  /** Hash of the model on each node. */
  readonly hashes: readonly string[];
}

export interface LearningResult {
  readonly report: LearningReport;
  /** From the first round on; a round that no node reported is left out. */
  readonly curve: readonly Point[];
  readonly state: ModelState;
}

/** Runs the learning on a testbed whose nodes were started as members. Create it right after they are started, so that it misses no state. */
export class LearningRun {
  readonly #testbed: Testbed;
  readonly #task: LearningTask;
  /** The newest state of each node. */
  readonly #newest: (ModelState | null)[];
  readonly #fresh: ModelState[] = [];
  #round = 0;
  /** The newest learned state in force, and the newest round that the members have refused. */
  #inForce: ModelState | null = null;
  #refused = 0;

  constructor(testbed: Testbed, task: LearningTask) {
    this.#testbed = testbed;
    this.#task = task;
    this.#newest = testbed.endpoints.map(() => null);
    testbed.listen((node, message) => this.#take(node, message as StateReport | LearnData));
  }

  /** Prints the curve while the members learn, then the comparison. Throws `NODE_EXITED`, and the reason of `signal`. */
  async learn(terminal: Terminal, signal: AbortSignal, detail: Detail = 'full'): Promise<LearningResult> {
    const task = this.#task;
    const kernels = loadKernels();
    const evaluation = new Evaluation(kernels, task.spec, task.heldOut);
    const printer = new LearningPrinter(terminal, task, detail);
    const curve: Point[] = [];
    for (;;) {
      for (const { round, weights } of this.#fresh.splice(0)) {
        const point = { round, auc: evaluation.auc(weights) };
        curve.push(point);
        printer.add(point);
      }
      if (this.#newest.every((state) => state !== null && state.round >= task.rounds)) break;
      this.#testbed.requireRunning();
      await delay(POLL_MS, undefined, { signal });
    }
    const hashes = this.#newest.map((each) => toHex(stateHash(kernels, task.spec.name, each!)));
    const state = this.#newest[0]!;
    const auc = evaluation.auc(state.weights);
    printer.end();
    const { alone, together, average, withoutPrivacy } = await compare(kernels, task, evaluation, signal);
    const isLiedTo = task.liars > 0;
    const report = {
      alone,
      together: together ?? auc,
      withLiar: isLiedTo ? auc : null,
      average,
      ...(withoutPrivacy !== null && { withoutPrivacy }),
      hashes,
    };
    printer.compare(report);
    return { report, curve, state };
  }

  /** The state in force when the members have decided on their last candidate; null if none was adopted. Throws like {@link learn}. */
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
