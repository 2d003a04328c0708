/**
 * Ends the flights of records that were never decided. A clock cannot tell when that is safe: after an outage, old votes still decide a
 * record, at a commit time before its expiry. So flights age by commit time, and only as far as the windows have read the decisions.
 *
 * A record that times out before any commit has it may count for a minute of commit time, or until 20 seconds after its expiry.
 */
import { cursorBehind } from '../../node/archive/reader.ts';
import { compareCursors } from '../../node/archive/segment.ts';
import type { KindWindows } from './kind-windows.ts';
import type { WindowParts } from './window-parts.ts';

/** The least time between two requests for commits. Milliseconds. */
const ROUNDS_EVERY_MS = 10_000;

type AgeingParts = Pick<WindowParts, 'clock' | 'commitMs' | 'decidedCommit' | 'isPending' | 'makeRounds'>;

export class FlightAgeing {
  readonly #parts: AgeingParts;
  /** `atMs`: a commit time, on the monotonic clock. The commits up to `commit` have all decisions until then. */
  #reached: { readonly commit: number; readonly atMs: number } | undefined;
  #roundsMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AgeingParts) {
    this.#parts = parts;
  }

  /** Call it after the windows have read the archive. */
  advance(kinds: readonly KindWindows[]): void {
    const { clock, commitMs, decidedCommit, isPending, makeRounds } = this.#parts;
    const nowMs = clock.now();
    this.#reached ??= { commit: decidedCommit(), atMs: nowMs - Math.max(0, clock.systemMs() - commitMs()) };
    const end = cursorBehind(this.#reached.commit);
    const progress = kinds.flatMap((each) => each.progress);
    if (progress.some(({ cursor }) => cursor === undefined || compareCursors(cursor, end) < 0)) return;
    for (const { inFlight } of kinds) inFlight.expire(this.#reached.atMs, isPending);
    this.#reached = undefined;
    // The commit time of an idle network stands still.
    if (nowMs < this.#roundsMs + ROUNDS_EVERY_MS || !kinds.some(({ inFlight }) => inFlight.isOverdue(nowMs))) return;
    this.#roundsMs = nowMs;
    makeRounds();
  }
}
