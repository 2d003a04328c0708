import { GC_DEPTH_MS } from '../../protocol/constants.ts';
import type { SimWorld } from '../world.ts';
import type { Invariants } from './invariants.ts';

/**
 * Old history is removed when a snapshot is written, and two snapshots are kept. So a validator may keep up to this many snapshot intervals
 * more than it must.
 */
const SLACK_SNAPSHOTS = 4;
/** Commit sync brings up to this many commits at once, and only the first snapshot among them is written. */
const SYNCED_COMMITS = 200;

export interface HeldCommits {
  readonly first: number;
  readonly last: number;
  /** The commit of the last snapshot from peers; 0 if there was none. */
  readonly installed: number;
}

/** Checks which commits a validator still has, and which it has removed. */
export class Retention {
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  /** Validators that took over commits from others. */
  readonly #synced = new Set<number>();
  /** Commit times, by index. */
  readonly #timesMs: number[] = [];

  constructor(world: SimWorld, invariants: Invariants) {
    this.#world = world;
    this.#invariants = invariants;
  }

  /** Call it for each commit of any validator. */
  committed(index: number, timestampMs: number): void {
    this.#timesMs[index] = timestampMs;
  }

  /** Call it when a validator took over a range of commits. */
  synced(validator: number): void {
    this.#synced.add(validator);
  }

  /** True when a validator may have forgotten what commit `index` decided. */
  mayForget(validator: number, index: number, { last, installed }: HeldCommits): boolean {
    const retain = this.#retainOf(validator);
    return retain !== 'all' && (index <= last - retain || index < installed);
  }

  /** Call it at any time. The newest commits must be there. `held` is called only if the validator may remove any. */
  checkKept(validator: number, held: () => HeldCommits): void {
    const retain = this.#retainOf(validator);
    if (retain === 'all') return;
    const { first, last, installed } = held();
    const isEnough = first <= Math.max(1, installed, last - retain + 1);
    if (!isEnough) this.#invariants.fail('SIM_KEEPS_TOO_LITTLE', { validator, first, last, retain });
  }

  /** Call it at the end, when all removals are done. The oldest commits must not be there any more. */
  checkRemoved(validator: number, { first, last }: HeldCommits): void {
    const { snapshotEvery } = this.#world.settings.history;
    const retain = this.#retainOf(validator);
    const firstMax = retain === 'all' ? 1 : Math.max(1, last - retain + 1);
    const slack = this.#synced.has(validator) ? SYNCED_COMMITS : 0;
    const firstMin = retain === 'all' ? 1 : firstMax - SLACK_SNAPSHOTS * snapshotEvery - slack;
    // Old blocks can be removed only if the commits of two seconds before them are kept.
    const isNeeded = this.#timesMs[firstMin]! - this.#timesMs[first]! <= GC_DEPTH_MS;
    if (first < firstMin && !isNeeded) this.#invariants.fail('SIM_KEEPS_TOO_MUCH', { validator, first, last, retain });
  }

  #retainOf(validator: number): number | 'all' {
    const { archives, history } = this.#world.settings;
    return validator < archives ? 'all' : history.retain;
  }
}
