/**
 * Chooses the jobs of the next run. Owners take turns, and an owner whose rows hang never gets the last child.
 *
 * ONNX models serve the members in turn, so another member's block waits for only one run of at most 1 024 records. A run that hangs or
 * crashes can cost a restart.
 */
import { FairQueue } from '../../common/fair-queue.ts';
import { MAX_QUEUED_RUNS, SHARED_RUN_ROWS } from '../limits.ts';
import type { ModelChild } from './child.ts';
import type { Children } from './children.ts';
import { type Job, RUN_SHARE, rowsOf } from './job.ts';
import type { Pace } from './pace.ts';

/** After a run of several owners that was slow or failed, each owner has its own runs for so many milliseconds. */
const APART_MS = 60_000;

interface JobQueueParts {
  readonly children: Pick<Children, 'all' | 'isGuarded' | 'isSingle' | 'canHang'>;
  /** The owner of each child's present run. */
  readonly owners: ReadonlyMap<ModelChild, number>;
  readonly paceOf: (model: string) => Pace;
  /** Must settle a job that nobody wants any more. */
  readonly onUnwanted: (job: Job) => void;
}

export class JobQueue {
  readonly #parts: JobQueueParts;
  /** Owners are charged by the time that their runs take, because models may be slow on some data. */
  readonly #queue = new FairQueue<Job>();
  #apartUntilMs = 0;
  /** The owners whose run was late or ended its child. They are suspects while the pool keeps its spare child. */
  readonly #suspects = new Set<number>();
  /** Jobs that have left the queue, and wait until they would not take the last child of the others. */
  #held: Job[] = [];

  constructor(parts: JobQueueParts) {
    this.#parts = parts;
  }

  isFull(account: number): boolean {
    return this.#queue.sizeOf(account) >= MAX_QUEUED_RUNS;
  }

  push(job: Job): void {
    this.#queue.push(job.account, job);
  }

  remove(job: Job): void {
    this.#queue.remove(job.account, job);
  }

  charge({ account }: Job, wallMs: number): void {
    this.#queue.charge(account, wallMs);
  }

  /** Takes the jobs of the next run; empty if none may run now. */
  nextRun(): Job[] {
    const job = this.#nextWanted();
    return job === undefined ? [] : [job, ...this.#alike(job)];
  }

  *takeAll(): Iterable<Job> {
    for (let job = this.#queue.shift(); job !== undefined; job = this.#queue.shift()) yield job;
    yield* this.#held.splice(0);
  }

  suspect(owner: number): void {
    this.#suspects.add(owner);
  }

  clearSuspects(): void {
    this.#suspects.clear();
  }

  keepOwnersApart(): void {
    this.#apartUntilMs = performance.now() + APART_MS;
  }

  /** The rows of a late run are never dropped, so that the operator learns of the row that is to blame. */
  #nextWanted(): Job | undefined {
    const hasRoom = this.#suspects.size === 0 || this.#hasRoomForSuspect();
    if (this.#held.length > 0) this.#held = this.#held.filter(({ timer }) => timer !== undefined);
    const mayRun = ({ owner }: Job): boolean =>
      (hasRoom || !this.#suspects.has(owner)) &&
      (!this.#parts.children.isGuarded || ![...this.#parts.owners.values()].includes(owner));
    const next = (): Job | undefined => {
      const at = this.#held.findIndex(mayRun);
      return at < 0 ? this.#queue.shift() : this.#held.splice(at, 1)[0];
    };
    for (let job = next(); job !== undefined; job = next()) {
      if (job.watch?.isExclusive === false && job.watch.budget.isWanted?.() === false) this.#parts.onUnwanted(job);
      else if (mayRun(job)) return job;
      else this.#held.push(job);
    }
    return undefined;
  }

  /** A new child takes longer to start than a vote may wait, so one child stays free of suspects. Without hope of a second one, they get it. */
  #hasRoomForSuspect(): boolean {
    const others = [...this.#parts.children.all].filter(
      (child) => !this.#suspects.has(this.#parts.owners.get(child) ?? Number.NaN),
    );
    return others.length > 1 || this.#parts.children.isSingle;
  }

  /**
   * Further jobs for one run together with `job`. On a busy machine, a child is reached only after several milliseconds, and small jobs
   * would queue up until they are late. Other owners join only a run that is watched, and expected to be short.
   */
  #alike({ owner, question, watch }: Job): Job[] {
    if (question.op !== 'score' || watch?.isExclusive === true) return [];
    const pace = this.#parts.paceOf(question.model);
    const inTime = watch && pace.rowsWithin(RUN_SHARE * watch.budget.limitMs);
    const jobs: Job[] = [];
    let room = Math.min(SHARED_RUN_ROWS, pace.runOf(owner), inTime ?? SHARED_RUN_ROWS) - question.rows.length;
    const isApart = this.#suspects.size > 0 || performance.now() < this.#apartUntilMs;
    const mayShare =
      watch !== undefined && !isApart && pace.isQuick(owner) && !this.#parts.children.canHang(question.model);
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
}
