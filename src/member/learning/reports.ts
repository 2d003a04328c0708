/** The rows that shared models and forests learn from, made of the labels that people give at this node. They outlive a restart. */

import type { Source } from '../../app/learning/agreed-features.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import type { Store } from '../../store/store.ts';
import type { NamedValues } from '../stored/stored-values.ts';
import { MAX_ROWS } from './private-labels.ts';

/** Release 0.1.0-c kept so many rows, and their count under the bare name. */
const FIRST_ROWS = 10_000;

/** A new row takes the place of the oldest. `shift`: the place of the oldest row that release 0.1.0-c has left. */
interface Head {
  readonly count: number;
  readonly shift: number;
}

export interface ReportedRow {
  /** Id of the proposal, hex. */
  readonly id: string;
  readonly reject: boolean;
  /** System time. Rows of release 0.2.0 have none. */
  readonly atMs?: number;
  /** The rows of forests have none. */
  readonly sources?: object;
}

/** A label, with the values that each shared model reads from the proposal. They are kept because the proposal itself may be deleted later. */
interface Report extends ReportedRow {
  /** Values by the name of the model. */
  readonly sources: Readonly<Record<string, Source>>;
  /** See `Learner.fingerprintOf`. */
  readonly fingerprint?: string | undefined;
}

export class Reports<Row extends { readonly id: string } = Report> {
  readonly #name: string;
  readonly #store: Pick<Store, 'getMeta' | 'setMeta'>;
  /** The number of each proposal's newest row. */
  readonly #numbers = new BoundedMap<string, number>(MAX_ROWS);
  #head: Head;

  constructor(store: Pick<Store, 'getMeta' | 'setMeta'>, name = 'reports') {
    this.#store = store;
    this.#name = name;
    const count = this.#read<number>(name) ?? 0;
    const first = { count: Math.min(count, FIRST_ROWS), shift: count < FIRST_ROWS ? 0 : count % FIRST_ROWS };
    this.#head = this.#read<Head>(`${name}/head`) ?? first;
  }

  /** The row is durable after the store's next sync. */
  add(report: Row): void {
    const { count, shift } = this.#head;
    this.#store.setMeta(this.#nameOf(count), utf8(JSON.stringify(report)));
    this.#numbers.set(report.id, count);
    this.#head = { count: count + 1, shift };
    this.#store.setMeta(`${this.#name}/head`, utf8(JSON.stringify(this.#head)));
  }

  /** Oldest first. A proposal whose label was corrected is there twice. */
  *all(): Generator<Row> {
    const { count } = this.#head;
    for (let number = Math.max(0, count - MAX_ROWS); number < count; number++) {
      const report = this.#read<Row>(this.#nameOf(number))!;
      this.#numbers.set(report.id, number);
      yield report;
    }
  }

  /** A proposal's newest row, if it is still kept. Call {@link all} first. */
  get(id: string): Row | undefined {
    const number = this.#numbers.get(id);
    const report = number === undefined ? undefined : this.#read<Row>(this.#nameOf(number));
    return report?.id === id ? report : undefined;
  }

  #nameOf(number: number): string {
    const place = number % MAX_ROWS;
    return `${this.#name}/${place < FIRST_ROWS ? (place + this.#head.shift) % FIRST_ROWS : place}`;
  }

  #read<Value>(name: string): Value | undefined {
    const bytes = this.#store.getMeta(name);
    return bytes && (parseJson(new TextDecoder().decode(bytes)) as Value);
  }
}

/** Adds the rows of another home of this member. If the two differ on a proposal, the later label holds. */
export function mergeReports(theirs: NamedValues, store: NamedValues, name: string): void {
  const reports = new Reports<ReportedRow>(store, name);
  const [ownRows, rows] = [[...reports.all()], [...new Reports<ReportedRow>(theirs, name).all()]];
  const [own, their] = [Map.groupBy(ownRows, ({ id }) => id), Map.groupBy(rows, ({ id }) => id)];
  // A full store has dropped the rows before the first one that both have.
  const first =
    ownRows.length < MAX_ROWS
      ? 0
      : Math.max(
          0,
          rows.findIndex(({ id }) => own.has(id)),
        );
  for (const row of rows.slice(first)) {
    const [here = [], there] = [own.get(row.id), their.get(row.id)!];
    const last = here.at(-1);
    const isLater = ((row.atMs ?? 0) - (last?.atMs ?? 0) || there.length - here.length) > 0;
    const hasNewModel = Object.keys(row.sources ?? {}).some((model) => !Object.hasOwn(last?.sources ?? {}, model));
    const isWanted = row.reject === last?.reject ? hasNewModel : isLater;
    if (last === undefined || (row === there.at(-1) && isWanted)) reports.add(row);
  }
}
