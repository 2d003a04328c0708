import { isPqError, PqError } from '../../common/errors.ts';
import type { Clock } from '../clock.ts';

/** Milliseconds from one step of a job to the next. */
const STEP_EVERY_MS = 10;

/** Runs the archive's work in the background. A job pauses after each few milliseconds of work, and ends at a pause when the node stops. */
export class Jobs {
  readonly #clock: Clock;
  readonly #onFailed: (error: unknown) => void;
  readonly #running = new Set<Promise<unknown>>();
  /** Each of these ends a wait. */
  readonly #aborts = new Set<() => void>();
  #isStopped = false;

  constructor(clock: Clock, onFailed: (error: unknown) => void) {
    this.#clock = clock;
    this.#onFailed = onFailed;
  }

  /** Rejects with `NODE_STOPPED`. */
  pause(delayMs = STEP_EVERY_MS): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#clock.after(delayMs, resolve);
    return this.until(promise).finally(cancel);
  }

  /** Waits for a promise. Rejects with `NODE_STOPPED` as soon as the node stops. */
  until<Value>(promise: Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      const abort = (): void =>
        reject(new PqError('NODE_STOPPED', 'This node is stopping: repeat the call after its start.'));
      this.#aborts.add(abort);
      void promise.then(resolve, reject).finally(() => this.#aborts.delete(abort));
      if (this.#isStopped) abort();
    });
  }

  /** Runs a job that {@link stop} waits for. */
  async track<Value>(job: () => Promise<Value>): Promise<Value> {
    const running = this.until(Promise.resolve()).then(job);
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  /**
   * Returns a function that runs `job` after a delay. Calls before that run count once, with the shortest delay. A call during the run
   * starts another one afterwards. If the job returns a number, it runs again after so many milliseconds.
   */
  scheduled(job: () => Promise<unknown>): (delayMs?: number) => void {
    let dueMs = Number.POSITIVE_INFINITY;
    let isRunning = false;
    let cancel: (() => void) | undefined;
    this.#aborts.add(() => cancel?.());
    const arm = (): void => {
      cancel?.();
      if (isRunning || this.#isStopped || dueMs === Number.POSITIVE_INFINITY) return;
      cancel = this.#clock.after(Math.max(0, dueMs - this.#clock.now()), () => void run());
    };
    const wake = (delayMs = STEP_EVERY_MS): void => {
      if (this.#clock.now() + delayMs >= dueMs) return;
      dueMs = this.#clock.now() + delayMs;
      arm();
    };
    const run = async (): Promise<void> => {
      [dueMs, isRunning] = [Number.POSITIVE_INFINITY, true];
      const againMs = await this.track(job).catch((error: unknown) => this.#failed(error));
      isRunning = false;
      if (typeof againMs === 'number') dueMs = Math.min(dueMs, this.#clock.now() + againMs);
      arm();
    };
    return wake;
  }

  /** Resolves when all jobs have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const abort of this.#aborts) abort();
    await Promise.allSettled(this.#running);
  }

  /** Damage was reported where it was found, and the job tries again when it is woken. */
  #failed(error: unknown): undefined {
    if (!this.#isStopped && !isPqError(error, 'ARCHIVE_DAMAGED')) this.#onFailed(error);
    return undefined;
  }
}
