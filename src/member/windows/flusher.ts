/** Writes the changes of the windows to disk. One flush runs at a time, which bounds their memory. */
import { errorText } from '../../records/budget.ts';
import type { KindParts } from './kind-parts.ts';
import { turnsOn } from './turns.ts';
import type { Upkeep } from './upkeep.ts';

interface Flushed extends Pick<KindParts, 'book' | 'clock' | 'time'> {
  readonly upkeep: Upkeep;
}

export class Flusher {
  running: Promise<void> | undefined;
  /** For the operator, while the last flush has failed. */
  problem: string | undefined;
  #begunMs = 0;

  isDue({ book, clock }: Flushed): boolean {
    return (
      this.running === undefined &&
      (book.pages.isFlushDue || clock.now() >= this.#begunMs + book.pages.scale * book.flushMs)
    );
  }

  async flush({ book, clock, time, upkeep }: Flushed): Promise<void> {
    while (this.running !== undefined) await this.running;
    this.#begunMs = clock.now();
    const running = book.flush(time.passedMs(), turnsOn(clock));
    this.running = running;
    try {
      await running;
      this.problem = undefined;
      upkeep.wake();
    } catch (error) {
      this.problem = `The windows cannot be stored, so they may be unknown at any moment. ${errorText(error)}`;
      throw error;
    } finally {
      if (this.running === running) this.running = undefined;
    }
  }
}
