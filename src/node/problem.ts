/** The lasting problems of a validator, of its settings and of its home. */
import type { StatusProblem } from '../client/messages.ts';

export type Problem = StatusProblem;

/** One problem for each message. */
export function problemsOf(shared: Omit<Problem, 'message'>, messages: readonly string[] = []): Problem[] {
  return messages.map((message) => ({ ...shared, message }));
}
