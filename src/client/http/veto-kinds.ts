/**
 * The kinds that go only to the first node, even with `failover`. It has a veto for them, which another member would not apply. Or it has
 * masks and does not know them, so they may be masked kinds that are misspelt.
 *
 * A reload can add a veto at any time. So before a record goes to another node, the client asks the first one for its status. Only a node
 * that has just let such a call time out is asked in the background, or else each record would wait for it.
 */

import { isPqError } from '../../common/errors.ts';
import { GRACE_MS, type HttpNode } from './http-node.ts';
import { isRateLimited } from './proxy-answers.ts';
import { REAL_CLOCK, within } from './reader-clock.ts';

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
  /** Records do not wait for the node before this time, by `performance.now()`. */
  #silentUntilMs = 0;
  /** True if a proxy's rate limit has refused the last call for the status. The node behind it may be well. */
  #isHidden = false;

  constructor(node: HttpNode) {
    this.#node = node;
  }

  told(status: Status): void {
    this.#kinds = new Set(status.vetoKinds);
    this.#status = status;
    this.#digest = this.#node.vetoesDigest;
    this.#isHidden = false;
  }

  /** True while the node may have a veto that it has not told. Any kind may have one then. */
  get #areUnknown(): boolean {
    return this.#isHidden || this.#node.vetoesDigest !== this.#digest;
  }

  /** Takes the status of another node. Members agree on their masks, so it counts until the first node answers. */
  heard(status: Status): void {
    this.#status ??= status;
  }

  /** Call it with the node's errors. A reload may have added a veto since its status. */
  refused(kind: string, error: unknown): void {
    if (isPqError(error, 'RECORD_VETOED') || isPqError(error, 'VETO_UNKNOWN')) this.#kinds.add(kind);
  }

  /** `isAway`: calls go to another node now, so the first one cannot refuse them. Throws the reason of `signal`. */
  async has(kind: string, isAway: boolean, signal?: AbortSignal): Promise<boolean> {
    const asking = this.update(isAway);
    if (asking && performance.now() >= this.#silentUntilMs) await within(REAL_CLOCK, GRACE_MS, signal, asking);
    return this.#areUnknown || this.#kinds.has(kind) || isUndeclared(kind, this.#status ?? {});
  }

  /** Asks the node for its vetoes if they are unknown, or if calls go to another node. Never rejects. */
  update(isAway = false): Promise<void> | undefined {
    if (isAway || this.#areUnknown) this.#asking ??= this.#ask();
    return this.#asking;
  }

  async #ask(): Promise<void> {
    const timeout = AbortSignal.timeout(GRACE_MS);
    try {
      this.told(await this.#node.call<Status>('Status', {}, 0, timeout));
    } catch (error) {
      // The node is down, unless it is behind a rate limit.
      this.#isHidden = isRateLimited(error);
    }
    this.#silentUntilMs = timeout.aborted ? performance.now() + GRACE_MS : 0;
    this.#asking = undefined;
  }
}
