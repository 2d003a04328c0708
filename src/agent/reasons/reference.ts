/** The usual record that a model's reasons are measured against. It is made once from approved records, and then stays as it is. */
import type { Field } from '../../records/fields.ts';
import { hashOfJson } from '../../records/json-hash.ts';
import { decimalOf, isAbsent } from '../../records/values.ts';
import { type Data, leafAt, leavesOf, plainName, withLeaf } from './leaves.ts';

/** Number of approved records that a reference is made from, at most. */
export const REFERENCE_RECORDS = 100;
/** A reference outlives its records. So a text that fewer of them have, such as a name, is replaced by {@link NO_TEXT}. */
const MIN_TEXT_COUNT = 3;
const NO_TEXT = '-';

export interface Reference {
  readonly data: Data;
  /** The number of approved records that it was made from. */
  readonly records: number;
}

/** References by a key of 32 hex digits. */
export interface ReferenceStore {
  get(key: string): Reference | undefined;
  set(key: string, reference: Reference): unknown;
}

export class References {
  readonly #store: ReferenceStore;
  readonly #approvedOf: (kind: string) => readonly Data[];
  readonly #audience: readonly string[];

  /** `audience`: a name for readers who may see only some records. They share no reference with others. */
  constructor(store: ReferenceStore, approvedOf: (kind: string) => readonly Data[], audience?: string) {
    this.#audience = audience === undefined ? [] : [audience];
    this.#store = store;
    this.#approvedOf = approvedOf;
  }

  /** Models that read the same fields of a kind share their reference. Undefined until a record of the kind is approved. */
  of(kind: string, read: readonly Field[] | undefined): Reference | undefined {
    const paths = read && [...new Set(read.map(({ path }) => path))].sort();
    const key = hashOfJson('sha256', [kind, paths, ...this.#audience]).slice(0, 32);
    const kept = this.#store.get(key);
    if (kept !== undefined) return kept;
    const approved = this.#approvedOf(kind);
    if (approved.length === 0) return undefined;
    const reference = { data: usualRecord(approved, read), records: approved.length };
    this.#store.set(key, reference);
    return reference;
  }
}

/** Each field has its median, or its most common value. A field that most records lack is absent. */
function usualRecord(approved: readonly Data[], read: readonly Field[] | undefined): Data {
  return leavesOf(approved, read).reduce((usual: Data, steps) => {
    const values = approved.map((data) => leafAt(data, steps)).filter((value) => !isAbsent(value));
    if (2 * values.length < approved.length) return usual;
    const name = plainName(steps.join('.'));
    const { categories = [], wants, shape } = read?.find(({ path }) => plainName(path) === name) ?? {};
    const typed = wants === 'number' ? values.map((value) => decimalOf(value) ?? value) : values;
    return withLeaf(usual, steps, shape ? usualList(typed, shape.length) : usualValue(typed, categories));
  }, {});
}

/** A list of the median length, with the median of each place. A model could not read the empty list that stands for other lists. */
function usualList(values: readonly unknown[], depth: number): unknown {
  const lists = values.filter(Array.isArray).sort((a, b) => a.length - b.length);
  if (depth === 0 || lists.length === 0) return usualValue(values, []);
  const valuesAt = (place: number): unknown[] => lists.flatMap((list) => list.slice(place, place + 1));
  return lists[(lists.length - 1) >> 1]!.map((_, place) => usualList(valuesAt(place), depth - 1));
}

function usualValue(values: readonly unknown[], categories: readonly unknown[]): unknown {
  if (values.every((value) => typeof value === 'number'))
    return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1];
  const groups = [...Map.groupBy(values, (value) => JSON.stringify(value)).values()];
  const common = groups.reduce((most, group) => (group.length > most.length ? group : most));
  const [value] = common;
  if (common.length >= MIN_TEXT_COUNT || categories.includes(value)) return value;
  if (typeof value === 'string') return NO_TEXT;
  return typeof value === 'object' ? [] : value;
}
