import type { NamedState, SharedModel } from '../../app/learning/shared-model.ts';
import type { LearnedState } from '../../client/learning.ts';
import { toHex, utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import type { ModelState } from '../../protocol/proofs/model-state.ts';
import type { Store } from '../../store/store.ts';

/** Rounds of each model that a node keeps on its disk. The agreed state itself keeps only those that were in force. */
export const MAX_ROUNDS = 1000;
/** Newest rounds in an answer. States that are or were in force come in addition. */
const MAX_TOLD_ROUNDS = 100;

export interface RoundRecordParts {
  readonly store: Pick<Store, 'getMeta' | 'setMeta'>;
  /** Names of the members at these places in the committee of this commit time. */
  readonly namesOf: (authors: readonly number[], timeMs: number) => readonly string[];
  /** See {@link LearnedState.heldOut}. */
  readonly heldOut: (model: SharedModel, state: ModelState) => number | null;
}

type Round = Omit<LearnedState, 'role'>;

/**
 * How the shared models have evolved. Every round has a place on the disk, and a round that comes {@link MAX_ROUNDS} later takes it. A crash
 * may lose the last rounds. The node executes their commits again when it starts, and so they are recorded again.
 */
export class RoundRecord {
  readonly #parts: RoundRecordParts;
  /** The rounds of each model, by its name. A round is found under its place on the disk. */
  readonly #rounds = new Map<string, Map<number, Round>>();

  constructor(parts: RoundRecordParts) {
    this.#parts = parts;
  }

  /** Call it after each executed commit. */
  look(models: readonly SharedModel[]): void {
    for (const model of models) {
      const { name } = model.spec;
      const place = model.head.state.round % MAX_ROUNDS;
      const rounds = this.#roundsOf(name);
      // After a restart, old commits may be executed again. What was recorded then is better: it has the names and labels of that time.
      if ((rounds.get(place)?.round ?? -1) >= model.head.state.round) continue;
      const round = this.#roundOf(model, model.head);
      rounds.set(place, round);
      this.#parts.store.setMeta(keyOf(name, place), utf8(JSON.stringify(round)));
    }
  }

  /** Newest first, model by model. */
  all(models: readonly SharedModel[]): LearnedState[] {
    this.look(models);
    return models.flatMap((model) => {
      const { earlier, inForce, head } = model;
      const roles = new Map<string, LearnedState['role']>(earlier.map(({ hash }) => [toHex(hash), 'earlier']));
      roles.set(toHex(head.hash), 'head').set(toHex(inForce.hash), 'in force');
      const rounds = new Map([...this.#roundsOf(model.spec.name).values()].map((round) => [round.hash, round]));
      for (const state of [...earlier, inForce]) {
        const hash = toHex(state.hash);
        if (!rounds.has(hash)) rounds.set(hash, this.#roundOf(model, state));
      }
      return [...rounds.values()]
        .sort((a, b) => b.round - a.round)
        .map((round) => ({ ...round, role: roles.get(round.hash) ?? null }))
        .filter(({ role }, i) => role !== null || i < MAX_TOLD_ROUNDS);
    });
  }

  #roundsOf(name: string): Map<number, Round> {
    let rounds = this.#rounds.get(name);
    if (rounds === undefined) {
      rounds = new Map();
      for (let place = 0; place < MAX_ROUNDS; place++) {
        const bytes = this.#parts.store.getMeta(keyOf(name, place));
        if (bytes !== undefined) rounds.set(place, parseJson(new TextDecoder().decode(bytes)) as Round);
      }
      this.#rounds.set(name, rounds);
    }
    return rounds;
  }

  #roundOf(model: SharedModel, { state, hash }: NamedState): Round {
    const { round, timeMs, evidence, contributors } = state;
    return {
      model: model.spec.name,
      round,
      hash: toHex(hash),
      parent: toHex(state.parent),
      timeMs,
      contributors: this.#parts.namesOf(contributors, timeMs),
      evidence,
      heldOut: this.#parts.heldOut(model, state),
    };
  }
}

function keyOf(model: string, place: number): string {
  return `rounds/${model}/${place}`;
}
