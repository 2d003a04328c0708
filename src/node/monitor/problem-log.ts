/** Logs when a lasting problem of the status begins and ends. */
import type { Log } from '../log.ts';
import type { Problem } from '../problem.ts';

/** A problem counts after so many looks. Starts and reloads have shorter ones, which need no action. */
export const LASTING_LOOKS = 10;
/** While there is no problem, only one of so many looks asks for the status, which costs as much as a third of a round. */
const QUIET_LOOKS = 5;
/** The parts that find other problems warn of them at once, and a second warning would be noise. */
const UNANNOUNCED = ['POLICY_CHANGED', 'WINDOWS_PROBLEM', 'PART_LOST', 'NO_SPARE_MEMBER', 'MEMBER_UNSUPPORTED'];

export class ProblemLog {
  readonly #log: Log;
  /** The number of looks for each code. Messages are no keys, because their figures change. */
  #looks = new Map<string, number>();
  #calls = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Call it at even intervals. It asks for the problems less often while there are none. */
  lookIfDue(problems: () => readonly Problem[]): void {
    this.#calls += 1;
    if (this.#looks.size > 0 || this.#calls % QUIET_LOOKS === 0) this.look(problems());
  }

  look(problems: readonly Problem[]): void {
    const before = this.#looks;
    this.#looks = new Map(problems.map(({ code }) => [code, (before.get(code) ?? 0) + 1]));
    for (const { code, message } of problems) {
      if (this.#looks.get(code) !== LASTING_LOOKS) continue;
      if (UNANNOUNCED.includes(code)) this.#log({ level: 'warn', code, message });
      else this.#log({ level: 'info', code: 'PROBLEM_LASTS', message: `The problem ${code} lasts: ${message}` });
    }
    for (const [code, looks] of before) {
      if (looks < LASTING_LOOKS || this.#looks.has(code)) continue;
      this.#log({ level: 'info', code: 'PROBLEM_ENDED', message: `The problem ${code} has ended.` });
    }
  }
}
