import { type Budget, errorText, type Failure, failureText } from '../records/budget.ts';
import type { Jury } from './jury.ts';
import { ProblemLog } from './problem-log.ts';

const OVERLOADED =
  'The models, modules and rules could not judge all records of a block in time, so this validator casts no vote on it. Send fewer records at once, or make these faster.';

/** Counts an agent's opinions, and tells the operator what goes wrong in them. `AgentStats` explains the figures. */
export class Health {
  readonly counts = { scored: 0, late: 0, failed: 0 };
  lastError: string | null = null;
  onProblem: (message: string) => void = () => undefined;
  readonly #jury: Pick<Jury, 'problems'>;
  readonly #problems = new ProblemLog((message) => this.onProblem(message));

  constructor(jury: Pick<Jury, 'problems'>) {
    this.#jury = jury;
  }

  count(failures: readonly Failure[], isFormed: boolean, { limitMs }: Budget): void {
    const errors = failures.filter(({ cause }) => cause === 'error');
    if (errors.length > 0) {
      this.counts.failed += 1;
      this.lastError = errorText(errors.at(-1)!.error);
    } else if (failures.length > 0 || !isFormed) this.counts.late += 1;
    else this.counts.scored += 1;
    const passing = new Map<string, string>();
    for (const failure of failures) {
      const { cause, source } = failure;
      const advice = cause === 'late' ? ' If that is usual, raise timeoutPhase.' : '';
      const text = `${source} ${failureText(failure, limitMs)}. This validator does not approve such a record.${advice}`;
      passing.set(`${cause} ${source}`, text);
    }
    if (!isFormed) passing.set('load', OVERLOADED);
    this.#problems.passing(passing);
    this.tellProblems();
  }

  /** Reports the lasting problems of the models that have begun since the last call. */
  tellProblems(): void {
    const lasting = this.#jury.problems().filter(({ cause }) => cause !== 'failure');
    this.#problems.lasting(new Map(lasting.map(({ cause, model, message }) => [`${cause} ${model}`, message])));
  }
}
