/**
 * Tells which shared models have had a label that the book calls taught. Those of the genesis document always have. A model that an
 * amendment has added may be younger than the label, so its name is noted under the label's id.
 */
import { utf8 } from '../../common/bytes.ts';
import type { Store } from '../../store/store.ts';

export class TaughtModels {
  readonly #store: Pick<Store, 'getMeta' | 'setMeta'>;
  readonly #added: () => readonly string[];
  /** The models of each row that the learner got at the start. Release 0.10.0 made no notes, and a crash may lose one. */
  readonly #atStart = new Map<string, readonly string[]>();

  /** `added`: the names of the models that amendments have added. */
  constructor(store: Pick<Store, 'getMeta' | 'setMeta'>, added: () => readonly string[]) {
    this.#store = store;
    this.#added = added;
  }

  /** Call it for each stored row at a start. */
  restored(id: string, names: readonly string[]): void {
    if (this.addedAmong(names).length > 0) this.#atStart.set(id, [...(this.#atStart.get(id) ?? []), ...names]);
  }

  addedAmong(names: readonly string[]): string[] {
    return names.filter((name) => this.#added().includes(name));
  }

  /** Those of these models that have never had the label. */
  lacking(id: string, names: readonly string[]): string[] {
    return this.addedAmong(names).filter(
      (name) => !this.#atStart.get(id)?.includes(name) && !this.#noted(id).includes(name),
    );
  }

  /** The note is durable after the store's next sync. */
  note(id: string, names: readonly string[]): void {
    const fresh = this.addedAmong(names).filter((name) => !this.#noted(id).includes(name));
    if (fresh.length > 0) this.#store.setMeta(nameOf(id), utf8([...this.#noted(id), ...fresh].join(' ')));
  }

  #noted(id: string): string[] {
    return new TextDecoder()
      .decode(this.#store.getMeta(nameOf(id)))
      .split(' ')
      .filter(Boolean);
  }
}

/** Half of the id is enough. */
function nameOf(id: string): string {
  return `label/models-1/${id.slice(0, 32)}`;
}
