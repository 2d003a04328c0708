/**
 * The kinds that go only to the first node, even with `failover`. It has a veto for them, which another member would not apply. Or it has
 * masks and does not know them, so they may be masked kinds that are misspelt.
 */

import { isPqError } from '../../common/errors.ts';
import type { HttpNode } from './http-node.ts';

/** A record waits so long for the status of the first node. Its answer holds for as long. Milliseconds. */
const STATUS_MS = 1000;
/** The pause after a failed call is so many times as long as that call, so a dead node costs little. */
const PAUSE_FACTOR = 20;

interface Status {
  readonly vetoKinds?: readonly string[];
  readonly onlyKinds?: readonly string[];
}

/** True if the node with this status has masks, and would refuse the kind after it has read the record. */
export function isUndeclared(kind: string, { onlyKinds }: Pick<Status, 'onlyKinds'>): boolean {
  return Array.isArray(onlyKinds) && onlyKinds.length > 0 && !onlyKinds.includes(kind);
}

export class VetoKinds {
  readonly #node: HttpNode;
  #kinds = new Set<string>();
  #status: Status | undefined;
  /** The node's digest of its vetoes when it told them. */
  #digest: string | undefined;
  #asking: Promise<void> | undefined;
  /** By `performance.now()`. */
  #nextMs = 0;

  constructor(node: HttpNode) {
    this.#node = node;
  }

  told(status: Status): void {
    this.#kinds = new Set(status.vetoKinds);
    this.#status = status;
    this.#digest = this.#node.vetoesDigest;
  }

  /** True while the node may have a veto that it has not told. Any kind may have one then. */
  get #areUnknown(): boolean {
    return this.#node.vetoesDigest !== this.#digest;
  }

  /** Takes the status of another node. Members agree on their masks, so it counts until the first node answers. */
  heard(status: Status): void {
    this.#status ??= status;
  }

  /** Call it with the node's errors. A reload may have added a veto since its status. */
  refused(kind: string, error: unknown): void {
    if (isPqError(error, 'RECORD_VETOED') || isPqError(error, 'VETO_UNKNOWN')) this.#kinds.add(kind);
  }

  /** `isAway`: calls go to another node now, so the first one cannot refuse them. It is asked for its vetoes then. */
  async has(kind: string, isAway: boolean): Promise<boolean> {
    if (isAway || this.#areUnknown) await this.update(isAway);
    return this.#areUnknown || this.#kinds.has(kind) || isUndeclared(kind, this.#status ?? {});
  }

  /** Asks the node for its vetoes if they are unknown, or if calls go to another node. Never rejects. */
  update(isAway = false): Promise<void> | undefined {
    if ((isAway || this.#areUnknown) && performance.now() >= this.#nextMs) this.#asking ??= this.#ask();
    return this.#asking;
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
