/** The kinds for which a connection's first node has a veto. They go only to that node, because another member would not apply it. */
import type { HttpNode } from '../client/http-node.ts';
import { isPqError } from '../errors.ts';

/** A record waits so long for the status of the first node. Its answer holds for as long. Milliseconds. */
const STATUS_MS = 1000;
/** The pause after a failed call is so many times as long as that call, so a dead node costs little. */
const PAUSE_FACTOR = 20;

interface Status {
  readonly vetoKinds?: readonly string[];
}

export class VetoKinds {
  readonly #node: HttpNode;
  #kinds = new Set<string>();
  #asking: Promise<void> | undefined;
  /** By `performance.now()`. */
  #nextMs = 0;

  constructor(node: HttpNode) {
    this.#node = node;
  }

  told({ vetoKinds }: Status): void {
    this.#kinds = new Set(vetoKinds);
  }

  /** Call it with the node's errors. A reload may have added a veto since its status. */
  refused(kind: string, error: unknown): void {
    if (isPqError(error, 'RECORD_VETOED') || isPqError(error, 'VETO_UNKNOWN')) this.#kinds.add(kind);
  }

  /** `isAway`: calls go to another node now, so the first one cannot refuse them. It is asked for its vetoes then. */
  async has(kind: string, isAway: boolean): Promise<boolean> {
    if (isAway && performance.now() >= this.#nextMs) {
      this.#asking ??= this.#ask();
      await this.#asking;
    }
    return this.#kinds.has(kind);
  }

  async #ask(): Promise<void> {
    const beganMs = performance.now();
    try {
      this.told(await this.#node.call<Status>('Status', {}, 0, AbortSignal.timeout(STATUS_MS)));
      this.#nextMs = performance.now() + STATUS_MS;
    } catch {
      // The node is still down, and the other nodes take the record.
      this.#nextMs = beganMs + PAUSE_FACTOR * (performance.now() - beganMs);
    }
    this.#asking = undefined;
  }
}
