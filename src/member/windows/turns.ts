/** Cuts long work on the windows into turns. Between two of them, the validator votes and merges. */
import type { Clock } from '../../node/clock.ts';

const TURN_MS = 8;

export interface Turns {
  isOver(): boolean;
  /** Resolves in a later pass of the event loop. */
  next(): Promise<void>;
}

/** Work that may pause wherever it yields. */
export type Steps = Generator<void, void>;

/** The first turn begins now. */
export function turnsOn(clock: Pick<Clock, 'now' | 'after'>): Turns {
  let endMs = clock.now() + TURN_MS;
  return {
    isOver: () => clock.now() > endMs,
    async next() {
      await new Promise<void>((resolve) => clock.after(0, resolve));
      endMs = clock.now() + TURN_MS;
    },
  };
}
