/** The tables of `lookup(field, 'name')`, which give each category of a field a number. A card has them in its `parameters`. */
import { PqError } from '../../errors.ts';
import { namedValue } from '../../protocol/named-value.ts';
import { Unusable } from '../records/values.ts';
import type { Feature } from './feature.ts';

const UNKNOWN = new Unusable('is a category that the model was not trained on');

const isNumbers = (list: unknown): list is number[] => Array.isArray(list) && list.every(Number.isFinite);
const isTexts = (list: unknown): list is string[] =>
  Array.isArray(list) && list.every((each) => typeof each === 'string');

/** Throws `MODEL_FEATURE` if `parameters` has no such table. */
export function lookupFeature(path: string, name: string, parameters: unknown): Feature {
  const { keys, values, otherwise } = (namedValue(parameters, [name]) ?? {}) as Record<string, unknown>;
  // JSON has no NaN, so null stands for a missing value.
  const isValue = (value: unknown): boolean => value === null || Number.isFinite(value);
  const hasValues = Array.isArray(values) && [...values, otherwise ?? null].every(isValue);
  if (!(isTexts(keys) || isNumbers(keys)) || !hasValues || keys.length !== values.length) {
    const message = `The card's "parameters" must have a table ${JSON.stringify(name)}, such as {"keys": ["car", "house"], "values": [0, 1]}.`;
    throw new PqError('MODEL_FEATURE', message, { name });
  }
  const table = new Map<unknown, number>(keys.map((key, i) => [key, values[i] ?? Number.NaN]));
  const unknown = otherwise === undefined ? UNKNOWN : (otherwise ?? Number.NaN);
  return {
    fields: [{ path, wants: isTexts(keys) ? 'text' : 'number', isOptional: false, categories: keys.map(String) }],
    valueOf: ([value]) => table.get(value) ?? unknown,
  };
}
