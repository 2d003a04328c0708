/**
 * Child processes that run ONNX models. A run that does not end is killed together with its child. A new child then takes over
 * the waiting runs. Nothing here ever blocks the caller's thread.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isPqError, PqError } from '../../errors.ts';
import { type Budget, batchLimitMs, OPERATOR } from '../budget.ts';
import { FairQueue } from '../fair-queue.ts';
import type { Row } from '../features/fields.ts';
import {
  CHILD_BACKOFF_MS_MAX,
  CHILD_BACKOFF_MS_MIN,
  LATE_RUN_KILL_MS_MAX,
  LATE_RUN_KILL_MS_MIN,
  MAX_POOL_CHILDREN,
  MAX_QUEUED_RUNS,
  MODEL_LOAD_BYTES_PER_MS,
  MODEL_LOAD_MS,
  SHARED_RUN_ROWS,
  SPARE_CHILD_MS,
} from '../limits.ts';
import { ModelChild } from './child.ts';
import { Pace, type RunBounds } from './pace.ts';
import type { Answer, Feeds, Question } from './protocol.ts';
import type { ScorePlan } from './scorer.ts';

export interface PoolStats {
  /** Runs that missed their deadline, waiting or running. */
  readonly late: number;
  /** Children started in place of one that was killed or died. */
  readonly restarts: number;
  /** Processor time of all children so far, ended ones included, milliseconds. */
  readonly cpuMs: number;
  /** Children that can take a run, now or after their current one. */
  readonly children: number;
}

export interface PoolOptions {
  /** Maximum time to load a small model, milliseconds. A slower model is refused. */
  readonly loadMs?: number;
  /** Bounds on the rows of one run. */
  readonly runs?: RunBounds;
}

/** The time limit of a job's run. */
interface Watch {
  readonly budget: Budget;
  /** True if the job must not share a run. */
  readonly isExclusive: boolean;
  /** Set when the run starts: true if it has one row. */
  ranAlone: boolean;
}

interface Job {
  /** The owner who is charged for this job. */
  readonly owner: number;
  readonly question: Question;
  readonly watch: Watch | undefined;
  readonly resolve: (answer: Answer | null) => void;
  readonly reject: (error: unknown) => void;
  timer: NodeJS.Timeout | undefined;
  child: ModelChild | undefined;
  /** True once the child has answered or died. */
  ended: boolean;
}

/** The rows that a job judges; 0 for a raw run, whose pace is not measured. */
const rowsOf = ({ question }: Job): number => (question.op === 'score' ? question.rows.length : 0);

/** One question for all jobs, with their rows one after the other. */
function togetherOf(jobs: readonly Job[]): Question {
  const { question } = jobs[0]!;
  if (jobs.length === 1 || question.op !== 'score') return question;
  return { ...question, rows: jobs.flatMap((job) => (job.question.op === 'score' ? job.question.rows : [])) };
}

/** The error of the jobs of a run that took longer than its limit. */
const LATE = Symbol('late');
/** A single row is late only if its child had a core for this share of the limit. Otherwise the machine is overloaded, and the run goes on. */
const LATE_CPU_SHARE = 0.5;
/** After this share of the limit in processor time, a run looks stuck. A spare child then starts, to be ready when the run is late. */
const SPARE_CPU_SHARE = 0.25;
/** A run should take at most this share of the limit. A running child is looked at as often. */
const RUN_SHARE = 0.125;

export class ModelPool {
  readonly #children = new Set<ModelChild>();
  readonly #models = new Map<string, { readonly bytes: Uint8Array; readonly plan: ScorePlan | null }>();
  /** Owners are charged by the time that their runs take, because models may be slow on some data. */
  readonly #queue = new FairQueue<Job>();
  readonly #running = new Set<Job>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #late = 0;
  #restarts = 0;
  #endedCpuMs = 0;
  #closed = false;
  /** How long the last child took to start and to load its models. */
  #startMs = 0;
  /** The same in processor time. */
  #startCpuMs = 0;
  /** Children that are starting, and models that are being loaded. */
  #starting = 0;
  #loading = 0;
  /** Set while the pool keeps a spare child, and ends it. */
  #spareTimer: NodeJS.Timeout | undefined;

  /** Number of children without the spare one. */
  readonly #size: number;
  readonly #loadMs: number;
  readonly #pace: Pace;

  private constructor(size: number, { loadMs = MODEL_LOAD_MS, runs }: PoolOptions) {
    this.#size = size;
    this.#loadMs = loadMs;
    this.#pace = new Pace(runs);
  }

  /** Starts `children` processes (1 … 16) and waits until all are ready. Throws `MODEL_POOL`, `MODEL_CHILD`. */
  static async start(children = 1, options: PoolOptions = {}): Promise<ModelPool> {
    if (!Number.isInteger(children) || children < 1 || children > MAX_POOL_CHILDREN) {
      throw new PqError('MODEL_POOL', `A pool has 1 to ${MAX_POOL_CHILDREN} children.`, { children });
    }
    const pool = new ModelPool(children, options);
    try {
      await Promise.all(Array.from({ length: children }, () => pool.#startChild()));
    } catch (error) {
      await pool.close();
      throw error;
    }
    return pool;
  }

  /**
   * Loads a model into every child, and into those that replace them later. Without a plan, the model can only be used with
   * `run`. Throws `MODEL_LOAD` if the runtime refuses the model.
   */
  async load(model: string, bytes: Uint8Array, plan: ScorePlan | null = null): Promise<void> {
    this.#models.set(model, { bytes, plan });
    // No run starts meanwhile, because the time to load would count as its own.
    this.#loading += 1;
    try {
      await Promise.all([...this.#children].map((child) => this.#loadInto(child, { op: 'load', model, bytes, plan })));
    } catch (error) {
      // If the model were kept, every new child would load it, and fail as well.
      this.#models.delete(model);
      const reason = error instanceof Error ? error.message : String(error);
      throw new PqError('MODEL_LOAD', `ONNX Runtime cannot load the model: ${reason}`, { model }, error);
    } finally {
      this.#loading -= 1;
      this.#pump();
    }
  }

  #loadInto(child: ModelChild, question: Extract<Question, { op: 'load' }>): Promise<Answer> {
    return child.askWithin(question, this.#loadMs + question.bytes.length / MODEL_LOAD_BYTES_PER_MS);
  }

  /** Forgets a model. */
  async unload(model: string): Promise<void> {
    this.#models.delete(model);
    await Promise.all([...this.#children].map((child) => child.ask({ op: 'unload', model })));
  }

  /**
   * Runs the batches one after another in one child and returns the named outputs of each. Returns null if that took more than
   * `deadlineMs`, waiting included. Throws `MODEL_RUN` (the runtime refused), `MODEL_CHILD` (the child died).
   */
  async run(
    model: string,
    batches: readonly Feeds[],
    outputs: readonly string[],
    deadlineMs: number,
  ): Promise<readonly Feeds[] | null> {
    const answer = await this.#ask({ op: 'run', model, batches, outputs }, deadlineMs);
    return answer?.op === 'ran' ? answer.results : null;
  }

  /**
   * Returns P(should be rejected) per row of values by the model's plan, or NaN where the model cannot judge. Null and errors are
   * as for {@link run}, plus `MODEL_OUTPUT`. Owners take turns, by the time that their runs take. Each run is short enough for
   * the others to have their turn soon.
   */
  async score(
    model: string,
    rows: readonly Row[],
    deadlineMs: number,
    owner: number = OPERATOR,
  ): Promise<Float64Array | null> {
    const untilMs = performance.now() + deadlineMs;
    const p = new Float64Array(rows.length);
    for (let from = 0; from < rows.length; ) {
      const some = rows.slice(from, from + this.#pace.runOf(owner));
      const answer = await this.#ask({ op: 'score', model, rows: some }, untilMs - performance.now(), owner);
      if (answer?.op !== 'scored') return null;
      p.set(answer.p, from);
      from += some.length;
    }
    return p;
  }

  /**
   * Like {@link score}, but a row that is slow, fails, or crashes its child costs only itself. The rows of a run that is late or fails are
   * run again one by one. A row that is late or fails alone gets NaN, and the budget is told why. Null if the budget runs out.
   */
  async scoreEach(model: string, rows: readonly Row[], budget: Budget): Promise<Float64Array | null> {
    const { owner, limitMs, untilMs, signal, onFailure } = budget;
    const p = new Float64Array(rows.length).fill(Number.NaN);
    for (let from = 0, suspectsEnd = 0; from < rows.length; ) {
      if (signal.aborted) return null;
      const watch = { budget, isExclusive: from < suspectsEnd, ranAlone: false };
      const most = Math.min(this.#pace.runOf(owner), this.#pace.rowsWithin(model, RUN_SHARE * limitMs));
      const some = rows.slice(from, from + (watch.isExclusive ? 1 : most));
      try {
        const answer = await this.#ask({ op: 'score', model, rows: some }, untilMs - performance.now(), owner, watch);
        if (answer?.op !== 'scored') return null;
        p.set(answer.p, from);
      } catch (error) {
        if (this.#closed) throw error;
        if (!watch.ranAlone) {
          suspectsEnd = from + some.length;
          continue;
        }
        onFailure(error === LATE ? { cause: 'late' } : { cause: 'error', error });
      }
      from += some.length;
    }
    return p;
  }

  /** Milliseconds until the rows of `owner` are scored, as measured; 0 if unknown. `waiting`: number of rows by owner. */
  expectedMs(waiting: ReadonlyMap<number, number>, owner: number): number {
    return this.#pace.expectedMs(waiting, owner) / Math.max(1, this.#children.size);
  }

  stats(): PoolStats {
    let cpuMs = this.#endedCpuMs;
    for (const child of this.#children) cpuMs += child.cpuMs;
    return { late: this.#late, restarts: this.#restarts, cpuMs, children: this.#children.size };
  }

  /** Process ids of the children, for the operator's eyes and for tests. */
  pids(): number[] {
    return [...this.#children].flatMap(({ pid }) => (pid === undefined ? [] : [pid]));
  }

  /** Ends all children. Jobs that wait or run resolve with null. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
    clearTimeout(this.#spareTimer);
    for (const job of [...this.#waiting(), ...this.#running]) this.#settle(job, () => job.resolve(null));
    await Promise.all([...this.#children].map((child) => child.kill()));
  }

  *#waiting(): Iterable<Job> {
    for (let job = this.#queue.shift(); job !== undefined; job = this.#queue.shift()) yield job;
  }

  #ask(question: Question, deadlineMs: number, owner: number = OPERATOR, watch?: Watch): Promise<Answer | null> {
    if (this.#closed) return Promise.reject(new PqError('MODEL_POOL', 'The pool is closed: start another.'));
    if (this.#queue.sizeOf(owner) >= MAX_QUEUED_RUNS || !(deadlineMs > 0)) {
      this.#late += 1;
      return Promise.resolve(null);
    }
    return new Promise((resolve, reject) => {
      const job: Job = { owner, question, watch, resolve, reject, timer: undefined, child: undefined, ended: false };
      job.timer = setTimeout(() => void this.#expire(job), deadlineMs);
      this.#queue.push(owner, job);
      this.#pump();
    });
  }

  async #startChild(): Promise<void> {
    const startedMs = performance.now();
    let child: ModelChild | undefined;
    this.#starting += 1;
    try {
      child = await ModelChild.start(() => {
        if (child !== undefined) this.#onExit(child);
      });
      for (const [model, { bytes, plan }] of this.#models)
        if (!this.#closed) await this.#loadInto(child, { op: 'load', model, bytes, plan });
    } catch (error) {
      await child?.kill();
      throw error;
    } finally {
      this.#starting -= 1;
    }
    if (this.#closed) return child.kill();
    this.#startMs = performance.now() - startedMs;
    this.#startCpuMs = child.cpuMs;
    this.#children.add(child);
    this.#pump();
  }

  #onExit(child: ModelChild): void {
    this.#endedCpuMs += child.cpuMs;
    // A child that ended while loading was never added. The caller that started it gets the error.
    if (!this.#children.delete(child) || this.#closed) return;
    this.#restarts += 1;
    this.#fillUpTo(this.#spareTimer === undefined ? this.#size : this.#size + 1);
  }

  /** Starts a child if there are fewer than `count`. If that fails and the pool is short of children, tries again after `backoffMs`. */
  #fillUpTo(count: number, backoffMs = CHILD_BACKOFF_MS_MIN): void {
    if (this.#closed || this.#children.size + this.#starting >= count) return;
    this.#startChild().catch((error: unknown) => {
      if (!isPqError(error)) throw error;
      if (this.#closed) return;
      const timer = setTimeout(() => {
        this.#timers.delete(timer);
        this.#fillUpTo(this.#size, Math.min(2 * backoffMs, CHILD_BACKOFF_MS_MAX));
      }, backoffMs);
      this.#timers.add(timer);
    });
  }

  /** Starts one child more than the pool should have. It takes runs like the others, and one child ends when no run has looked stuck for long. */
  #startSpare(): void {
    this.#fillUpTo(this.#size + 1);
    clearTimeout(this.#spareTimer);
    this.#spareTimer = setTimeout(() => {
      const idle = [...this.#children].find(({ busy }) => !busy);
      if (idle === undefined || this.#loading + this.#starting > 0) return void this.#spareTimer?.refresh();
      this.#spareTimer = undefined;
      if (this.#children.size <= this.#size) return;
      this.#children.delete(idle);
      void idle.kill();
    }, SPARE_CHILD_MS).unref();
  }

  #pump(): void {
    if (this.#loading > 0) return;
    for (const child of this.#children) {
      if (child.busy) continue;
      const job = this.#queue.shift();
      if (job === undefined) return;
      void this.#runIn(child, [job, ...this.#alike(job)]);
    }
  }

  /**
   * Further jobs of the same owner for one run together with `job`. On a busy machine, a child is reached only after several milliseconds,
   * and small jobs would queue up until they are late.
   */
  #alike({ owner, question, watch }: Job): Job[] {
    if (question.op !== 'score' || watch?.isExclusive === true) return [];
    const inTime = watch && this.#pace.rowsWithin(question.model, RUN_SHARE * watch.budget.limitMs);
    const jobs: Job[] = [];
    let room = Math.min(SHARED_RUN_ROWS, this.#pace.runOf(owner), inTime ?? SHARED_RUN_ROWS) - question.rows.length;
    const fits = (next: Job): boolean =>
      next.owner === owner &&
      next.watch?.isExclusive === watch?.isExclusive &&
      next.question.op === 'score' &&
      next.question.model === question.model &&
      next.question.rows.length <= room;
    for (let next = this.#queue.shift(fits); next !== undefined; next = this.#queue.shift(fits)) {
      jobs.push(next);
      room -= rowsOf(next);
    }
    return jobs;
  }

  /** Runs jobs of one owner, either one of any kind or several for the same model. */
  async #runIn(child: ModelChild, jobs: readonly Job[]): Promise<void> {
    child.busy = true;
    const rows = jobs.reduce((sum, job) => sum + rowsOf(job), 0);
    for (const job of jobs) {
      if (job.watch !== undefined) job.watch.ranAlone = rows === 1;
      job.child = child;
      this.#running.add(job);
    }
    const [startedMs, cpuBeforeMs] = [performance.now(), child.cpuMs];
    const watching = this.#watch(child, jobs);
    const [answer, error] = await child.ask(togetherOf(jobs)).then(
      (said) => [said, undefined] as const,
      (reason: unknown) => [undefined, reason] as const,
    );
    clearInterval(watching);
    const { owner, question } = jobs[0]!;
    const wallMs = performance.now() - startedMs;
    this.#queue.charge(owner, wallMs);
    // A run that crashed or was killed says nothing about the pace of other rows.
    if (answer !== undefined && question.op === 'score') {
      const cpuMs = child.cpuMs - cpuBeforeMs;
      this.#pace.took(owner, rows, { wallMs, cpuMs });
      this.#pace.modelTook(question.model, rows, cpuMs);
    }
    child.busy = false;
    let from = 0;
    for (const job of jobs) {
      const to = from + rowsOf(job);
      const own = answer?.op === 'scored' ? { ...answer, p: answer.p.subarray(from, to) } : answer;
      job.ended = true;
      this.#settle(job, () => (own === undefined ? job.reject(error) : job.resolve(own)));
      from = to;
    }
    this.#pump();
  }

  /** Looks at a run that begins now until the returned timer is cleared. Its jobs fail with {@link LATE} when it exceeds their limit. */
  #watch(child: ModelChild, jobs: readonly Job[]): NodeJS.Timeout | undefined {
    const first = jobs[0]!;
    if (first.watch === undefined) return undefined;
    const { budget, ranAlone } = first.watch;
    const limitMs = ranAlone ? budget.limitMs : batchLimitMs(budget);
    const [startedMs, cpuBeforeMs] = [performance.now(), child.cpuMs];
    let isLate = false;
    const look = (): void => {
      if (first.ended) return;
      const wallMs = performance.now() - startedMs;
      const cpuMs = (child.cpuMsNow() ?? cpuBeforeMs + wallMs) - cpuBeforeMs;
      if (cpuMs < SPARE_CPU_SHARE * limitMs) return;
      this.#startSpare();
      if (!isLate && wallMs >= limitMs && (!ranAlone || cpuMs >= LATE_CPU_SHARE * limitMs)) {
        isLate = true;
        this.#late += 1;
        for (const job of jobs) this.#settle(job, () => job.reject(LATE));
        this.#endIfStuck(first, child);
      }
      // If a spare child is at hand or starts quickly, this one would only take processor time from it.
      if (isLate && (this.#children.size > this.#size || this.#startCpuMs < budget.limitMs)) void child.kill();
    };
    // This process may have been blocked itself. Then the answer has arrived, and is read before the immediate runs.
    return setInterval(() => setImmediate(look), RUN_SHARE * limitMs);
  }

  /** Answers a job once, with whichever comes first: result, deadline or closing. */
  #settle(job: Job, answer: () => void): void {
    if (job.timer === undefined) return;
    clearTimeout(job.timer);
    job.timer = undefined;
    this.#running.delete(job);
    answer();
  }

  async #expire(job: Job): Promise<void> {
    // This process may have been blocked itself. Then the answer has arrived and only needs to be read.
    await nextTurn();
    if (job.timer === undefined) return;
    this.#late += 1;
    const { child } = job;
    if (child === undefined) this.#queue.remove(job.owner, job);
    this.#settle(job, () => job.resolve(null));
    if (child !== undefined) this.#endIfStuck(job, child);
  }

  /**
   * Kills the child if a late run does not end. The runtime cannot be interrupted. On a busy machine, a late run may still end by
   * itself. So it gets as much extra time as a new child would take to start. This costs at most twice as much as the better
   * choice between waiting and killing.
   */
  #endIfStuck(job: Job, child: ModelChild): void {
    const waitMs = Math.min(LATE_RUN_KILL_MS_MAX, Math.max(LATE_RUN_KILL_MS_MIN, this.#startMs));
    const timer = setTimeout(async () => {
      this.#timers.delete(timer);
      await nextTurn();
      // The job is settled by then, so the rejection of the pending request has no effect.
      if (!job.ended) void child.kill();
    }, waitMs);
    this.#timers.add(timer);
  }
}
