import { PqError } from '../common/errors.ts';
import { type Problem, problemsOf } from '../node/problem.ts';

/** Collects the problems of settings. A start ends at the first error, and the doctor goes on. */
export class Checks {
  readonly problems: Problem[] = [];
  /** The subjects of the checks that have passed. */
  readonly passed = new Set<string>();
  /** False for a policy that is only compared with a newer one. It may have a fault for which a start is refused. */
  willVote = true;
  /** True for a rehearsal, which takes a retrained model without thresholds. */
  choosesThresholds = false;
  /** Puts each message into the words of the user's settings. */
  reword = (message: string): string => message;
  readonly #onError: 'throw' | 'list';

  constructor(onError: 'throw' | 'list' = 'throw') {
    this.#onError = onError;
  }

  get errors(): number {
    return this.problems.filter(({ level }) => level === 'error').length;
  }

  /** Undefined if `check` has thrown an error that is now listed. */
  async run<Result>(about: string, check: () => Result | Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await check();
      this.passed.add(about);
      return result;
    } catch (error) {
      this.rewordError(error);
      if (this.#onError === 'throw' || !(error instanceof Error && 'code' in error)) throw error;
      this.passed.delete(about);
      this.problems.push({ code: String(error.code), level: 'error', about, message: error.message });
      return undefined;
    }
  }

  rewordError(error: unknown): void {
    if (error instanceof PqError) error.message = this.reword(error.message);
  }

  /** Errors in a policy that could be loaded, but must not vote. */
  refuse(code: string, about: string, messages: readonly string[]): void {
    if (!this.willVote || messages.length === 0) return;
    if (this.#onError === 'throw') throw new PqError(code, this.reword(messages.join('\n')));
    this.problems.push(...problemsOf({ code, level: 'error', about }, messages.map(this.reword)));
  }

  warn(code: string, about: string, messages: readonly string[] | undefined): void {
    this.problems.push(...problemsOf({ code, level: 'warn', about }, messages?.map(this.reword)));
  }
}
