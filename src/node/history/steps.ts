import { isPqError } from '../../common/errors.ts';
import type { Clock } from '../clock.ts';

/** Milliseconds from one step to the next. At this pace, work is ten times faster than a busy network adds data, and does not disturb the node. */
const STEP_EVERY_MS = 20;
/** Milliseconds until the next try when the disk does not keep up. */
const RETRY_MS = 1000;

export interface StepsParts {
  readonly clock: Clock;
  /** Does a millisecond or two of work; returns true when there is more. Throws `STORE_BEHIND` to be called again later. */
  readonly step: () => boolean;
  /** Called when the store cannot be written any more. */
  readonly onFailed: (error: unknown) => void;
}

/** Work on the whole store, done in small steps so that the event loop stays free. */
export class Steps {
  readonly #parts: StepsParts;
  #cancel: (() => void) | undefined;
  #stopped = false;

  constructor(parts: StepsParts) {
    this.#parts = parts;
  }

  /** Schedules a step in `delayMs` milliseconds, unless one is scheduled already. */
  wake(delayMs = STEP_EVERY_MS): void {
    if (!this.#stopped) this.#cancel ??= this.#parts.clock.after(delayMs, () => this.#step());
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
  }

  #step(): void {
    this.#cancel = undefined;
    if (this.#stopped) return;
    try {
      if (this.#parts.step()) this.wake();
    } catch (error) {
      if (!isPqError(error) || error.code !== 'STORE_BEHIND') return this.#parts.onFailed(error);
      this.wake(RETRY_MS);
    }
  }
}
