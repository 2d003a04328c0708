/** The kinds for which a connection's first node has a veto. They go only to that node, because another member would not apply it. */
import type { HttpNode } from '../client/http-node.ts';
import { isPqError } from '../errors.ts';

/** A record waits so long for the status of a node that has not answered yet. Milliseconds. */
const STATUS_MS = 1000;
/** The pause between two such calls is so many times as long as the last one, so a dead node costs little. */
const PAUSE_FACTOR = 20;

interface Status {
  readonly vetoKinds?: readonly string[];
}

export class VetoKinds {
  readonly #node: HttpNode;
  /** Undefined until the node has answered. */
  #kinds: Set<string> | undefined;
  #asking: Promise<void> | undefined;
  /** By `performance.now()`. Undefined before the first status. */
  #nextMs: number | undefined;

  constructor(node: HttpNode) {
    this.#node = node;
  }

  told({ vetoKinds }: Status): void {
    this.#kinds = new Set(vetoKinds);
  }

  /** Call it when any node has given its status. If that was another node, the first one is asked again later. */
  asked(): void {
    this.#nextMs ??= 0;
  }

  /** Call it with the node's errors. A reload may have added a veto since its status. */
  refused(kind: string, error: unknown): void {
    if (isPqError(error, 'RECORD_VETOED') || isPqError(error, 'VETO_UNKNOWN')) this.#kinds?.add(kind);
  }

  async has(kind: string): Promise<boolean> {
    if (this.#kinds === undefined && performance.now() >= (this.#nextMs ?? Number.POSITIVE_INFINITY)) {
      this.#asking ??= this.#ask();
      await this.#asking;
    }
    return this.#kinds?.has(kind) === true;
  }

  async #ask(): Promise<void> {
    const beganMs = performance.now();
    try {
      this.told(await this.#node.call<Status>('Status', {}, 0, AbortSignal.timeout(STATUS_MS)));
    } catch {
      // The node is still down, and the other nodes take the record.
      this.#nextMs = beganMs + PAUSE_FACTOR * (performance.now() - beganMs);
    }
    this.#asking = undefined;
  }
}
