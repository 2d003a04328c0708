/** Progress bars. */
import type { Terminal } from './terminal.ts';

/** Characters of a bar. They leave room for the counts in a terminal of 80 columns. */
const BAR_WIDTH = 20;
/** An estimate from a shorter time would jump too much. Milliseconds. */
const ESTIMATE_AFTER_MS = 2000;

/** A bar that is full only when all is done. */
export function progressBar(done: number, total: number): string {
  const full = done >= total ? BAR_WIDTH : Math.floor((BAR_WIDTH * done) / total);
  return `${'█'.repeat(full)}${'░'.repeat(BAR_WIDTH - full)}`;
}

/** The status line while records are decided. Its memory does not grow with their number. */
export class Progress {
  readonly #terminal: Terminal;
  readonly #total: number;
  readonly #beganMs: number;
  #decided = 0;
  #failed = 0;

  /** `nowMs` is a monotonic clock, here and in {@link show}. */
  constructor(terminal: Terminal, total: number, nowMs: number = performance.now()) {
    this.#terminal = terminal;
    this.#total = total;
    this.#beganMs = nowMs;
  }

  /** Counts a record that has ended. `certified` is null or false if it has no certified decision. */
  add({ certified }: { readonly certified: object | boolean | null }): void {
    if (certified) this.#decided += 1;
    else this.#failed += 1;
  }

  /** The bar and the counts. */
  get text(): string {
    const failed = this.#failed === 0 ? '' : `, ${this.#failed} without one`;
    const bar = progressBar(this.#decided + this.#failed, this.#total);
    return `  ${bar}  ${this.#decided} of ${this.#total} have a certified decision${failed}`;
  }

  /** Repaints the status line. Call it a few times a second. */
  show(nowMs: number = performance.now()): void {
    this.#terminal.status(`${this.text}${this.#timeLeft(nowMs - this.#beganMs)}`, nowMs);
  }

  #timeLeft(elapsedMs: number): string {
    const ended = this.#decided + this.#failed;
    if (ended === 0 || ended >= this.#total || elapsedMs < ESTIMATE_AFTER_MS) return '';
    const seconds = Math.ceil((elapsedMs * (this.#total - ended)) / ended / 1000);
    return seconds < 100 ? `, ${seconds} s left` : `, ${Math.round(seconds / 60)} min left`;
  }
}
