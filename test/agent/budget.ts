import type { Budget } from '../../src/records/budget.ts';

/** A budget with enough time for a busy machine. */
export function budgetOf(changes: Partial<Budget> = {}): Budget {
  const { signal } = new AbortController();
  return {
    limitMs: 30_000,
    untilMs: performance.now() + 120_000,
    owner: 0,
    signal,
    onFailure: () => undefined,
    ...changes,
  };
}
