/**
 * Tells the proposals that had expired before this node started. One of them may have frozen or ended the previous process, and all honest
 * members read the same record. Commit time stands still during such a stop, so the consensus asks for the same opinions again.
 *
 * To a clock that is ahead, new proposals look expired too. So an opinion waits until the network shows which is true: commit time passes
 * the expiry, or the clocks of other members contradict this one.
 *
 * Reloads and explanations do not judge a skipped record either, and its review waits for a person. At a member without code of its own,
 * such as a plugin, this holds only for records that ended as `TIMEOUT`.
 */
import { fromHex, toHex } from '../../common/bytes.ts';
import { statedKind } from '../../protocol/blocks/stated-kind.ts';
import type { IdentifiedProposal } from '../../protocol/types.ts';
import type { Clock } from '../clock.ts';
import type { Log } from '../log.ts';

/** Milliseconds between two looks at the network's time, while an opinion waits. */
const LOOK_MS = 20;
/** The log names so many records after a start. It takes the first ones, because later ones cannot have caused the stop. */
export const MAX_NAMED_RECORDS = 50;
/** Milliseconds for which records are collected for their line. */
const COLLECT_MS = 500;

interface ExpiredParts {
  readonly clock: Clock & { readonly commitMs: number };
  readonly log: Log;
  /** True if the clocks of more than f of the stake are behind this node's by at least so many milliseconds. */
  readonly isAheadBy: (ms: number) => boolean;
  /** True if the votes of the other members have decided this proposal. */
  readonly wasJudged: (id: Uint8Array) => boolean;
  readonly isStopped: () => boolean;
  readonly nameOf: (author: number) => string;
  readonly maxExpiryMs: () => number;
}

export class ExpiredProposals {
  readonly #parts: ExpiredParts;
  /** The time of the start on the monotonic clock. So a correction of the system clock corrects that time too. */
  readonly #startedMs: number;
  /** The other members' clocks have shown that this expiry lies after the start. */
  #aliveFromMs = Number.POSITIVE_INFINITY;
  readonly #named = new Set<string>();
  readonly #unlogged: { readonly id: string; readonly text: string; readonly expiryMs: number }[] = [];

  constructor(parts: ExpiredParts) {
    this.#parts = parts;
    this.#startedMs = parts.clock.now();
  }

  /** True if this expiry lies before the start, as far as this node knows. */
  has(expiryMs: number): boolean {
    if (expiryMs >= this.#aliveFromMs) return false;
    const { clock, isAheadBy } = this.#parts;
    const earlierMs = clock.systemMs() - (clock.now() - this.#startedMs) - expiryMs;
    if (earlierMs <= 0) return false;
    if (isAheadBy(earlierMs)) this.#aliveFromMs = expiryMs;
    return expiryMs < this.#aliveFromMs;
  }

  /** Waits until each expiry is confirmed or refuted, or no vote is wanted. Returns false if the node has stopped. */
  async settle(expiriesMs: readonly number[], isWanted: () => boolean): Promise<boolean> {
    const { clock, isStopped } = this.#parts;
    while (isWanted() && expiriesMs.some((expiryMs) => expiryMs >= clock.commitMs && this.has(expiryMs)))
      await new Promise<void>((resolve) => clock.after(LOOK_MS, resolve));
    return !isStopped();
  }

  /** True if no commit could open the proposal yet. A liar could otherwise give a fatal record an expiry that no restart outlasts. */
  isTooFar(expiryMs: number): boolean {
    const { clock, maxExpiryMs } = this.#parts;
    return expiryMs > Math.max(clock.systemMs(), clock.commitMs) + maxExpiryMs();
  }

  /** To a clock that is behind, usual expiries look too far until the next commit. Returns false if the node has stopped. */
  async awaitNear(expiryMs: number, limitMs: number): Promise<boolean> {
    const { clock, isStopped } = this.#parts;
    for (const endMs = clock.now() + limitMs; clock.now() < endMs && !isStopped() && this.isTooFar(expiryMs);)
      await new Promise<void>((resolve) => clock.after(LOOK_MS, resolve));
    return !isStopped();
  }

  /** Names an expired record in the log. */
  note({ id: bytes, proposal: { body, expiryMs } }: IdentifiedProposal, author: number): void {
    const id = toHex(bytes);
    if (this.#named.size === MAX_NAMED_RECORDS || this.#named.has(id)) return;
    this.#named.add(id);
    const text = `${id} (${statedKind(body) ?? 'unknown'}) from ${this.#parts.nameOf(author)}`;
    this.#unlogged.push({ id, text, expiryMs });
    if (this.#unlogged.length === 1) this.#parts.clock.after(COLLECT_MS, () => this.#log());
  }

  #log(): void {
    const records = this.#unlogged.splice(0).filter(({ expiryMs }) => this.has(expiryMs));
    if (records.length === 0 || this.#parts.isStopped()) return;
    const names = records.map(({ text }) => text).join(', ');
    const rest = this.#named.size === MAX_NAMED_RECORDS ? ' Further ones are not named.' : '';
    const message = `These records had expired before this validator started, and were still undecided here. It does not judge them. If it hung or crashed, one of them may be the cause: ${names}.${rest}`;
    // Every validator that catches up meets such records.
    const level = records.every(({ id }) => this.#parts.wasJudged(fromHex(id))) ? 'info' : 'warn';
    this.#parts.log({ level, code: 'RECORDS_SKIPPED', message });
  }
}
