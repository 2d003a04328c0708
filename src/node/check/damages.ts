/** The damages that a check of a store finds. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isPqError } from '../../common/errors.ts';
import type { Problem } from '../problem.ts';

/** Damages that are kept. Further ones are counted only. */
const MAX_DAMAGES = 100;
/** Entries that are checked in one turn of the event loop. */
const ENTRIES_PER_TURN = 256;

/** The message names the damage and its place. */
export type Damage = Pick<Problem, 'code' | 'message'>;

export class Damages {
  readonly found: Damage[] = [];
  #count = 0;
  #entries = 0;

  /** The number of all damages, kept or not. */
  get count(): number {
    return this.#count;
  }

  add(code: string, message: string): void {
    this.#count += 1;
    if (this.found.length < MAX_DAMAGES) this.found.push({ code, message });
  }

  /** Adds a damage unless `holds`. */
  require(holds: boolean, code: string, message: () => string): void {
    if (!holds) this.add(code, message());
  }

  /** Runs `look`. If it throws, that is a damage, and the result is undefined. */
  attempt<Value>(code: string, what: () => string, look: () => Value): Value | undefined {
    try {
      return look();
    } catch (error) {
      this.add(code, `${what()}: ${reasonOf(error)}`);
      return undefined;
    }
  }

  /** As {@link attempt}, for a function that returns a promise. */
  async attemptLater<Value>(code: string, what: () => string, look: () => Promise<Value>): Promise<Value | undefined> {
    try {
      return await look();
    } catch (error) {
      this.add(code, `${what()}: ${reasonOf(error)}`);
      return undefined;
    }
  }

  /** Await this for every entry of a long table, so that the event loop stays free. */
  async pause(): Promise<void> {
    this.#entries += 1;
    if (this.#entries % ENTRIES_PER_TURN === 0) await nextTurn();
  }
}

function reasonOf(error: unknown): string {
  if (isPqError(error)) return `${error.code}, ${error.message}`;
  return error instanceof Error ? error.message : String(error);
}
