/**
 * Runs the asynchronous calls to one model or module, and tells a slow record from load. A call is late only if it takes longer than the
 * limit while no other call runs, or while a control call shows that the others do not hold it up. When a call is overdue, no new one
 * starts, so that it soon runs alone.
 */

import { FairQueue } from '../common/fair-queue.ts';
import { type Budget, batchLimitMs, type Failure, OPERATOR } from '../records/budget.ts';
import { SILENCE_IS_DOWN_MS, UNAVAILABLE_IS_DOWN_MS } from './limits.ts';

/** Makes one call. Null means that the call gave up because it was late. `attempt` counts its {@link Retry} errors so far. */
export type Task<Answer> = (context: {
  readonly signal: AbortSignal;
  readonly attempt: number;
}) => Answer | null | Promise<Answer | null>;

/** The end of one call. It has neither answer nor failure if its time ran out because of load; `busy` is then the last refusal, if any. */
export interface Outcome<Answer> {
  readonly answer?: Answer;
  readonly failure?: Failure;
  readonly busy?: unknown;
}

/** Why a call is repeated. `fault`: only this call waits. `load` and `unavailable`: all calls wait. Only `load` may last for ever. */
export type RetryReason = 'fault' | 'load' | 'unavailable';

/** Thrown by a task that should be run again after `afterMs`. */
export class Retry extends Error {
  readonly afterMs: number;
  readonly reason: RetryReason;

  constructor(cause: unknown, afterMs: number, reason: RetryReason) {
    super('The call should be repeated.', { cause });
    this.afterMs = afterMs;
    this.reason = reason;
  }
}

/** Thrown by a task that has got an answer, and needs a further one. It runs again at once, with a time limit of its own. */
export class NextStep extends Error {}

export interface CallQueueOptions {
  /** Calls at once. Default: no limit. */
  readonly maxCalls?: number;
  /**
   * For calls that can be aborted: resolves when the server has room again. An aborted call ends at once, but the server may still work on
   * it. Without this function, an abandoned call counts as load until it ends.
   */
  readonly drained?: (signal: AbortSignal) => Promise<unknown>;
  /** True while the server may still be loading its model. */
  readonly isLoading?: () => boolean;
  /**
   * Makes a control call: a harmless one that is at least as much work as each of `tasks`. If it is answered quickly while they hang, load
   * is not the cause. Then they are late together, and need not take a whole limit each.
   */
  readonly control?: (tasks: readonly Task<unknown>[]) => Task<unknown>;
}

/** Milliseconds between two looks at the calls. */
const TICK_MS = 20;
/** If a look comes this much too late, this process stood still. The calls are not to blame for that time. Milliseconds. */
const STANDSTILL_MS = 100;
/** A control call must be answered within this share of the limit. */
const CONTROL_SHARE = 0.5;
/** Extra time for a lone call to a model that has never been in time: so many limits, and so many milliseconds at most. */
const GRACE_LIMITS = 2;
const MAX_GRACE_MS = 5000;
/** Times that a busy server is asked about one record. */
const MAX_BUSY_ATTEMPTS = 8;
/** Abandoned calls that are remembered. */
const MAX_ABANDONED = 1024;

/** The calls for one list of proposals. */
interface List {
  readonly budget: Budget;
  readonly startedMs: number;
  /** If its only call judges several proposals: the time for this call. */
  readonly batchMs: number | undefined;
  readonly outcomes: Outcome<unknown>[];
  readonly end: () => void;
  open: number;
  hasStarted: boolean;
  /** Time beyond the end of its budget, for a {@link NextStep}. */
  extraMs: number;
  /** True once one of its calls was late alone. That explains why its other calls were abandoned. */
  hasSlowRecord: boolean;
  /** True once several of its calls were late together. */
  hasSlowGroup: boolean;
}

interface Call {
  readonly task: Task<unknown>;
  readonly list: List;
  readonly place: number;
  attempt: number;
  /** True if no other call may run beside it. */
  isExclusive: boolean;
  isDone: boolean;
  /** The end of its extra time, once that has begun. */
  graceUntilMs?: number;
}

/** One attempt of a call. */
class Run {
  readonly call: Call;
  readonly attempt: number;
  /** The value of the queue's count of changes when it started. */
  readonly order: number;
  readonly startedMs = performance.now();
  #abort: AbortController | undefined;

  constructor(call: Call, order: number) {
    this.call = call;
    this.attempt = call.attempt;
    this.order = order;
  }

  /** Made when it is first read, because most tasks cannot be aborted. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    return this.#abort.signal;
  }

  abort(): void {
    this.#abort?.abort();
  }
}

/** A call whose answer only shows that the model has room. */
interface Control {
  readonly run: Run;
  state: 'running' | 'answered' | 'failed';
}

const LATE: Outcome<never> = { failure: { cause: 'late' } };
const UNFINISHED: Outcome<never> = {};

export class CallQueue {
  readonly #options: CallQueueOptions;
  readonly #lists = new Set<List>();
  readonly #waiting = new FairQueue<Call>();
  /** Calls that wait for a retry, with the time of it. */
  readonly #delayed = new Map<Call, number>();
  /** Oldest first, like the next set. */
  readonly #running = new Set<Run>();
  /** Runs that nobody waits for, but that may still keep the model busy. */
  readonly #abandoned = new Set<Run>();
  /** Starts and ends of runs so far, and the time of the last one. */
  #changes = 0;
  #changedMs = 0;
  /** The start of the time in which calls were made and none came back; null if the last one came back. */
  #silentSinceMs: number | null = null;
  /** Set while the server has said nothing but "busy". `sinceMs`: the start of the time in which it was only unavailable. */
  #busy: { readonly sinceMs: number; readonly error: unknown } | null = null;
  /** The time of the quickest answer so far, and the last task that was answered within its limit. */
  #quickestMs = Number.POSITIVE_INFINITY;
  #quickTask: Task<unknown> | undefined;
  #control: Control | undefined;
  #pausedUntilMs = 0;
  #isTicking = false;
  #tickedMs = 0;

  constructor(options: CallQueueOptions = {}) {
    this.#options = options;
  }

  /** Runs one call for each proposal. Resolves by the end of the budget, or for the operator one limit later after a {@link NextStep}. Never rejects. */
  each<Answer>(tasks: readonly Task<Answer>[], budget: Budget): Promise<readonly Outcome<Answer>[]> {
    return this.#add(tasks, budget, undefined);
  }

  /** Runs one call for several proposals. It is late after {@link batchLimitMs}, which says nothing about any single proposal. */
  async batch<Answer>(task: Task<Answer>, budget: Budget): Promise<Outcome<Answer>> {
    return (await this.#add([task], budget, batchLimitMs(budget)))[0]!;
  }

  /** True if no call runs or waits, and the server has asked for no pause. */
  get isIdle(): boolean {
    return (
      this.#lists.size + this.#running.size + this.#abandoned.size === 0 && performance.now() >= this.#pausedUntilMs
    );
  }

  /** True if all its calls and `more` could run at once, beside one call outside of this queue. */
  hasSparePlace(more = 0): boolean {
    const { maxCalls = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#lists.size >= maxCalls || this.#abandoned.size > 0 || performance.now() < this.#pausedUntilMs)
      return false;
    const wanted = [...this.#lists].reduce((sum, { open }) => sum + open, more);
    const unwanted = [...this.#running].filter(({ call }) => !this.#isWanted(call)).length;
    return wanted + unwanted < maxCalls;
  }

  /** Notes that a call outside of this queue was answered after `tookMs`. The running calls may have waited for it until now. */
  noteAnswer(tookMs: number): void {
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    this.#changedMs = performance.now();
  }

  async #add<Answer>(tasks: readonly Task<Answer>[], budget: Budget, batchMs: number | undefined) {
    if (tasks.length === 0) return [];
    const { promise, resolve: end } = Promise.withResolvers<void>();
    const outcomes = new Array<Outcome<Answer>>(tasks.length).fill(UNFINISHED);
    const startedMs = performance.now();
    const list = {
      budget,
      startedMs,
      batchMs,
      outcomes,
      end,
      open: tasks.length,
      hasStarted: false,
      extraMs: 0,
      hasSlowRecord: false,
      hasSlowGroup: false,
    };
    // After a long pause, nothing is known about the model.
    if (!this.#isTicking && startedMs - this.#tickedMs > SILENCE_IS_DOWN_MS) this.#cameBack();
    this.#lists.add(list);
    for (const [place, task] of tasks.entries())
      this.#waiting.push(budget.owner, { task, list, place, attempt: 0, isExclusive: false, isDone: false });
    this.#pump();
    if (!this.#isTicking) this.#scheduleTick();
    await promise;
    return outcomes;
  }

  #isWanted(call: Call): boolean {
    return !call.isDone && this.#lists.has(call.list);
  }

  #pump(): void {
    if (this.#waiting.size === 0) return;
    // While a server works on aborted calls, more than one new call at a time could make its backlog grow.
    const isDraining = this.#options.drained !== undefined && this.#abandoned.size > 0;
    const maxCalls = isDraining ? 1 : (this.#options.maxCalls ?? Number.POSITIVE_INFINITY);
    const nowMs = performance.now();
    const isNext = (call: Call): boolean => {
      if (!this.#isWanted(call)) return true;
      if (nowMs < this.#pausedUntilMs || this.#running.size >= maxCalls) return false;
      const oldest = this.#running.values().next().value;
      if (oldest === undefined) return true;
      return (
        !call.isExclusive && !oldest.call.isExclusive && nowMs - oldest.startedMs < oldest.call.list.budget.limitMs
      );
    };
    while (this.#waiting.size > 0) {
      const call = this.#waiting.shift(isNext);
      if (call === undefined) return;
      if (this.#isWanted(call)) void this.#run(call);
    }
  }

  async #run(call: Call): Promise<void> {
    const run = new Run(call, this.#change());
    this.#running.add(run);
    call.list.hasStarted = true;
    this.#silentSinceMs ??= run.startedMs;
    try {
      this.#onAnswer(run, await attempt(run));
    } catch (error) {
      this.#onError(run, error);
    }
    this.#pump();
  }

  #onAnswer(run: Run, answer: unknown): void {
    const { call } = run;
    const wasAlone = this.#running.size === 1 && run.order === this.#changes;
    const wasRunning = this.#leave(run);
    if (answer !== null) {
      this.#cameBack();
      this.#forgetBefore(run);
      const tookMs = this.#changedMs - run.startedMs;
      if (wasRunning && tookMs < call.list.budget.limitMs) {
        this.#quickestMs = Math.min(this.#quickestMs, tookMs);
        this.#quickTask = call.task;
      }
      return this.#settle(call, { answer });
    }
    if (!wasRunning) return;
    if (call.list.batchMs !== undefined || (wasAlone && this.#isToBlame(run))) return this.#settleLate(call);
    call.isExclusive = true;
    if (wasAlone) this.#delayed.set(call, performance.now() + STANDSTILL_MS);
    else this.#waiting.push(call.list.budget.owner, call);
  }

  #onError(run: Run, error: unknown): void {
    const { call } = run;
    if (!this.#leave(run)) return;
    const nowMs = performance.now();
    const busySinceMs = Math.min(this.#busy?.sinceMs ?? nowMs, nowMs);
    this.#cameBack();
    if (error instanceof NextStep) return this.#takeNextStep(run);
    if (!(error instanceof Retry)) return this.#settle(call, { failure: { cause: 'error', error } });
    call.attempt += 1;
    if (error.reason !== 'fault') {
      this.#busy = { sinceMs: error.reason === 'load' ? Number.POSITIVE_INFINITY : busySinceMs, error: error.cause };
      this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs + error.afterMs);
      if (call.attempt >= MAX_BUSY_ATTEMPTS) return this.#settle(call, { busy: error.cause });
    }
    this.#delayed.set(call, nowMs + error.afterMs);
  }

  /** The call keeps its place, because a long list might end before its turn came again. */
  #takeNextStep(run: Run): void {
    const { list } = run.call;
    this.#forgetBefore(run);
    // A voting window has room for several limits, but a program may wait for just one.
    if (list.budget.owner === OPERATOR) list.extraMs = list.budget.limitMs;
    if (this.#isWanted(run.call)) void this.#run(run.call);
  }

  /** Earlier runs did not hold this one up, so they will not hold up others. */
  #forgetBefore({ order }: Run): void {
    for (const earlier of this.#abandoned) if (earlier.order < order) this.#abandoned.delete(earlier);
  }

  #cameBack(): void {
    this.#silentSinceMs = null;
    this.#busy = null;
  }

  #change(): number {
    this.#changedMs = performance.now();
    this.#changes += 1;
    return this.#changes;
  }

  /** Notes that a run has ended. Returns false if it was abandoned before. */
  #leave(run: Run): boolean {
    if (this.#running.delete(run)) {
      this.#change();
      this.#waiting.charge(run.call.list.budget.owner, this.#changedMs - run.startedMs);
      return true;
    }
    if (this.#options.drained === undefined && this.#abandoned.delete(run)) this.#change();
    return false;
  }

  #abandon(run: Run): void {
    this.#leave(run);
    this.#giveUp(run);
  }

  #giveUp(run: Run): void {
    run.abort();
    const { signal } = run.call.list.budget;
    if (signal.aborted || this.#abandoned.size >= MAX_ABANDONED) return;
    this.#abandoned.add(run);
    void this.#options.drained?.(signal).then(() => this.#abandoned.delete(run));
  }

  #settle(call: Call, outcome: Outcome<unknown>): void {
    if (!this.#isWanted(call)) return;
    const { list, place } = call;
    call.isDone = true;
    list.outcomes[place] = outcome;
    list.open -= 1;
    if (list.open === 0) this.#end(list, UNFINISHED);
  }

  #settleLate(call: Call): void {
    call.list.hasSlowRecord = call.list.batchMs === undefined;
    this.#settle(call, LATE);
  }

  /** Ends a list. Its running calls go on, so that the load that they cause stays known. */
  #end(list: List, rest: Outcome<unknown>): void {
    this.#lists.delete(list);
    for (let i = 0; list.open > 0 && i < list.outcomes.length; i++)
      if (list.outcomes[i] === UNFINISHED) list.outcomes[i] = rest;
    list.end();
  }

  /**
   * Decides whether the record of a run that was alone is to blame for its lateness. It is not while it may be waiting for an abandoned
   * run, or for the model to load. But a model that has never been in time may simply be too slow. Unless it is under load, its record
   * gets only some extra time.
   */
  #isToBlame({ call, order }: Run): boolean {
    const { budget } = call.list;
    const earlier = [...this.#abandoned].filter((run) => run.order < order).map((run) => run.call.list);
    if (earlier.length === 0 && this.#options.isLoading?.() !== true) return true;
    if (this.#quickestMs < budget.limitMs) {
      // An abandoned call may never end. If a record that was quick before is answered again, that call holds up nothing.
      const isAsked = this.#control?.state === 'running' || this.#control?.run.order === this.#changes;
      if (this.#options.drained === undefined && !isAsked) void this.#runControl(call, this.#quickTask!);
      return false;
    }
    if (earlier.some((list) => list.budget !== budget && !list.hasSlowRecord)) return false;
    const nowMs = performance.now();
    call.graceUntilMs ??= nowMs + Math.min(GRACE_LIMITS * budget.limitMs, MAX_GRACE_MS);
    return nowMs >= Math.min(call.graceUntilMs, budget.untilMs - budget.limitMs);
  }

  /** A control call is load like an abandoned one, until it ends. */
  async #runControl(beside: Call, task: Task<unknown>): Promise<void> {
    const control: Control = { run: new Run({ ...beside, task, attempt: 0 }, this.#changes), state: 'running' };
    this.#control = control;
    this.#abandoned.add(control.run);
    const answer = await Promise.resolve(attempt(control.run)).catch(() => null);
    if (control.state !== 'running') return;
    control.state = answer === null ? 'failed' : 'answered';
    this.#abandoned.delete(control.run);
    // A run that started since may have waited for this one.
    if (control.run.order !== this.#changes) this.#changedMs = performance.now();
    if (answer !== null) this.#forgetBefore(control.run);
  }

  /**
   * Makes a control call beside these runs, and returns its state. It comes after them, so a quick answer shows that none of them waits in a
   * queue. The answer counts only until a run starts or ends.
   */
  #controlBeside(runs: readonly Run[]): Control['state'] {
    const [{ call }, control] = [runs[0]!, this.#control];
    if (this.#options.control === undefined) return 'failed';
    if (control?.run.order === this.#changes) return control.state;
    if (control?.state === 'running') return 'running';
    void this.#runControl(call, this.#options.control(runs.map((run) => run.call.task)));
    return 'running';
  }

  /** Gives up a slow control call. One that cannot be aborted stays known as load, and no other is made for as long as a model may be silent. */
  #endSlowControl(nowMs: number): void {
    if (this.#control?.state !== 'running') return;
    const { run } = this.#control;
    const { limitMs, signal } = run.call.list.budget;
    const allowedMs = this.#options.drained === undefined ? SILENCE_IS_DOWN_MS : CONTROL_SHARE * limitMs;
    if (nowMs - run.startedMs < allowedMs && !signal.aborted) return;
    this.#control.state = 'failed';
    this.#abandoned.delete(run);
    this.#giveUp(run);
  }

  #scheduleTick(): void {
    const mustAbortControl = this.#control?.state === 'running' && this.#options.drained !== undefined;
    this.#isTicking = this.#lists.size > 0 || this.#running.size > 0 || mustAbortControl;
    this.#tickedMs = performance.now();
    // Answers that have arrived are read before the immediate runs.
    if (this.#isTicking) setTimeout(() => setImmediate(() => this.#tick()), TICK_MS);
  }

  #tick(): void {
    const nowMs = performance.now();
    const stoodMs = nowMs - this.#tickedMs - TICK_MS;
    if (stoodMs > STANDSTILL_MS) {
      this.#changedMs = Math.min(nowMs, this.#changedMs + stoodMs);
      if (this.#silentSinceMs !== null) this.#silentSinceMs += stoodMs;
    }
    for (const run of this.#running) {
      const { budget, batchMs = Number.POSITIVE_INFINITY } = run.call.list;
      const isLate = nowMs - run.startedMs >= batchMs;
      if (isLate || budget.signal.aborted) this.#abandon(run);
      if (isLate) this.#settleLate(run.call);
    }
    this.#endSlowControl(nowMs);
    this.#endStall(nowMs);
    for (const list of this.#lists) this.#endIfOver(list, nowMs);
    for (const [call, atMs] of this.#delayed) {
      if (atMs > nowMs && this.#isWanted(call)) continue;
      this.#delayed.delete(call);
      this.#waiting.push(call.list.budget.owner, call);
    }
    this.#pump();
    this.#scheduleTick();
  }

  /**
   * Acts when no run has started or ended for a whole limit. A lone run is late, and so are several if a control call is answered. Otherwise
   * one goes on, and the others run later, alone.
   */
  #endStall(nowMs: number): void {
    const runs = [...this.#running];
    const stalled = runs.filter(({ call }) => nowMs - this.#changedMs >= call.list.budget.limitMs);
    // More slow records are likely then, so their control call need not wait for the limit.
    if (runs.length > 1 && runs.some(({ call }) => call.list.hasSlowGroup)) this.#controlBeside(runs);
    if (stalled.length === 0) return;
    const kept = stalled.find(({ call }) => this.#isWanted(call));
    if (kept !== undefined && runs.length === 1) {
      if (!this.#isToBlame(kept)) return;
      this.#abandon(kept);
      return this.#settleLate(kept.call);
    }
    const control = kept === undefined ? 'failed' : this.#controlBeside(runs);
    if (control === 'running') return;
    if (control === 'answered') {
      for (const run of stalled) {
        this.#abandon(run);
        this.#settleLate(run.call);
        run.call.list.hasSlowGroup = true;
      }
      return;
    }
    for (const run of kept === undefined ? stalled : runs) {
      if (run === kept) continue;
      this.#abandon(run);
      run.call.isExclusive = true;
      this.#waiting.push(run.call.list.budget.owner, run.call);
    }
  }

  /** Ends a list whose time is over, or whose model is down. A model that answers nobody for long has failed. A rate limit is no failure. */
  #endIfOver(list: List, nowMs: number): void {
    const { limitMs, untilMs, signal, isWanted } = list.budget;
    const busy = this.#busy;
    const hasLasted = (sinceMs: number, leastMs: number): boolean =>
      nowMs - sinceMs >= Math.max(leastMs, 2 * limitMs) && nowMs - list.startedMs >= limitMs;
    // While the model is silent, a waiting list may be the one that shows that it is down.
    const isSilent = this.#silentSinceMs !== null && nowMs - this.#silentSinceMs > limitMs;
    const isDropped = !list.hasStarted && !isSilent && isWanted?.() === false;
    if (nowMs >= untilMs + list.extraMs || signal.aborted || isDropped)
      this.#end(list, busy === null ? UNFINISHED : { busy: busy.error });
    else if (busy !== null && hasLasted(busy.sinceMs, UNAVAILABLE_IS_DOWN_MS))
      this.#end(list, { failure: { cause: 'error', error: busy.error } });
    else if (this.#silentSinceMs !== null && hasLasted(this.#silentSinceMs, SILENCE_IS_DOWN_MS)) this.#end(list, LATE);
  }
}

/** Turns an exception of a task into a rejection, so that the queue is never entered again while it starts calls. */
function attempt(run: Run): unknown {
  try {
    return run.call.task(run);
  } catch (error) {
    return Promise.reject(error);
  }
}
