import { RUN_MS, RUN_ROWS_MAX, RUN_ROWS_MIN } from '../limits.ts';

/** Fewest and most rows of one run. */
export interface RunBounds {
  readonly least: number;
  readonly most: number;
}

/** Weight of the newest run in the moving average. */
const NEWEST = 0.3;
/** Maximum number of owners whose times are stored. A committee has fewer. */
const MAX_OWNERS = 1024;
/** Rows of an owner's first run. */
const FIRST_ROWS = 128;

/** Processor time of a run without rows, at most. Milliseconds. */
const RUN_OVERHEAD_MS = 2;
/** Owners may share a run while each of their rows takes less processor time than this. Milliseconds. */
const QUICK_ROW_MS = 0.2;

/** The part of a run's processor time that its rows took. Milliseconds. */
function rowsCpuMsOf(cpuMs: number): number {
  return Math.max(0, cpuMs - RUN_OVERHEAD_MS);
}

/** Duration of a run, or of a row. */
interface Times {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/**
 * The part of a run's elapsed time that grows with its rows, in milliseconds. A short run mostly waits to be scheduled, which more rows do not
 * prolong. A long run shares its core with other programs throughout, so its processor time alone would promise too much.
 */
export function workMsOf({ wallMs, cpuMs }: Times): number {
  const rowsMs = rowsCpuMsOf(cpuMs);
  return rowsMs === 0 ? 0 : rowsMs * Math.max(1, wallMs / cpuMs);
}

/**
 * Measures how long one model takes for a row, separately for each owner. Models may be slow on some data, and an owner with slow
 * rows must not make those of others look slow.
 */
export class Pace {
  readonly #runs: RunBounds;
  /** Duration of one row, by owner. */
  readonly #rows = new Map<number, Times>();
  /** Processor time of one row in the last run of any owner. Milliseconds. */
  #lastRowMs: number | undefined;
  /** The owners whose last rows were quick. */
  readonly #quick = new Set<number>();

  constructor(runs: RunBounds = { least: RUN_ROWS_MIN, most: RUN_ROWS_MAX }) {
    this.#runs = runs;
  }

  /** True if the last rows of this owner were quick, and so was the last run of all. */
  isQuick(owner: number): boolean {
    return this.#quick.has(owner) && this.#lastRowMs! < QUICK_ROW_MS;
  }

  took(owner: number, rows: number, run: Times): void {
    this.#lastRowMs = rowsCpuMsOf(run.cpuMs) / rows;
    if (this.#quick.size >= MAX_OWNERS) this.#quick.clear();
    if (this.#lastRowMs < QUICK_ROW_MS) this.#quick.add(owner);
    else this.#quick.delete(owner);
    // A short run is mostly overhead.
    if (rows < this.#runs.least) return;
    const known = this.#rows.get(owner);
    if (known === undefined && this.#rows.size >= MAX_OWNERS) this.#rows.clear();
    const next = (ms: number, before = ms / rows): number => NEWEST * (ms / rows) + (1 - NEWEST) * before;
    this.#rows.set(owner, { wallMs: next(run.wallMs, known?.wallMs), cpuMs: next(run.cpuMs, known?.cpuMs) });
  }

  /** Number of rows that the model judges in `ms`, at least 1. It keeps the runs of a slow model within their time limit. */
  rowsWithin(ms: number): number {
    return this.#lastRowMs === undefined ? this.#runs.least : Math.max(1, Math.floor(ms / this.#lastRowMs));
  }

  /**
   * Number of rows in an owner's next run. It depends on processor time, not on elapsed time. On a busy machine every run has to
   * wait, and shorter runs would only wait more often.
   */
  runOf(owner: number): number {
    const { least, most } = this.#runs;
    const known = this.#rows.get(owner);
    const rows = known === undefined ? FIRST_ROWS : Math.round(RUN_MS / Math.max(known.cpuMs, RUN_MS / most));
    return Math.max(least, Math.min(most, rows));
  }

  /**
   * Milliseconds until one child has scored the rows of `owner`. Owners take turns, so each other owner delays it at most by the
   * time that its own rows take. `waiting`: number of rows by owner.
   */
  expectedMs(waiting: ReadonlyMap<number, number>, owner: number): number {
    const msOf = (name: number): number => (waiting.get(name) ?? 0) * (this.#rows.get(name)?.wallMs ?? 0);
    const ownMs = msOf(owner);
    return [...waiting.keys()].reduce((sum, name) => sum + Math.min(ownMs, msOf(name)), 0);
  }
}
