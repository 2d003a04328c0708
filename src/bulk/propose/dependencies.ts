/** A window with `only` counts decisions. So a row gets the values of a rehearsal only if the earlier rows of its groups are decided. */

import type { JsonRecord } from '../../app/record-format.ts';
import type { KindTerms } from '../../backtest/windows/kind-terms.ts';
import { Column } from '../../records/column.ts';
import { looseForm } from '../../records/loose-form.ts';

/** With more remembered groups, the next row waits too. */
const MAX_GROUPS = 100_000;

export class Dependencies {
  readonly #terms: ReadonlyMap<string, KindTerms>;
  /** The groups of the rows since the last wait. */
  readonly #open = new Set<string>();

  constructor(terms: ReadonlyMap<string, KindTerms> = new Map()) {
    this.#terms = terms;
  }

  /** Takes the rows in the order of sending. Returns true if this one must wait until all earlier ones are decided. */
  mustWait(record: JsonRecord): boolean {
    const terms = this.#terms.get(record.kind);
    if (terms === undefined || terms.only.length === 0) return false;
    const read = terms.reader.of(record);
    const groupOf = (by: readonly string[], paths = by): string => {
      const ids = paths.map((path) => read.value(new Column(path, 'id')));
      if (ids.includes(undefined)) return '';
      return JSON.stringify([record.kind, by, ids.map((id) => looseForm(String(id)))]);
    };
    const waits =
      this.#open.size >= MAX_GROUPS || terms.only.some((each) => this.#open.has(groupOf(each.by, each.for)));
    if (waits) this.#open.clear();
    for (const group of terms.only.map(({ by }) => groupOf(by))) if (group !== '') this.#open.add(group);
    return waits;
  }
}
