/**
 * Refuses the records that could only expire.
 *
 * If the other members cannot judge some kinds, a validator stays ready, and refuses those kinds after five seconds.
 */
import { crc32 } from 'node:zlib';
import type { Refusal } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import type { Clock } from '../clock.ts';
import type { Log } from '../log.ts';
import type { Shortage } from './voters.ts';

/** Notes take a moment after a start or a new model, so a kind is refused only when it has been stopped this long. Milliseconds. */
const LASTING_MS = 5_000;
/** The time between two trials of one client with the same fields. Milliseconds. */
const TRIAL_MS = 5 * 60_000;
const MAX_TRIALS = 4096;

export class KindGate {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: Log;
  readonly #shortage: () => Shortage | undefined;
  /** The monotonic time since which each kind has been stopped. */
  #sinceMs = new Map<string, number>();
  #refusals: Shortage['refusals'];
  #unscored: readonly string[] = [];
  readonly #triedMs = new BoundedMap<number, number>(MAX_TRIALS);

  constructor(clock: Pick<Clock, 'now'>, log: Log, shortage: () => Shortage | undefined) {
    this.#clock = clock;
    this.#log = log;
    this.#shortage = shortage;
  }

  /** Call it when the signers or their notes may have changed. */
  look(): Shortage['refusals'] {
    const { refusals, unscored = [], messages = [] } = this.#shortage() ?? {};
    if (unscored.length > this.#unscored.length)
      for (const message of messages) this.#log({ level: 'warn', code: 'MODEL_PROBLEM', message });
    this.#unscored = unscored;
    const stopped = [...(refusals ?? [])].flatMap(([kind, refusal]) => (refusal === null ? [] : kind));
    this.#sinceMs = new Map(stopped.map((kind) => [kind, this.#sinceMs.get(kind) ?? this.#clock.now()]));
    return refusals;
  }

  refusalOf({ kind, data }: { readonly kind: string; readonly data: unknown }, client: string): Refusal | undefined {
    if (this.#sinceMs.size === 0) return undefined;
    this.#refusals ??= this.#lookForTurn();
    const name = this.#refusals.has(kind) ? kind : ANY_KIND;
    const isLasting = this.#clock.now() - (this.#sinceMs.get(name) ?? Number.POSITIVE_INFINITY) >= LASTING_MS;
    const refusal = (isLasting && this.#refusals.get(name)) || undefined;
    if (refusal === undefined || !this.#unscored.includes(name)) return refusal;
    // Only a record can show that the models score, so a few pass as trials. No client can use up those of another.
    const shape = JSON.stringify(data, (_, value) => (typeof value === 'object' ? value : typeof value));
    const trial = crc32(`${this.#sinceMs.get(name)} ${kind} ${client} ${shape}`);
    if (this.#clock.now() < (this.#triedMs.get(trial) ?? Number.NEGATIVE_INFINITY) + TRIAL_MS) return refusal;
    this.#triedMs.set(trial, this.#clock.now());
    return undefined;
  }

  /** One look serves all records of a call. */
  #lookForTurn(): NonNullable<Shortage['refusals']> {
    queueMicrotask(() => {
      this.#refusals = undefined;
    });
    return this.look() ?? new Map();
  }
}
