/** Scores rows in runs, and finds the row that is to blame if a run is late or fails. */
import type { Budget } from '../../records/budget.ts';
import type { Columns } from '../../records/vector.ts';
import { RUN_MS, STEPWISE_ROWS } from '../limits.ts';
import { LATE, RUN_SHARE, type Watch } from './job.ts';
import type { Pace } from './pace.ts';
import type { Answer, Question } from './protocol.ts';

interface Runner {
  readonly model: string;
  readonly pace: Pace;
  readonly ask: (question: Question, deadlineMs: number, owner: number, watch: Watch) => Promise<Answer | null>;
  readonly isClosed: () => boolean;
  readonly failure: () => Error | undefined;
}

/** See `ModelPool.scoreEach`. */
export async function scoreEach(
  { model, pace, ask, isClosed, failure }: Runner,
  rows: Columns,
  budget: Budget,
): Promise<Float64Array | null> {
  const { owner, limitMs, untilMs, signal, onFailure } = budget;
  const p = new Float64Array(rows.length).fill(Number.NaN);
  // After a late run, the child itself takes the rows one by one: on a busy node, a message for each would take longer than the window.
  let isStepwise = false;
  for (let from = 0, suspectsEnd = 0; from < rows.length;) {
    if (signal.aborted) return null;
    const watch: Watch = { budget, isExclusive: from < suspectsEnd, ranAlone: false, steps: [] };
    const most = Math.min(pace.runOf(owner), pace.rowsWithin(RUN_SHARE * limitMs));
    const suspects = isStepwise ? Math.min(STEPWISE_ROWS, suspectsEnd - from) : 1;
    const some = rows.slice(from, from + (watch.isExclusive ? suspects : most));
    const hasSteps = watch.isExclusive && some.length > 1;
    try {
      const question = { op: 'score', model, rows: some, ...(hasSteps && { stepwiseMs: RUN_MS }) } as const;
      const answer = await ask(question, untilMs - performance.now(), owner, watch);
      if (answer?.op !== 'scored') return null;
      p.set(answer.p, from);
      from += answer.p.length;
    } catch (error) {
      if (isClosed()) throw error;
      p.set(watch.steps, from);
      from += watch.steps.length;
      // The last steps of a child that died may be lost, so they do not show which row it died of.
      if (watch.ranAlone || (hasSteps && error === LATE) || failure() !== undefined) {
        onFailure(error === LATE ? { cause: 'late' } : { cause: 'error', error });
        from += 1;
      } else {
        if (!watch.isExclusive) suspectsEnd = from + some.length;
        isStepwise = error === LATE;
      }
    }
  }
  return p;
}
