/**
 * Finds out whether the server of a language model is out of service. A record without an answer only raises a doubt, because the record may
 * be to blame. Probes settle it. They have no record, and go on until one is answered.
 *
 * At the start and after a late answer, the validator sends an empty record and waits up to two minutes. This lets a server such as Ollama
 * load its model.
 *
 * A model that answers nothing for 30 seconds, or only status 503 for 90, is down. After a minute of only status 429, the validator reports
 * `MODEL_UNREACHABLE`.
 */
import { isPqError } from '../../common/errors.ts';
import { Retry } from '../call-queue.ts';

/** The server is out after so many failed probes in a row. */
const FAILED_PROBES = 3;
/** The least time from the end of a probe to the next one, while the server is in doubt and while it is out. Milliseconds. */
const [DOUBT_PAUSE_MS, OUT_PAUSE_MS] = [1_000, 5_000];
/** The server is also out while it has answered nothing for this long since a probe began. Milliseconds. */
const SILENT_MS = 30_000;
/** Rate limits count by the minute. A server that refuses all calls for longer has a spent budget. Milliseconds. */
const LIMITED_MS = 60_000;

export class ServerWatch {
  readonly #probe: (signal: AbortSignal) => Promise<unknown>;
  /** Undefined while there is no doubt. */
  #doubt: { failures: number; sinceMs?: number; isLimited?: boolean } | undefined;
  #nextProbeMs = 0;

  /** `probe` makes one call without a record, and has a time limit. */
  constructor(probe: (signal: AbortSignal) => Promise<unknown>) {
    this.#probe = probe;
  }

  answered(): void {
    this.#doubt = undefined;
  }

  missed(): void {
    this.#doubt ??= { failures: 0 };
  }

  /** Starts a probe if one is due. So a model that nobody asks about makes no calls. */
  isOut(signal: AbortSignal): boolean {
    const [doubt, nowMs] = [this.#doubt, performance.now()];
    if (doubt === undefined) return false;
    if (nowMs >= this.#nextProbeMs) {
      doubt.sinceMs ??= nowMs;
      // A call that hangs must not hide that the server answers new ones.
      this.#nextProbeMs = nowMs + SILENT_MS;
      void this.#probe(signal)
        .then(
          () => this.answered(),
          (error: unknown) => {
            doubt.isLimited = error instanceof Retry && error.reason === 'load';
            // A model may say neither yes nor no to a probe.
            if (isPqError(error, 'MODEL_NO_ANSWER')) this.answered();
            else doubt.failures = doubt.isLimited ? 0 : doubt.failures + 1;
          },
        )
        .then(() => {
          const isUrgent = doubt.failures < FAILED_PROBES && !doubt.isLimited;
          this.#nextProbeMs = performance.now() + (isUrgent ? DOUBT_PAUSE_MS : OUT_PAUSE_MS);
        });
    }
    return (
      doubt.failures >= FAILED_PROBES || nowMs - (doubt.sinceMs ?? nowMs) >= (doubt.isLimited ? LIMITED_MS : SILENT_MS)
    );
  }
}
