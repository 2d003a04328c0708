/** Labelled items that a member keeps to itself. Only gradients of them leave the machine, but gradients can reveal the items. */

import type { Source } from '../../app/learning/agreed-features.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { ANY_KIND, KIND_NAME } from '../../records/proposals.ts';
import { SourceReader } from './source-reader.ts';

/** A labelled item. */
export interface TrainingItem {
  readonly kind: string;
  readonly data: Readonly<Record<string, unknown>>;
  /** True if it should be rejected. */
  readonly reject: boolean;
}

export interface LabelledRow {
  readonly source: Source;
  readonly reject: boolean;
  /** With privacy: a hash of all data of its record, which tells it from other records with the same source. */
  readonly fingerprint?: string | undefined;
}

/** How rows are taken in. */
interface Intake {
  /** Is called once with each new row. */
  readonly isHeldOut: (row: LabelledRow, isReported: boolean) => boolean;
  readonly fingerprintOf?: (data: TrainingItem['data']) => string;
}

/** Rows that are kept of each model and part. */
export const MAX_ROWS = 50_000;
/** One row in so many is held out: it judges learned states, and no model learns from it. */
export const HELD_OUT = 5;

/** The rows of one model. */
export class PrivateLabels {
  readonly #spec: SharedModelSpec;
  readonly #sources: SourceReader;
  readonly #learn = new Newest<LabelledRow>(MAX_ROWS);
  readonly #judge = new Newest<LabelledRow>(MAX_ROWS);
  /** Rows of proposals that people have labelled, by the id of the proposal. */
  readonly #reported = new BoundedMap<string, { readonly source: Source; reject: boolean }>(MAX_ROWS);
  readonly #intake: Intake;
  #changes = 0;

  /** By default, every fifth row of each label is held out, so that a rare label gets its share. */
  constructor(spec: SharedModelSpec, intake: Intake = { isHeldOut: everyFifth() }) {
    this.#intake = intake;
    this.#spec = spec;
    this.#sources = new SourceReader(spec.features);
  }

  /** Rows to learn from. */
  get learn(): readonly LabelledRow[] {
    return this.#learn.items;
  }

  /** Rows to judge learned states by. */
  get judge(): readonly LabelledRow[] {
    return this.#judge.items;
  }

  /** Number of labels given and changed so far. It tells whether there is something new to learn. */
  get changes(): number {
    return this.#changes;
  }

  /** The values that the model reads from an item. Null if the model judges another kind, or if it cannot read the item. */
  read({ kind, data }: Pick<TrainingItem, 'kind' | 'data'>): Source | null {
    const isJudged = this.#spec.kind === ANY_KIND ? KIND_NAME.test(kind) : kind === this.#spec.kind;
    return isJudged ? this.#sources.read({ kind, data, text: '' }) : null;
  }

  /** Keeps an item. Returns the part that it was added to; null if the model cannot {@link read} it. */
  add(item: TrainingItem): 'learn' | 'judge' | null {
    const source = this.read(item);
    if (source === null) return null;
    return this.#keep({ source, reject: item.reject, fingerprint: this.#intake.fingerprintOf?.(item.data) });
  }

  /** Keeps the label of a proposal, as {@link add} does. If the proposal has a label already, the new one replaces it, and the result is null. */
  report(id: string, source: Source, reject: boolean, fingerprint?: string): 'learn' | 'judge' | null {
    const known = this.#reported.get(id);
    if (known !== undefined) {
      if (known.reject !== reject) this.#changes++;
      known.reject = reject;
      return null;
    }
    const row = { source, reject, fingerprint };
    this.#reported.set(id, row);
    return this.#keep(row, true);
  }

  #keep(row: LabelledRow, isReported = false): 'learn' | 'judge' {
    this.#changes++;
    const part = this.#intake.isHeldOut(row, isReported) ? 'judge' : 'learn';
    (part === 'judge' ? this.#judge : this.#learn).add(row);
    return part;
  }
}

/** Reported rows are counted apart. A start brings them before a table's rows, and must hold out the same ones as before. */
function everyFifth(): Intake['isHeldOut'] {
  const added = [0, 0, 0, 0];
  return ({ reject }, isReported) => ++added[Number(reject) + 2 * Number(isReported)]! % HELD_OUT === 0;
}

/** The items that were added last, oldest first. */
class Newest<Item> {
  readonly #ring: Item[] = [];
  readonly #most: number;
  #added = 0;

  constructor(most: number) {
    this.#most = most;
  }

  get items(): readonly Item[] {
    const oldest = this.#added <= this.#most ? 0 : this.#added % this.#most;
    return oldest === 0 ? this.#ring : this.#ring.slice(oldest).concat(this.#ring.slice(0, oldest));
  }

  add(item: Item): void {
    this.#ring[this.#added++ % this.#most] = item;
  }
}
