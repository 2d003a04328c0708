/**
 * Reads records for a shared or learned model, where this node scores them or learns from its private labels. The agreed `sourceOf`
 * takes a value as absent if it has another type or too many decimals. Here such a value is used, or the model abstains.
 */

import {
  type FeatureSpec,
  MAX_TEXT,
  numericFields,
  type PlainFeatures,
  type Source,
} from '../../app/learning/agreed-features.ts';
import { type Field, FieldReader, type Row, type Unread } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';

/** The fields of a record that these features read, in the order of a source. */
export function fieldsOf(features: FeatureSpec): Field[] {
  if (features.type === 'joined')
    return features.parts.flatMap(fieldsOf).map((field) => ({ ...field, isOptional: features.parts.length > 1 }));
  if (features.type === 'ngrams') return [{ path: features.field, wants: 'text', isOptional: false }];
  if (features.type === 'categories')
    return [{ path: features.field, wants: 'text', isOptional: false, categories: features.values }];
  return numericFields(features).map(({ name }) => ({ path: name, wants: 'number', isOptional: false }));
}

/** The place of one value in a source. */
interface Slot {
  /** The index of its part in joined features. */
  readonly part: number;
  /** A number is multiplied by this. */
  readonly factor: number;
}

export class SourceReader {
  readonly reader: FieldReader;
  /** See `Model`. It names the absent fields that hardly any record of the first table lacked. */
  readonly absentIn: (item: ProposalData) => string[];
  readonly #slots: readonly Slot[];

  constructor(features: FeatureSpec) {
    const parts = features.type === 'joined' ? features.parts : [features];
    this.#slots = parts.flatMap((spec, part) =>
      (spec.type === 'ngrams' || spec.type === 'categories' ? [{ decimals: 0 }] : numericFields(spec)).map(
        ({ decimals = 0 }) => ({
          part,
          factor: 10 ** decimals,
        }),
      ),
    );
    // An untrained model has no centres, because no table was measured for it.
    const isUsual = (spec: PlainFeatures): boolean =>
      'centres' in spec && !spec.flagsMissing && spec.centres.some(Boolean);
    const usual = parts.filter(isUsual).flatMap(fieldsOf);
    this.reader = new FieldReader(fieldsOf(features), (values) => this.#lacking(values));
    this.absentIn = this.reader.gapsIn(usual.map(({ path }) => path));
  }

  /** The values that the model reads of an item; null if it abstains. */
  read(item: ProposalData): Source | null {
    const values = this.reader.read(item);
    return values && this.sourceOf(values);
  }

  /** True if the model reads only the beginning of one of the item's texts. A category that is unknown either way loses nothing. */
  isPartial(item: ProposalData): boolean {
    const { fields } = this.reader;
    const isCut = (value: Row[number], i: number): boolean =>
      typeof value === 'string' &&
      value.length > MAX_TEXT &&
      (fields[i]!.categories?.includes(value.slice(0, MAX_TEXT)) ?? true);
    return fields.some(({ wants }) => wants === 'text') && this.reader.read(item)?.some(isCut) === true;
  }

  /** Converts the values of {@link reader}; null if the model abstains. */
  sourceOf(values: Row): Source | null {
    if (this.#lacking(values) !== null) return null;
    return values.map((value, i) => {
      if (typeof value === 'string') return value.slice(0, MAX_TEXT);
      if (typeof value !== 'number') return null;
      // All values beyond the last edge give the same row, and edges are safe integers.
      const integer = Math.round(value * this.#slots[i]!.factor);
      return Math.min(Number.MAX_SAFE_INTEGER, Math.max(Number.MIN_SAFE_INTEGER, integer));
    });
  }

  /** A part is read whole or not at all. So an absent field is needed if the record has another field of its part, or no part at all. */
  #lacking(values: Row): Unread | null {
    if (!values.includes(undefined)) return null;
    const begun = new Set(this.#slots.filter((_, i) => values[i] !== undefined).map(({ part }) => part));
    const isNeeded = ({ part }: Slot, i: number): boolean =>
      values[i] === undefined && (begun.size === 0 || begun.has(part));
    return this.reader.fields[this.#slots.findIndex(isNeeded)] ?? null;
  }
}
