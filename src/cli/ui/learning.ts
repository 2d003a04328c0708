/** The learning of a shared model as text. */

import type { LearningTask } from '../../backtest/learning/task.ts';
import { plural } from '../../common/format.ts';
import type { LearningReport, Point } from '../learning/learning-run.ts';
import { progressBar } from './progress.ts';
import type { Style, Terminal } from './terminal.ts';

const BAR_WIDTH = 30;
const EIGHTHS = ['', '▏', '▎', '▍', '▌', '▋', '▊', '▉'];
/** Number of lines of the curve, besides the one for the first round. */
const LINES = { full: 10, brief: 5 } as const;
/** Room for the name of a bar in the brief form. */
const NAME_WIDTH = 26;
/** The quality of a model that guesses. */
const CHANCE = 0.5;
/** Digits of a hash that are printed. */
const HASH_DIGITS = 40;

/** `brief` has a shorter curve, and sums up the comparison and the hashes. */
export type Detail = keyof typeof LINES;

/** Prints the learning curve as it grows, and the comparison at its end. */
export class LearningPrinter {
  readonly #terminal: Terminal;
  readonly #task: LearningTask;
  readonly #detail: Detail;
  #printed = 0;
  #last: Point | null = null;

  constructor(terminal: Terminal, task: LearningTask, detail: Detail) {
    this.#terminal = terminal;
    this.#task = task;
    this.#detail = detail;
  }

  add(point: Point): void {
    const { rounds } = this.#task;
    this.#last = point;
    const step = Math.max(1, Math.floor(rounds / LINES[this.#detail]));
    const isFirst = this.#printed === 0;
    if (isFirst || Math.floor(point.round / step) > Math.floor(this.#printed / step)) this.#print(point);
    // In a file, the lines of the curve show the progress.
    if (!this.#terminal.repaints) return;
    const status = `  ${progressBar(point.round, rounds)}  round ${point.round} of ${rounds}`;
    this.#terminal.status(status, performance.now());
  }

  end(): void {
    this.#terminal.clearStatus();
    if (this.#last !== null && this.#last.round > this.#printed) this.#print(this.#last);
  }

  compare(report: LearningReport): void {
    if (this.#detail === 'brief') this.#compareBriefly(report);
    else this.#compareFully(report);
  }

  #compareBriefly({ alone, average, hashes }: LearningReport): void {
    const isOne = new Set(hashes).size === 1;
    const what = isOne
      ? 'All nodes hold the same model.'
      : this.#terminal.paint('red', 'The nodes hold DIFFERENT models.');
    this.#terminal.line(`\n  ${what} For comparison, without the network:\n`);
    this.#bar('the best member alone', Math.max(...alone), 'grey');
    if (average !== null) this.#bar('if they trusted the liar', average, 'grey');
  }

  #compareFully({ alone, together, withLiar, average, withoutPrivacy, hashes }: LearningReport): void {
    const { liars, rounds } = this.#task;
    const who = liars === 1 ? `node ${hashes.length} lies` : `${liars} nodes lie`;
    const rows: [string, number][] = alone.map((auc, i) => [`member ${i + 1} alone`, auc]);
    rows.push(['together, nobody lies', together]);
    if (withLiar !== null) rows.push([`together, ${who}`, withLiar]);
    if (average !== null) rows.push([`plain average, ${who}`, average]);
    if (withoutPrivacy !== undefined) rows.push(['this network without privacy', withoutPrivacy]);
    this.#terminal.line();
    for (const [name, auc] of rows) this.#terminal.line(`  ${name.padEnd(30)}${auc.toFixed(3)}`);
    const network = withLiar === null ? 'together, nobody lies' : `together, ${who}`;
    this.#terminal.line(
      `  "${network}" is this network. The other lines were computed without one, by the same steps.`,
    );
    const best = Math.max(...alone);
    if (withoutPrivacy !== undefined && best > (withLiar ?? together))
      this.#terminal.line(
        '  With this epsilon, the best member does better alone, where it sends no gradients at all.',
      );
    const isOne = new Set(hashes).size === 1;
    const what = isOne ? 'All nodes hold one model' : this.#terminal.paint('red', 'The nodes hold DIFFERENT models');
    this.#terminal.line(`\n${what} after ${plural(rounds, 'round')}. Its hash at each:`);
    for (const [i, hash] of hashes.entries())
      this.#terminal.line(`  node ${String(i + 1).padEnd(3)} ${hash.slice(0, HASH_DIGITS)}…`);
  }

  #print(point: Point): void {
    this.#printed = point.round;
    if (this.#detail === 'brief') this.#bar(`together, round ${point.round}`, point.auc, 'cyan');
    else this.#terminal.line(`  round ${String(point.round).padStart(4)}  ${point.auc.toFixed(3)}  ${bar(point.auc)}`);
  }

  #bar(name: string, auc: number, style: Style): void {
    const line = `  ${name.padEnd(NAME_WIDTH)} ${auc.toFixed(3)}  ${this.#terminal.paint(style, bar(auc))}`;
    this.#terminal.line(line.trimEnd());
  }
}

/** Empty for a model that guesses, full for a perfect one. */
function bar(auc: number): string {
  const eighths = Math.round((8 * BAR_WIDTH * Math.max(0, auc - CHANCE)) / (1 - CHANCE));
  return `${'█'.repeat(Math.floor(eighths / 8))}${EIGHTHS[eighths % 8]}`;
}
