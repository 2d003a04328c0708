/** Times that a problem that comes and goes is reported at once. Clients can cause such problems, and must not be able to fill the log. */
const PROMPT_REPORTS = 3;
/** Milliseconds between further reports of it. */
const REPEAT_MS = 60_000;

/** Decides when the operator hears of a problem of models or modules. Problems are passed as messages by a key that names source and cause. */
export class ProblemLog {
  readonly #tell: (message: string) => void;
  #lasting: ReadonlyMap<string, string> = new Map();
  #passing: ReadonlyMap<string, string> = new Map();
  readonly #reports = new Map<string, { readonly count: number; readonly lastMs: number }>();

  constructor(tell: (message: string) => void) {
    this.#tell = tell;
  }

  /** Takes all problems that hold now. Each is reported when it begins. */
  lasting(now: ReadonlyMap<string, string>): void {
    for (const [key, message] of now) if (!this.#lasting.has(key)) this.#report(key, message, true);
    this.#lasting = now;
  }

  /** Takes the problems of one opinion. Each is reported when it begins, and once a minute while it goes on. */
  passing(now: ReadonlyMap<string, string>): void {
    for (const [key, message] of now) this.#report(key, message, !this.#passing.has(key));
    this.#passing = now;
  }

  #report(key: string, message: string, isNew: boolean): void {
    const nowMs = performance.now();
    const { count = 0, lastMs = nowMs } = this.#reports.get(key) ?? {};
    if ((!isNew || count >= PROMPT_REPORTS) && nowMs - lastMs < REPEAT_MS) return;
    this.#reports.set(key, { count: count + 1, lastMs: nowMs });
    this.#tell(message);
  }
}
