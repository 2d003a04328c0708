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
  RUN_MS,
  SHARED_RUN_ROWS,
  SPARE_CHILD_MS,
  STEPWISE_ROWS,
} from '../limits.ts';
import { ModelChild } from './child.ts';
import { Pace, type RunBounds, workMsOf } from './pace.ts';
import type { Answer, Feeds, Plan, Question } from './protocol.ts';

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
  /** Gets the first two owners of rows. Pools that replace each other share it. */
  readonly firstOwners?: Set<number>;
}

/** The time limit of a job's run. */
interface Watch {
  readonly budget: Budget;
  /** True if the job must not share a run. */
  readonly isExclusive: boolean;
  /** Set when the run starts: true if it has one row. */
  ranAlone: boolean;
  /** The results so far of a run that takes its rows one by one. */
  readonly steps: number[];
}

interface Job {
  readonly owner: number;
  /** The number that is charged for this job: one for each owner and model. So an owner's slow model does not hold up its fast one. */
  readonly account: number;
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
/** Models beyond this number share their accounts with others. */
const ACCOUNTS_PER_OWNER = 256;
/** After a run of several owners that was slow or failed, each owner has its own runs for so many milliseconds. */
const APART_MS = 60_000;

const isShared = (jobs: readonly Job[]): boolean => jobs.some(({ owner }) => owner !== jobs[0]!.owner);

export class ModelPool {
  readonly #children = new Set<ModelChild>();
  readonly #models = new Map<string, { readonly bytes: Uint8Array; readonly plan: Plan | null }>();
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
  readonly #runs: RunBounds | undefined;
  /** The pace of each model. */
  readonly #paces = new Map<string, Pace>();
  #apartUntilMs = 0;
  /** The owners whose run was late or ended its child. They are suspects while the pool keeps its spare child. */
  readonly #suspects = new Set<number>();
  /** Jobs that have left the queue, and wait until they would not take the last child of the others. */
  #held: Job[] = [];
  readonly #firstOwners: Set<number>;
  /** The models that {@link #canHang}, once there are two owners. The pool then always has a spare child, and no owner takes two children. */
  readonly #guarded = new Set<string>();
  /** The owner of each child's present run. */
  readonly #owners = new Map<ModelChild, number>();

  private constructor(size: number, { loadMs = MODEL_LOAD_MS, runs, firstOwners = new Set() }: PoolOptions) {
    this.#firstOwners = firstOwners;
    this.#size = size;
    this.#loadMs = loadMs;
    this.#runs = runs;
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
   * `run`. Trees are in their plan, and have no bytes. Throws `MODEL_LOAD` if the runtime refuses the model.
   */
  async load(model: string, bytes: Uint8Array, plan: Plan | null = null): Promise<void> {
    this.#models.set(model, { bytes, plan });
    // No run starts meanwhile, because the time to load would count as its own.
    this.#loading += 1;
    try {
      await Promise.all([...this.#children].map((child) => this.#loadInto(child, { op: 'load', model, bytes, plan })));
      if (this.#guard(model) && this.#children.size + this.#starting === this.#size) await this.#startChild();
    } catch (error) {
      // If the model were kept, every new child would load it, and fail as well.
      this.#models.delete(model);
      this.#guarded.delete(model);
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
    this.#paces.delete(model);
    // The timer ends the spare child.
    if (this.#guarded.delete(model)) this.#startSpare();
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
      const some = rows.slice(from, from + this.#paceOf(model).runOf(owner));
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
    const pace = this.#paceOf(model);
    if (this.#firstOwners.size < 2) this.#firstOwners.add(owner);
    if (this.#guard(model)) this.#fillUpTo(this.#wantedChildren);
    // After a late run, the child itself takes the rows one by one: on a busy node, a message for each would take longer than the window.
    let isStepwise = false;
    for (let from = 0, suspectsEnd = 0; from < rows.length; ) {
      if (signal.aborted) return null;
      const watch: Watch = { budget, isExclusive: from < suspectsEnd, ranAlone: false, steps: [] };
      const most = Math.min(pace.runOf(owner), pace.rowsWithin(RUN_SHARE * limitMs));
      const suspects = isStepwise ? Math.min(STEPWISE_ROWS, suspectsEnd - from) : 1;
      const some = rows.slice(from, from + (watch.isExclusive ? suspects : most));
      const hasSteps = watch.isExclusive && some.length > 1;
      try {
        const question = { op: 'score', model, rows: some, ...(hasSteps && { stepwiseMs: RUN_MS }) } as const;
        const answer = await this.#ask(question, untilMs - performance.now(), owner, watch);
        if (answer?.op !== 'scored') return null;
        p.set(answer.p, from);
        from += answer.p.length;
      } catch (error) {
        if (this.#closed) throw error;
        p.set(watch.steps, from);
        from += watch.steps.length;
        // The last steps of a child that died may be lost, so they do not show which row it died of.
        if (watch.ranAlone || (hasSteps && error === LATE)) {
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

  #canHang(model: string): boolean {
    const plan = this.#models.get(model)?.plan;
    return plan != null && 'canHang' in plan && plan.canHang;
  }

  /**
   * Returns true if this model needs a spare child from now on. On a busy machine, a child takes longer to start than a vote may wait, so it
   * must be ready before a row hangs.
   */
  #guard(model: string): boolean {
    const isNew = this.#firstOwners.size > 1 && !this.#guarded.has(model) && this.#canHang(model);
    if (isNew) this.#guarded.add(model);
    return isNew;
  }

  #paceOf(model: string): Pace {
    const pace = this.#paces.get(model) ?? new Pace(this.#runs);
    this.#paces.set(model, pace);
    return pace;
  }

  /** Milliseconds until the rows of `owner` are scored, as measured; 0 if unknown. `waiting`: number of rows by owner. */
  expectedMs(model: string, waiting: ReadonlyMap<number, number>, owner: number): number {
    return this.#paceOf(model).expectedMs(waiting, owner) / Math.max(1, this.#children.size);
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
    for (const job of [...this.#waiting(), ...this.#held, ...this.#running]) this.#settle(job, () => job.resolve(null));
    await Promise.all([...this.#children].map((child) => child.kill()));
  }

  *#waiting(): Iterable<Job> {
    for (let job = this.#queue.shift(); job !== undefined; job = this.#queue.shift()) yield job;
  }

  #ask(question: Question, deadlineMs: number, owner: number = OPERATOR, watch?: Watch): Promise<Answer | null> {
    if (this.#closed) return Promise.reject(new PqError('MODEL_POOL', 'The pool is closed: start another.'));
    const account =
      owner * ACCOUNTS_PER_OWNER + (Math.max(0, [...this.#models.keys()].indexOf(question.model)) % ACCOUNTS_PER_OWNER);
    if (this.#queue.sizeOf(account) >= MAX_QUEUED_RUNS || !(deadlineMs > 0)) {
      this.#late += 1;
      return Promise.resolve(null);
    }
    return new Promise((resolve, reject) => {
      const job: Job = {
        owner,
        account,
        question,
        watch,
        resolve,
        reject,
        timer: undefined,
        child: undefined,
        ended: false,
      };
      job.timer = setTimeout(() => void this.#expire(job), deadlineMs);
      this.#queue.push(account, job);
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
    if (this.#wantedChildren > this.#size) this.#fillUpTo(this.#wantedChildren);
    this.#pump();
  }

  #onExit(child: ModelChild): void {
    this.#endedCpuMs += child.cpuMs;
    // A child that ended while loading was never added. The caller that started it gets the error.
    if (!this.#children.delete(child) || this.#closed) return;
    this.#restarts += 1;
    this.#fillUpTo(this.#wantedChildren);
  }

  get #wantedChildren(): number {
    return this.#spareTimer === undefined && this.#guarded.size === 0 ? this.#size : this.#size + 1;
  }

  /** Starts a child if there are fewer than `count`. If that fails and the pool is short of children, tries again after `backoffMs`. */
  #fillUpTo(count: number, backoffMs = CHILD_BACKOFF_MS_MIN): void {
    if (this.#closed || this.#children.size + this.#starting >= count) return;
    // Votes wait for the child that is starting. On a busy machine, a spare one beside it would double that time.
    if (this.#starting > 0 && this.#children.size + this.#starting >= this.#size) return;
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
      this.#suspects.clear();
      this.#pump();
      if (this.#children.size <= this.#wantedChildren) return;
      this.#children.delete(idle);
      void idle.kill();
    }, SPARE_CHILD_MS).unref();
  }

  #pump(): void {
    if (this.#loading > 0) return;
    for (const child of this.#children) {
      if (child.busy) continue;
      const job = this.#nextWanted();
      if (job === undefined) return;
      void this.#runIn(child, [job, ...this.#alike(job)]);
    }
  }

  /** The rows of a late run are never dropped, so that the operator learns of the row that is to blame. */
  #nextWanted(): Job | undefined {
    const hasRoom = this.#suspects.size === 0 || this.#hasRoomForSuspect();
    if (this.#held.length > 0) this.#held = this.#held.filter(({ timer }) => timer !== undefined);
    const mayRun = ({ owner }: Job): boolean =>
      (hasRoom || !this.#suspects.has(owner)) &&
      (this.#guarded.size === 0 || ![...this.#owners.values()].includes(owner));
    const next = (): Job | undefined => {
      const at = this.#held.findIndex(mayRun);
      return at < 0 ? this.#queue.shift() : this.#held.splice(at, 1)[0];
    };
    for (let job = next(); job !== undefined; job = next()) {
      if (job.watch?.isExclusive === false && job.watch.budget.isWanted?.() === false)
        this.#settle(job, () => job.resolve(null));
      else if (mayRun(job)) return job;
      else this.#held.push(job);
    }
    return undefined;
  }

  /** A new child takes longer to start than a vote may wait, so one child stays free of suspects. Without hope of a second one, they get it. */
  #hasRoomForSuspect(): boolean {
    const others = [...this.#children].filter((child) => !this.#suspects.has(this.#owners.get(child) ?? Number.NaN));
    return others.length > 1 || (this.#children.size === 1 && this.#starting === 0);
  }

  #suspect(owner: number): void {
    if (this.#closed) return;
    this.#suspects.add(owner);
    this.#startSpare();
  }

  /**
   * Further jobs for one run together with `job`. On a busy machine, a child is reached only after several milliseconds, and small jobs
   * would queue up until they are late. Other owners join only a run that is watched, and expected to be short.
   */
  #alike({ owner, question, watch }: Job): Job[] {
    if (question.op !== 'score' || watch?.isExclusive === true) return [];
    const pace = this.#paceOf(question.model);
    const inTime = watch && pace.rowsWithin(RUN_SHARE * watch.budget.limitMs);
    const jobs: Job[] = [];
    let room = Math.min(SHARED_RUN_ROWS, pace.runOf(owner), inTime ?? SHARED_RUN_ROWS) - question.rows.length;
    const isApart = this.#suspects.size > 0 || performance.now() < this.#apartUntilMs;
    const mayShare = watch !== undefined && !isApart && pace.isQuick(owner) && !this.#canHang(question.model);
    const fits = (next: Job): boolean =>
      (next.owner === owner || (mayShare && pace.isQuick(next.owner))) &&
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

  /** Runs jobs, either one of any kind or several for the same model. */
  async #runIn(child: ModelChild, jobs: readonly Job[]): Promise<void> {
    child.busy = true;
    this.#owners.set(child, jobs[0]!.owner);
    const rows = jobs.reduce((sum, job) => sum + rowsOf(job), 0);
    for (const job of jobs) {
      if (job.watch !== undefined) job.watch.ranAlone = rows === 1;
      job.child = child;
      this.#running.add(job);
    }
    const [startedMs, cpuBeforeMs] = [performance.now(), child.cpuMs];
    const { question, watch } = jobs[0]!;
    const since = { ms: startedMs, cpuMs: cpuBeforeMs };
    const watching = this.#watch(child, jobs, since);
    const onStep = (p: number): void => {
      watch?.steps.push(p);
      Object.assign(since, { ms: performance.now(), cpuMs: child.cpuMs });
    };
    const [answer, error] = await child.ask(togetherOf(jobs), onStep).then(
      (said) => [said, undefined] as const,
      (reason: unknown) => [undefined, reason] as const,
    );
    clearInterval(watching);
    const wallMs = performance.now() - startedMs;
    const cpuMs = child.cpuMs - cpuBeforeMs;
    child.busy = false;
    this.#owners.delete(child);
    if (watch !== undefined && !this.#children.has(child) && !isShared(jobs)) this.#suspect(jobs[0]!.owner);
    // Nobody knows whose rows were to blame, so such a run is charged to nobody.
    const isDoubtful = isShared(jobs) && (answer === undefined || cpuMs > 2 * RUN_MS);
    if (isDoubtful) this.#apartUntilMs = performance.now() + APART_MS;
    if (isDoubtful && answer === undefined) this.#takeBack(jobs);
    // A run that crashed or was killed says nothing about the pace of other rows.
    if (!isDoubtful && answer?.op === 'scored' && question.op === 'score' && question.stepwiseMs === undefined) {
      for (const owner of new Set(jobs.map((job) => job.owner)))
        this.#paceOf(question.model).took(owner, rows, { wallMs, cpuMs });
    }
    let from = 0;
    for (const job of jobs) {
      const [to, share] = [from + rowsOf(job), rows === 0 ? 1 : rowsOf(job) / rows];
      const own = answer?.op === 'scored' ? { ...answer, p: answer.p.subarray(from, to) } : answer;
      from = to;
      if (job.child !== child) continue;
      if (!isDoubtful) this.#queue.charge(job.account, share * wallMs);
      job.watch?.budget.onWork?.(own === undefined ? Number.POSITIVE_INFINITY : share * workMsOf({ wallMs, cpuMs }));
      job.ended = true;
      this.#settle(job, () => (own === undefined ? job.reject(error) : job.resolve(own)));
    }
    this.#pump();
  }

  /** Puts the jobs of a shared run back into the queue, as if it had not begun. Each owner then has its own run, and only one is late. */
  #takeBack(jobs: readonly Job[]): void {
    for (const job of jobs) {
      if (job.timer === undefined) continue;
      job.child = undefined;
      this.#running.delete(job);
      this.#queue.push(job.account, job);
    }
  }

  /**
   * Looks at a run until the returned timer is cleared. Its jobs fail with {@link LATE} when it exceeds their limit. `since`: the start of
   * the run, or its last step.
   */
  #watch(
    child: ModelChild,
    jobs: readonly Job[],
    since: { readonly ms: number; readonly cpuMs: number },
  ): NodeJS.Timeout | undefined {
    const first = jobs[0]!;
    if (first.watch === undefined) return undefined;
    const { budget } = first.watch;
    const ranAlone = first.watch.ranAlone || first.watch.isExclusive;
    const limitMs = ranAlone ? budget.limitMs : batchLimitMs(budget);
    let isLate = false;
    const look = (): void => {
      if (first.ended || first.child !== child) return;
      const wallMs = performance.now() - since.ms;
      const cpuMs = (child.cpuMsNow() ?? since.cpuMs + wallMs) - since.cpuMs;
      if (cpuMs < SPARE_CPU_SHARE * limitMs) return;
      this.#startSpare();
      // The end of the child takes the jobs back.
      if (isShared(jobs)) return void child.kill();
      if (!isLate && wallMs >= limitMs && (!ranAlone || cpuMs >= LATE_CPU_SHARE * limitMs)) {
        isLate = true;
        this.#suspect(first.owner);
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
    if (child === undefined) this.#queue.remove(job.account, job);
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
