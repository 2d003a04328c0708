/** A list in a record, such as a customer's history, that fills a whole input of a model. */
import { type Field, type ListShape, shapeText } from '../../records/fields.ts';
import { isScalar, Unusable } from '../../records/values.ts';
import type { InputSlot } from './extractor.ts';
import { type Feature, numberFeature, TRANSFORMATION_CALL } from './feature.ts';

/** So many inputs of a fixed shape are tried as lists, in every combination. */
const MAX_FIXED_LISTS = 8;

/** The numbers of nested lists in their order, and the length of each level. */
export class WholeList {
  readonly dims: readonly number[];
  readonly numbers: Float64Array;

  constructor(dims: readonly number[], numbers: Float64Array) {
    this.dims = dims;
    this.numbers = numbers;
  }

  /** The numbers as one flat list of JSON. */
  toString(): string {
    return `[${this.numbers.join()}]`;
  }
}

/**
 * The inputs that each take one field as a list, so that the number of features fits. An open input always does then. Of the others,
 * those with more axes come first. Empty if no choice fits.
 */
export function listSlotsOf(names: readonly string[], slots: readonly InputSlot[]): InputSlot[] {
  const shaped = slots.filter(({ shape, width }) => shape !== undefined && width !== 1);
  const open = shaped.filter(({ width }) => width === null);
  const fixed = shaped.filter(({ width }) => width !== null).sort((a, b) => b.shape!.length - a.shape!.length);
  const tried = fixed.slice(0, MAX_FIXED_LISTS);
  for (let choice = 0; choice < 2 ** tried.length; choice++) {
    const lists = [...open, ...tried.filter((_, i) => (choice >> i) & 1)];
    if (fits(names, slots, lists)) return lists;
  }
  return [];
}

function fits(names: readonly string[], slots: readonly InputSlot[], lists: readonly InputSlot[]): boolean {
  let next = 0;
  for (const slot of slots) {
    if (lists.includes(slot) && TRANSFORMATION_CALL.test(names[next] ?? '')) return false;
    next += lists.includes(slot) ? 1 : (slot.width ?? 1);
  }
  return next === names.length;
}

/** An input whose only axis is open may also be that of a model with one feature. */
export const takesOneNumber = (shape: ListShape): boolean => shape.length === 1 && shape[0] === null;

export function listFeature(name: string, shape: ListShape): Feature {
  const field: Field = { ...numberFeature(name).fields[0]!, wants: takesOneNumber(shape) ? 'number' : 'value', shape };
  const misfit = new Unusable(`must be ${shapeText(shape)}`);
  return { fields: [field], valueOf: ([value]) => wholeList(isScalar(value) ? [value] : value, shape) ?? misfit };
}

/** Undefined unless the value has this shape. Nothing is cut or padded, so the model reads all of it. */
function wholeList(value: unknown, shape: ListShape): WholeList | undefined {
  const dims: number[] = [];
  let level = [value];
  for (const size of shape) {
    if (!level.every(Array.isArray)) return undefined;
    const length = size ?? level[0]!.length;
    if (length === 0 || level.some((list) => list.length !== length)) return undefined;
    dims.push(length);
    level = level.flat();
  }
  const numbers = Float64Array.from(level, (each) => (isScalar(each) ? Number(each) : Number.NaN));
  return numbers.every(Number.isFinite) ? new WholeList(dims, numbers) : undefined;
}
