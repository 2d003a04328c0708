import { loadKernels } from '../../kernels/load.ts';
import type { ModelState } from '../../protocol/proofs/model-state.ts';
import type { Testbed } from '../devnet/testbed.ts';
import { type Detail, LearningPrinter } from '../ui/learning.ts';
import type { Terminal } from '../ui/terminal.ts';
import { compare } from './comparison.ts';
import { Evaluation } from './evaluation.ts';
import { type Point, StateCollector } from './state-collector.ts';
import type { LearningTask } from './task.ts';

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
  readonly curve: readonly Point[];
  readonly state: ModelState;
}

/** Runs the learning on a testbed whose nodes were started as members. Create it right after they are started, so that it misses no state. */
export class LearningRun {
  readonly #task: LearningTask;
  readonly #states: StateCollector;

  constructor(testbed: Testbed, task: LearningTask) {
    this.#task = task;
    this.#states = new StateCollector(loadKernels(), testbed, task);
  }

  /** Prints the curve while the members learn, then the comparison. Throws `NODE_EXITED`, and the reason of `signal`. */
  async learn(terminal: Terminal, signal: AbortSignal, detail: Detail = 'full'): Promise<LearningResult> {
    const task = this.#task;
    const kernels = loadKernels();
    const evaluation = new Evaluation(kernels, task.spec, task.heldOut);
    const printer = new LearningPrinter(terminal, task, detail);
    const { curve, auc, hashes, state } = await this.#states.finished(
      evaluation,
      (point) => printer.add(point),
      signal,
    );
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

  /** The learned state in force; null if there is none. Call it after {@link learn}. */
  inForce(signal: AbortSignal): Promise<ModelState | null> {
    return this.#states.inForce(signal);
  }
}
