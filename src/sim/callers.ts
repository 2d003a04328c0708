/** Clients that call as users do: they propose records with keys, ask by key and by id, and repeat their calls at any node. */

import type { JsonRecord } from '../app/record-format.ts';
import type { Outcome } from '../client/outcome.ts';
import { isPqError } from '../common/errors.ts';
import { BAD_ORIGIN, GOOD_ORIGIN } from './edges/models.ts';
import type { AnswerRules, Call } from './rules/answer-rules.ts';
import type { SimValidator } from './validator.ts';
import type { SimWorld } from './world.ts';

/** Milliseconds from a call to the expiry of its proposal. */
export const LIFETIME_MS = 25_000;
/** Milliseconds that a call waits for its decision. */
const WAIT_MS = 3_000;
/** Clients that send records under one key, and the calls of each. */
const CLIENTS_PER_KEY = 3;
const CALLS_PER_CLIENT = 4;

export interface ProposeCall {
  readonly reconsider?: boolean;
  /** Default: the node makes one. */
  readonly salt?: Uint8Array;
  readonly expiryMs?: number;
}

export class Callers {
  readonly #world: SimWorld;
  readonly #rules: AnswerRules;
  #lastExpiryMs = 0;

  constructor(world: SimWorld, rules: AnswerRules) {
    this.#world = world;
    this.#rules = rules;
  }

  /** Schedules the clients that the settings ask for. Under some keys, one of them sends another record than the rest. */
  schedule(honest: readonly SimValidator[]): void {
    const { settings, clock, streams } = this.#world;
    const random = streams.callers;
    const run = async (record: JsonRecord & { readonly key: string }, calls: number): Promise<void> => {
      const at = random.pick(honest);
      if (random.chance(0.3)) await this.get(at, record);
      else await this.propose(at, record, { reconsider: random.chance(0.1) });
      if (calls > 1 && this.#world.isHostile) clock.after(random.between(5, 400), () => void run(record, calls - 1));
    };
    for (let key = 0; key < settings.clients.keys; key++) {
      const origin = random.chance(0.4) ? BAD_ORIGIN : GOOD_ORIGIN;
      for (let client = 0; client < CLIENTS_PER_KEY; client++) {
        const record = { kind: 'loan', key: `call ${key}`, data: { origin, isRival: random.chance(0.15) } };
        clock.after(random.below(settings.hostileMs), () => void run(record, CALLS_PER_CLIENT));
      }
    }
  }

  /** An expiry that no other call has, so that each proposal shows which call made it. */
  nextExpiryMs(): number {
    this.#lastExpiryMs = Math.max(this.#lastExpiryMs + 1, Math.floor(this.#world.clock.nowMs) + LIFETIME_MS);
    return this.#lastExpiryMs;
  }

  /** Resolves with undefined if the node is down, refuses the call, or dies before it answers. */
  propose(at: SimValidator, record: JsonRecord, options: ProposeCall = {}): Promise<Outcome | undefined> {
    const { reconsider = false, salt, expiryMs = this.nextExpiryMs() } = options;
    return this.#call(at, { record, proposes: { reconsider, expiryMs } }, ({ records }) =>
      records.propose(record, { reconsider, salt, expiryMs, timeout: WAIT_MS }),
    );
  }

  /** Asks for a proposal of a record, with its proofs. Without an id, it asks by the record's key. */
  get(at: SimValidator, record: JsonRecord, id?: string): Promise<Outcome | undefined> {
    const timeout = this.#world.streams.callers.pick([0, 500]);
    return this.#call(at, { record }, ({ records }) =>
      records.get(id ?? { kind: record.kind, key: record.key! }, { timeout, proof: true }),
    );
  }

  #call(
    at: SimValidator,
    asked: Pick<Call, 'record' | 'proposes'>,
    send: (service: NonNullable<SimValidator['node']>['service']) => Promise<Outcome>,
  ): Promise<Outcome | undefined> {
    const { node, life } = at;
    const { clock, counters } = this.#world;
    const { promise, resolve } = Promise.withResolvers<Outcome | undefined>();
    if (node === null) return Promise.resolve(undefined);
    // A dead process never answers, and its client gives up.
    const cancel = clock.after(2 * WAIT_MS, () => resolve(undefined));
    life.do(() => {
      counters.calls += 1;
      const call = this.#rules.begun({ ...asked, validator: at.index, service: node.service });
      const end = (outcome: Outcome | undefined, check: () => void): void => {
        if (life.ended) return;
        check();
        cancel();
        resolve(outcome);
      };
      send(node.service).then(
        (outcome) => end(outcome, () => this.#rules.answered(call, outcome)),
        (error: unknown) => end(undefined, () => this.#rules.refused(call, isPqError(error) ? error.code : `${error}`)),
      );
    });
    return promise;
  }
}
