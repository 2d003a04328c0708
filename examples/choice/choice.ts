/**
 * The network chooses among options. Each member scores them itself, and a quorum must find the winner nearly the best.
 *
 * Limits: the caller chooses the list and its order, and the first option that a quorum accepts wins. So the caller can leave out a
 * better option. If the members disagree too much, no option wins.
 */
import { type Decisions, isPqError, type Json, type Module } from 'photon-quasar';

const MAX_OPTIONS = 32;

/** A module for the kind `choice`. `slack` is the score that this member gives up to reach an agreement. */
export function nearlyBest(score: (option: Json) => number | Promise<number>, slack: number): Module {
  return async ({ data: { options, chosen } }) => {
    const isList = Array.isArray(options) && options.length <= MAX_OPTIONS;
    const scores = isList ? await Promise.all(options.map((option) => score(option))) : [];
    const isGood = typeof chosen === 'number' && (scores[chosen] ?? Number.NaN) >= Math.max(...scores) - slack;
    return { verdict: isGood ? 'approve' : 'reject', weight: 10 };
  };
}

/** Puts the options to the vote in turn. The key allows only one winner, so the call can be repeated. Undefined if no option wins. */
export async function choose(network: Decisions, key: string, options: readonly Json[]): Promise<Json | undefined> {
  let taken: unknown;
  for (const [chosen, option] of options.entries()) {
    try {
      const { act } = await network.propose({ kind: 'choice', key, data: { options, chosen } });
      if (act === 'YES') return option;
      if (act === 'NOT_YET') throw new Error('The choice is still open: repeat the call with the same key.');
    } catch (error) {
      if (!isPqError(error, 'KEY_TAKEN')) throw error;
      taken = error;
    }
  }
  if (taken) throw taken;
  return undefined;
}
