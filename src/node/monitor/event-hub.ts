import type { NodeEvent } from '../../client/events.ts';
import type { Topic } from '../../client/messages.ts';

type Slot = { readonly round: number; readonly author: number };

export interface Listener {
  (event: NodeEvent): void;
  /** False if it ignores the votes on this block. A round has a vote of each validator on each block, so most events are votes. */
  readonly follows?: (block: Slot) => boolean;
}

/** Subscribers by topic. Events are built only for topics that somebody listens to. */
export class EventHub {
  readonly #listeners = new Map<Topic, Set<Listener>>();
  readonly #onListenerFailed: (error: unknown) => void;

  /** `onListenerFailed`: called when a listener throws. This listener gets no more events of that topic. */
  constructor(onListenerFailed: (error: unknown) => void) {
    this.#onListenerFailed = onListenerFailed;
  }

  /** Calls `listener` with every event of these topics, until the returned function is called. */
  subscribe(topics: readonly Topic[], listener: Listener): () => void {
    for (const topic of topics) {
      this.#listeners.getOrInsertComputed(topic, () => new Set()).add(listener);
    }
    return () => {
      for (const topic of topics) this.#remove(topic, listener);
    };
  }

  /** True when somebody listens: ask before building an event. */
  wants(topic: Topic): boolean {
    return this.#listeners.has(topic);
  }

  /** True when somebody listens to the votes on this block. */
  wantsVotesOn(block: Slot): boolean {
    for (const { follows } of this.#listeners.get('wave') ?? []) if (follows?.(block) !== false) return true;
    return false;
  }

  emit(event: NodeEvent): void {
    const listeners = this.#listeners.get(event.type);
    if (listeners === undefined) return;
    for (const listener of listeners) {
      try {
        listener(event);
      } catch (error) {
        this.#remove(event.type, listener);
        this.#onListenerFailed(error);
      }
    }
  }

  #remove(topic: Topic, listener: Listener): void {
    const listeners = this.#listeners.get(topic);
    if (listeners?.delete(listener) && listeners.size === 0) this.#listeners.delete(topic);
  }
}
