/** Refuses the records that could only expire, while the node stays ready for other kinds. */
import { ANY_KIND } from '../../agent/proposals.ts';
import type { Refusal } from '../../client/messages.ts';
import type { Clock } from '../clock.ts';
import type { Shortage } from './voters.ts';

/** Notes take a moment after a start or a new model, so a kind is refused only when it has been stopped this long. Milliseconds. */
const LASTING_MS = 5_000;

export class KindGate {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #shortage: () => Shortage | undefined;
  /** The monotonic time since which each kind has been stopped. */
  #sinceMs = new Map<string, number>();
  #refusals: Shortage['refusals'];

  constructor(clock: Pick<Clock, 'now'>, shortage: () => Shortage | undefined) {
    this.#clock = clock;
    this.#shortage = shortage;
  }

  /** Call it when the signers or their notes may have changed. */
  look(): Shortage['refusals'] {
    const refusals = this.#shortage()?.refusals;
    const stopped = [...(refusals ?? [])].flatMap(([kind, refusal]) => (refusal === null ? [] : kind));
    this.#sinceMs = new Map(stopped.map((kind) => [kind, this.#sinceMs.get(kind) ?? this.#clock.now()]));
    return refusals;
  }

  refusalOf(kind: string): Refusal | undefined {
    if (this.#sinceMs.size === 0) return undefined;
    this.#refusals ??= this.#lookForTurn();
    const name = this.#refusals.has(kind) ? kind : ANY_KIND;
    const isLasting = this.#clock.now() - (this.#sinceMs.get(name) ?? Number.POSITIVE_INFINITY) >= LASTING_MS;
    return (isLasting && this.#refusals.get(name)) || undefined;
  }

  /** One look serves all records of a call. */
  #lookForTurn(): NonNullable<Shortage['refusals']> {
    queueMicrotask(() => {
      this.#refusals = undefined;
    });
    return this.look() ?? new Map();
  }
}
