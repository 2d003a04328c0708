/**
 * Lets the callers of one turn of the event loop share a call. No timer holds anything back. It runs in a browser too.
 *
 * Simultaneous records are joined into one call. Only with `propagate` does each sampled trace get its own call.
 */

import { halvesAfter } from './proxy-answers.ts';

/** Browsers have no `setImmediate`. There, the calls of one synchronous loop are shared. */
export const afterTurn: (work: () => void) => void =
  (globalThis as { setImmediate?: (work: () => void) => void }).setImmediate ?? queueMicrotask;

/** Returns one result for each item, in order. `signal` aborts when all callers have given up. */
type Send<Item, Result> = (items: readonly Item[], signal: AbortSignal) => Promise<readonly Result[]>;

interface Caller<Item, Result> extends PromiseWithResolvers<Result> {
  readonly item: Item;
}

interface Group<Item, Result> {
  /** The callers that still wait. */
  readonly callers: Set<Caller<Item, Result>>;
  readonly abandoned: AbortController;
  weight: number;
}

export class SharedCalls<Item, Result> {
  readonly #maxItems: number;
  readonly #send: Send<Item, Result>;
  /** The groups that are not sent yet, by name. */
  readonly #open = new Map<string, Group<Item, Result>>();

  constructor(maxItems: number, send: Send<Item, Result>) {
    this.#maxItems = maxItems;
    this.#send = send;
  }

  /**
   * Only items with the same `name` share a call, in which this one counts as `weight` items. A call that is too large is split. Throws the
   * error of the call, or the reason of `signal`.
   */
  async join(name: string, item: Item, signal: AbortSignal | undefined, weight = 1): Promise<Result> {
    signal?.throwIfAborted();
    const group = this.#groupFor(name, weight);
    const { callers, abandoned } = group;
    group.weight += weight;
    const caller = { item, ...Promise.withResolvers<Result>() };
    callers.add(caller);
    const leave = (): void => {
      callers.delete(caller);
      caller.reject(signal?.reason);
      if (callers.size === 0) abandoned.abort();
    };
    signal?.addEventListener('abort', leave);
    try {
      return await caller.promise;
    } finally {
      signal?.removeEventListener('abort', leave);
    }
  }

  #groupFor(name: string, weight: number): Group<Item, Result> {
    const open = this.#open.get(name);
    if (open !== undefined && open.weight + weight <= this.#maxItems && !open.abandoned.signal.aborted) return open;
    const group: Group<Item, Result> = { callers: new Set(), abandoned: new AbortController(), weight: 0 };
    this.#open.set(name, group);
    afterTurn(() => {
      this.#open.delete(name);
      if (group.callers.size > 0) void this.#call([...group.callers], group.abandoned.signal);
    });
    return group;
  }

  async #call(callers: readonly Caller<Item, Result>[], signal: AbortSignal): Promise<void> {
    try {
      const items = callers.map(({ item }) => item);
      const results = await this.#send(items, signal);
      for (const [i, { resolve }] of callers.entries()) resolve(results[i]!);
    } catch (error) {
      // Each half ends by itself. An error of one must not make the other's records look as if no node had taken them.
      const halves = halvesAfter(error, callers);
      if (halves === undefined) for (const { reject } of callers) reject(error);
      else await Promise.all(halves.map((half) => this.#call(half, signal)));
    }
  }
}
