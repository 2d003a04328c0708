/** The child processes of a pool. Each has all models. A child that ends is replaced, and a spare one is kept while a run may hang. */
import { isPqError, PqError } from '../../common/errors.ts';
import { CHILD_BACKOFF_MS_MAX, CHILD_BACKOFF_MS_MIN, MODEL_LOAD_BYTES_PER_MS, SPARE_CHILD_MS } from '../limits.ts';
import { ModelChild } from './child.ts';
import type { Answer, Plan, Question } from './protocol.ts';

interface ChildrenParts {
  /** Number of children without the spare one. */
  readonly size: number;
  readonly loadMs: number;
  /** The first two owners of rows. */
  readonly firstOwners: ReadonlySet<number>;
  /** Called when a child may be free for a run, or when `failure` is set. */
  readonly onFree: () => void;
  /** Called when no run has looked stuck for long. */
  readonly onCalm: () => void;
}

export class Children {
  /** The children that can take a run, now or after their current one. */
  readonly all = new Set<ModelChild>();
  /** Set while no child is left, and a new one fails to start. */
  failure: PqError | undefined;
  readonly #parts: ChildrenParts;
  readonly #models = new Map<string, { readonly bytes: Uint8Array; readonly plan: Plan | null }>();
  /** The run with which each model was warmed up. */
  readonly #warmUps = new Map<string, Question>();
  /** The models that {@link canHang}, once there are two owners. */
  readonly #guarded = new Set<string>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #restarts = 0;
  #endedCpuMs = 0;
  #closed = false;
  #lastStart = { wallMs: 0, cpuMs: 0 };
  /** Children that are starting, and models that are being loaded. */
  #starting = 0;
  #loading = 0;
  /** Set while the pool keeps a spare child, and ends it. */
  #spareTimer: NodeJS.Timeout | undefined;

  constructor(parts: ChildrenParts) {
    this.#parts = parts;
  }

  get restarts(): number {
    return this.#restarts;
  }

  /** Processor time of all children so far, milliseconds. */
  get cpuMs(): number {
    return [...this.all].reduce((sum, child) => sum + child.cpuMs, this.#endedCpuMs);
  }

  /** The time that the last child took to start and to load its models. */
  get lastStart(): { readonly wallMs: number; readonly cpuMs: number } {
    return this.#lastStart;
  }

  get isLoading(): boolean {
    return this.#loading > 0;
  }

  /** True while there is always a spare child. No owner may take two children then. */
  get isGuarded(): boolean {
    return this.#guarded.size > 0;
  }

  get hasSpare(): boolean {
    return this.all.size > this.#parts.size;
  }

  /** True if there is one child, and no second one is starting. */
  get isSingle(): boolean {
    return this.all.size === 1 && this.#starting === 0;
  }

  /** The place of a model in the order of loading; 0 for an unknown one. */
  placeOf(model: string): number {
    return Math.max(0, [...this.#models.keys()].indexOf(model));
  }

  async start(): Promise<void> {
    await Promise.all(Array.from({ length: this.#parts.size }, () => this.#startChild()));
  }

  async load(model: string, bytes: Uint8Array, plan: Plan | null): Promise<void> {
    this.#models.set(model, { bytes, plan });
    // No run starts meanwhile, because the time to load would count as its own.
    this.#loading += 1;
    try {
      await Promise.all([...this.all].map((child) => this.#loadInto(child, { op: 'load', model, bytes, plan })));
      if (this.#guard(model) && this.all.size + this.#starting === this.#parts.size) await this.#startChild();
    } catch (error) {
      // If the model were kept, every new child would load it, and fail as well.
      this.#models.delete(model);
      this.#guarded.delete(model);
      const reason = error instanceof Error ? error.message : String(error);
      throw new PqError('MODEL_LOAD', `ONNX Runtime cannot load the model: ${reason}`, { model }, error);
    } finally {
      this.#loading -= 1;
      this.#parts.onFree();
    }
  }

  #loadInto(child: ModelChild, question: Extract<Question, { op: 'load' }>): Promise<Answer> {
    return child.within(child.ask(question), this.#parts.loadMs + question.bytes.length / MODEL_LOAD_BYTES_PER_MS);
  }

  /** Milliseconds that a probe may need on a graphics card, which compiles a model during its first runs. 0 on the processor. */
  get compileMs(): number {
    return [...this.all].some(({ hardware }) => hardware.provider !== 'cpu') ? this.#parts.loadMs : 0;
  }

  /** On a graphics card, every child repeats a model's first run, and so do later children. A record must not wait for the compiler. */
  async warmUp(run: Question): Promise<void> {
    if (this.#warmUps.has(run.model)) return;
    await Promise.all([...this.all].map((child) => child.within(child.ask(run), this.#parts.loadMs)));
    this.#warmUps.set(run.model, run);
  }

  async unload(model: string): Promise<void> {
    this.#models.delete(model);
    this.#warmUps.delete(model);
    // The timer ends the spare child.
    if (this.#guarded.delete(model)) this.startSpare();
    await Promise.all([...this.all].map((child) => child.ask({ op: 'unload', model })));
  }

  canHang(model: string): boolean {
    const plan = this.#models.get(model)?.plan;
    return plan != null && 'canHang' in plan && plan.canHang;
  }

  /**
   * Returns true if this model needs a spare child from now on. On a busy machine, a child takes longer to start than a vote may wait, so it
   * must be ready before a row hangs.
   */
  #guard(model: string): boolean {
    const isNew = this.#parts.firstOwners.size > 1 && !this.#guarded.has(model) && this.canHang(model);
    if (isNew) this.#guarded.add(model);
    return isNew;
  }

  /** Starts the spare child if this model needs one from now on. */
  prepareFor(model: string): void {
    if (this.#guard(model)) this.#fillUpTo(this.#wantedChildren);
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
    clearTimeout(this.#spareTimer);
    await Promise.all([...this.all].map((child) => child.kill()));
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
      for (const run of this.#warmUps.values())
        if (!this.#closed) await child.within(child.ask(run), this.#parts.loadMs);
    } catch (error) {
      await child?.kill();
      throw error;
    } finally {
      this.#starting -= 1;
    }
    if (this.#closed) return child.kill();
    this.#lastStart = { wallMs: performance.now() - startedMs, cpuMs: child.cpuMs };
    this.all.add(child);
    this.failure = undefined;
    if (this.#wantedChildren > this.#parts.size) this.#fillUpTo(this.#wantedChildren);
    this.#parts.onFree();
  }

  #onExit(child: ModelChild): void {
    this.#endedCpuMs += child.cpuMs;
    // A child that ended while loading was never added. The caller that started it gets the error.
    if (!this.all.delete(child) || this.#closed) return;
    this.#restarts += 1;
    this.#fillUpTo(this.#wantedChildren);
  }

  get #wantedChildren(): number {
    return this.#spareTimer === undefined && this.#guarded.size === 0 ? this.#parts.size : this.#parts.size + 1;
  }

  /** Starts a child if there are fewer than `count`. If that fails and the pool is short of children, tries again after `backoffMs`. */
  #fillUpTo(count: number, backoffMs = CHILD_BACKOFF_MS_MIN): void {
    if (this.#closed || this.all.size + this.#starting >= count) return;
    // Votes wait for the child that is starting. On a busy machine, a spare one beside it would double that time.
    if (this.#starting > 0 && this.all.size + this.#starting >= this.#parts.size) return;
    this.#startChild().catch((error: unknown) => {
      if (!isPqError(error)) throw error;
      if (this.#closed) return;
      if (this.all.size === 0) this.failure = error;
      this.#parts.onFree();
      const timer = setTimeout(() => {
        this.#timers.delete(timer);
        this.#fillUpTo(this.#parts.size, Math.min(2 * backoffMs, CHILD_BACKOFF_MS_MAX));
      }, backoffMs);
      this.#timers.add(timer);
    });
  }

  /** Starts one child more than the pool should have. It takes runs like the others, and one child ends when no run has looked stuck for long. */
  startSpare(): void {
    this.#fillUpTo(this.#parts.size + 1);
    clearTimeout(this.#spareTimer);
    this.#spareTimer = setTimeout(() => {
      const idle = [...this.all].find(({ busy }) => !busy);
      if (idle === undefined || this.#loading + this.#starting > 0) return void this.#spareTimer?.refresh();
      this.#spareTimer = undefined;
      this.#parts.onCalm();
      if (this.all.size <= this.#wantedChildren) return;
      this.all.delete(idle);
      void idle.kill();
    }, SPARE_CHILD_MS).unref();
  }
}
