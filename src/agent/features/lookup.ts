/** The features `lookup` and `dummy`, which read a field through a table in the card's `parameters`. */
import { PqError } from '../../common/errors.ts';
import { namedValue } from '../../protocol/named-value.ts';
import { Unusable } from '../../records/values.ts';
import type { Feature } from './feature.ts';

const UNKNOWN = new Unusable('has a value that the model was not trained on');
const NO_BIN = new Unusable('lies in no bin of the card: save the model again, with rows at the edges of its bins');

/** JSON has no NaN, so null stands for a missing value. */
interface Table {
  readonly keys: readonly (string | number)[];
  /** If present, each key begins a range of numbers that ends here. */
  readonly ends?: readonly number[];
  readonly values?: readonly (number | null)[];
  readonly otherwise?: number | null;
}

interface Index extends Table {
  readonly places: ReadonlyMap<unknown, number>;
  readonly categories: readonly string[];
}

/** All dummies of a field share one index, so that the field is read once. */
const indexes = new WeakMap<Table, Index>();

/** Each takes the path of its field, its quoted argument and the card's parameters. They throw `MODEL_FEATURE`. */
export const TABLE_FEATURES: Readonly<Record<string, (path: string, text: string, parameters: unknown) => Feature>> = {
  lookup(path, name, parameters) {
    const index = indexOf(parameters, name);
    const { values = refuse(name) } = index;
    return featureOf(path, index, (place) => values[place] ?? Number.NaN);
  },
  dummy(path, category, parameters) {
    const name = `dummies of ${path}`;
    const index = indexOf(parameters, name);
    const own = index.places.get(category.replaceAll("''", "'")) ?? refuse(name);
    return featureOf(path, index, (place) => Number(place === own));
  },
};

function featureOf(path: string, index: Index, valueAt: (place: number) => number): Feature {
  const { keys, ends, places, categories, otherwise } = index;
  return {
    subject: path,
    fields: [{ path, wants: typeof keys[0] === 'string' ? 'text' : 'number', isOptional: false, categories }],
    valueOf: ([value]) => {
      const place =
        places.get(value) ?? ends?.findIndex((end, i) => Number(keys[i]) <= Number(value) && Number(value) <= end);
      if (place !== undefined && place >= 0) return valueAt(place);
      if (otherwise === undefined) return ends === undefined ? UNKNOWN : NO_BIN;
      return otherwise ?? Number.NaN;
    },
  };
}

function indexOf(parameters: unknown, name: string): Index {
  const table = namedValue(parameters, [name]) as Table;
  if (!indexes.has(table)) {
    if (!isValid(table ?? {})) refuse(name);
    const places = new Map(table.keys.map((key, place) => [key, place]));
    const categories = (table.ends ?? table.keys).map(String);
    indexes.set(table, { ...table, places, categories });
  }
  return indexes.get(table)!;
}

function isValid({ keys, ends, values, otherwise = null }: Table): boolean {
  const isValue = (value: unknown): boolean => value === null || Number.isFinite(value);
  const fits = (list: unknown, holds: (each: unknown) => boolean): boolean =>
    list === undefined || (Array.isArray(list) && list.length === keys.length && list.every(holds));
  const hasKeys = Array.isArray(keys) && (keys.every(Number.isFinite) || keys.every((key) => typeof key === 'string'));
  return hasKeys && fits(ends, Number.isFinite) && fits(values, isValue) && isValue(otherwise);
}

function refuse(name: string): never {
  const message = `The card's "parameters" have no fitting table ${JSON.stringify(name)}: see docs/reference/features.md.`;
  throw new PqError('MODEL_FEATURE', message, { name });
}
