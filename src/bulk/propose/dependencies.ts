/** A window with `only` counts decisions. So a row gets the values of a rehearsal only if the earlier rows of its groups are decided. */

import type { JsonRecord } from '../../app/record-format.ts';
import type { KindTerms } from '../../backtest/windows/kind-terms.ts';
import { Column } from '../../records/column.ts';
import { looseForm } from '../../records/loose-form.ts';

/** With more remembered groups or held rows, the next row waits too. */
const MAX_GROUPS = 100_000;
const MAX_HELD = 1000;

export class Dependencies {
  readonly #terms: ReadonlyMap<string, KindTerms>;
  /** The groups of the rows since the last wait. */
  readonly #open = new Set<string>();
  /** The groups and other ids of the held rows. No row may overtake them in any window. */
  readonly #blocked = new Set<string>();
  readonly held: number[] = [];

  constructor(terms: ReadonlyMap<string, KindTerms> = new Map()) {
    this.#terms = terms;
  }

  get isFull(): boolean {
    return this.#open.size >= MAX_GROUPS || this.held.length >= MAX_HELD;
  }

  /** Call it when all sent rows are decided. Returns the held rows, which must then be given to {@link hold} again. */
  release(): number[] {
    this.#open.clear();
    this.#blocked.clear();
    return this.held.splice(0);
  }

  /** Takes the rows in the order of sending. Returns true if it holds this one back. */
  hold(place: number, record: JsonRecord): boolean {
    const terms = this.#terms.get(record.kind);
    if (terms === undefined || terms.only.length === 0) return false;
    const read = terms.reader.of(record);
    const groupOf = (by: readonly string[], paths = by): string => {
      const ids = paths.map((path) => read.value(new Column(path, 'id')));
      if (ids.includes(undefined)) return '';
      return JSON.stringify([record.kind, by, ids.map((id) => looseForm(String(id)))]);
    };
    const written = terms.only.map(({ by }) => groupOf(by));
    const asked = terms.only.map((each) => groupOf(each.by, each.for));
    const ids = (terms.ids ?? []).filter((path) => !terms.only.some(({ by }) => by.includes(path)));
    const all = [...written, ...asked, ...ids.map((path) => groupOf([path]))];
    const waits = asked.some((group) => this.#open.has(group)) || all.some((group) => this.#blocked.has(group));
    for (const group of waits ? all : written) if (group !== '') (waits ? this.#blocked : this.#open).add(group);
    if (waits) this.held.push(place);
    return waits;
  }
}
