/** Lists the fields that a JSON Schema declares, with their types. The list types tables and amounts, and checks a policy. */
import { PqError } from '../common/errors.ts';
import { isJsonObject } from '../common/json.ts';
import { namedValue } from '../protocol/named-value.ts';
import { type Spelling, spelt } from './spellings.ts';
import type { Data } from './values.ts';

/** Parts of a schema that are visited, with each reference counted wherever it is used. */
const MAX_PARTS = 100_000;
/** A pattern is tried on these amounts. The index is the number of decimal places. */
const AMOUNTS = Array.from({ length: 19 }, (_, places) => (1).toFixed(places));
const BOUND = /^(?:m(?:in|ax)imum|exclusiveM(?:in|ax)imum|multipleOf)$/;
const ALL_TYPES = ['number', 'integer', 'string', 'boolean', 'object', 'array', 'null'] as const;
export type JsonType = (typeof ALL_TYPES)[number];

export interface DeclaredField {
  /** The types that it may have. `number` always comes with `integer`. */
  readonly types: readonly JsonType[];
  /** Such as `date-time`. */
  readonly format: string | undefined;
  /** Present for an amount that may come as text: the fewest digits that it needs behind its point. */
  readonly decimalPlaces?: number | undefined;
  /** True for "a number within bounds, or any text". A text such as `90,000` escapes these bounds. */
  readonly hasUnboundedText?: boolean | undefined;
  /** True if the schema names a number below zero, as a bound or as a value. */
  readonly isSigned: boolean;
  /** True if the object around it must have it. */
  readonly isRequired: boolean;
  /** True for an object that may have only declared fields. */
  readonly isClosed: boolean;
  /** As `isClosed`, but also true if some choice or `unevaluatedProperties` forbids other fields. */
  readonly forbidsOthers?: boolean | undefined;
  readonly inner: ReadonlyMap<string, DeclaredField>;
  /** The elements of a list, or the fields of an object that `inner` does not name. */
  readonly rest?: DeclaredField | undefined;
  /** True if another choice of the schema allows any value here. */
  readonly isOpen?: boolean | undefined;
}

export type DeclaredFields = ReadonlyMap<string, DeclaredField>;

interface Shape extends DeclaredField {
  readonly required: readonly string[];
  readonly inner: ReadonlyMap<string, Shape>;
  readonly rest?: Shape | undefined;
}

/** Generators of schemas write these bounds for any integer. */
const LEAST_INTEGERS = [-(2 ** 31), Number.MIN_SAFE_INTEGER, -(2 ** 63)];

const ANYTHING: Shape = {
  types: ALL_TYPES,
  format: undefined,
  isSigned: false,
  isRequired: false,
  isClosed: false,
  required: [],
  inner: new Map(),
};

/** By path, such as `shop.id`. The empty path is the record itself. The schema must be valid. Throws `SCHEMA_INVALID`. */
export function declaredFields(document: Data): Map<string, DeclaredField> {
  let parts = 0;
  // The recursion is as deep as the operator's schema. `around` ends it where a part refers to itself.
  const shapeOf = (part: unknown, around: readonly unknown[]): Shape => {
    if (++parts > MAX_PARTS)
      throw new PqError('SCHEMA_INVALID', `It has more than ${MAX_PARTS} parts with its references: simplify it.`);
    if (!isJsonObject(part) || around.includes(part)) return part === false ? { ...ANYTHING, types: [] } : ANYTHING;
    const below = (each: unknown): Shape => shapeOf(each, [...around, part]);
    const { $ref, allOf = [], anyOf, oneOf, properties = {}, required = [] } = part;
    const own: Shape = {
      types: typesOf(part),
      format: part.format as string | undefined,
      decimalPlaces: decimalPlacesOf(part),
      hasUnboundedText: hasUnboundedText(part),
      isSigned: isSigned(part),
      isRequired: false,
      isClosed: part.additionalProperties === false && part.patternProperties === undefined,
      forbidsOthers: (part.additionalProperties ?? part.unevaluatedProperties) === false && !part.patternProperties,
      required: required as string[],
      inner: new Map(Object.entries(properties as Data).map(([name, each]) => [name, below(each)])),
      rest: restOf(part)
        .map(below)
        .reduce<Shape | undefined>((all, each) => (all ? either(all, each) : each), undefined),
    };
    return [
      ...(typeof $ref === 'string' ? [below(namedValue(document, stepsOfPointer(decodeURIComponent($ref))))] : []),
      ...(allOf as unknown[]).map(below),
      ...[anyOf, oneOf].flatMap((choices) => (Array.isArray(choices) ? choices.map(below).reduce(either) : [])),
    ].reduce(both, own);
  };
  return byPath(shapeOf(document, []));
}

/** The fields of the items of a list, as if each item were a record. Undefined if the schema names none. */
export function declaredItems(fields: DeclaredFields, list: string): DeclaredFields | undefined {
  const item = declaredAt(fields, list)?.rest;
  return item?.inner.size ? byPath(item as Shape) : undefined;
}

function byPath(root: Shape): Map<string, DeclaredField> {
  const shapes = new Map([['', root]]);
  // The loop also visits the entries that are added while it runs.
  for (const [path, { inner, required }] of shapes) {
    for (const [name, shape] of inner) {
      if (name === '') continue;
      shapes.set(path === '' ? name : `${path}.${name}`, { ...shape, isRequired: required.includes(name) });
    }
  }
  return shapes;
}

/** The parts that describe the elements of a list, or the values of a map. */
function restOf({ prefixItems, items, patternProperties, additionalProperties, properties }: Data): unknown[] {
  if (isJsonObject(patternProperties)) return [...Object.values(patternProperties), additionalProperties ?? true];
  if (additionalProperties === true && properties === undefined) return [true];
  return prefixItems ? [] : [items, additionalProperties].filter(isJsonObject).slice(0, 1);
}

/** Also finds an element of a list, a value of a map, and a field whose name a library has changed. */
export function declaredAt(fields: DeclaredFields, path: string, spelling?: Spelling): DeclaredField | undefined {
  const named =
    fields.get(path) ?? (spelling && fields.entries().find(([name]) => spelt(name, spelling) === path)?.[1]);
  if (named !== undefined) return named;
  let field = fields.get('');
  for (const step of path.split('.')) {
    // A record that takes any further field, and a list, do not make a misspelt name right.
    const isMap = field?.types.includes('object') && field !== fields.get('');
    field = field?.inner.get(step) ?? (isMap || /^(?:\d+|\*)$/.test(step) ? field?.rest : undefined);
  }
  return field;
}

/** The names in a JSON pointer, such as `/shop/id`. */
export function stepsOfPointer(pointer: string): string[] {
  const steps = pointer.split('/').slice(1);
  return steps.map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

function typesOf({ type, nullable, enum: values, const: only }: Data): JsonType[] {
  const listed = (only === undefined ? values : [only]) as unknown[] | undefined;
  const typeOf = (value: unknown): string => (value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value);
  const named: unknown[] = [type ?? listed?.map(typeOf) ?? ALL_TYPES, nullable === true ? 'null' : []].flat();
  return ALL_TYPES.filter((each) => named.includes(each) || (each === 'integer' && named.includes('number')));
}

export function fitsPattern({ pattern = '' }: Data, text: string): boolean {
  try {
    return new RegExp(pattern as string).test(text);
  } catch {
    // Only RE2 reads this pattern, so it tells nothing about amounts.
    return true;
  }
}

function decimalPlacesOf(part: Data): number | undefined {
  const fits = (text: string): boolean => fitsPattern(part, text);
  const fraction = part.pattern === undefined ? undefined : AMOUNTS.slice(1).find(fits);
  if (fraction !== undefined && ![',', '-', 'a', '.0.'].some((other) => fits(fraction.replace('.', other))))
    return AMOUNTS.findIndex(fits);
  return part.format === 'decimal' || [part.type].flat().includes('number') ? 0 : undefined;
}

function hasUnboundedText({ anyOf, oneOf }: Data): boolean {
  const choices = [anyOf ?? oneOf].flat().filter(isJsonObject);
  const [number, other] = choices.filter(({ type }) => type === 'number');
  const isBounded = other === undefined && Object.keys(number ?? {}).some((keyword) => BOUND.test(keyword));
  return (
    isBounded &&
    choices.some((each) => each.type === 'string' && !(each.enum ?? each.const ?? each.pattern ?? each.format))
  );
}

function isSigned({ minimum, exclusiveMinimum, const: only, enum: listed }: Data): boolean {
  const stated = [minimum, exclusiveMinimum, only, listed].flat();
  return stated.some((value) => typeof value === 'number' && value < 0 && !LEAST_INTEGERS.includes(value));
}

function both(one: Shape, other: Shape): Shape {
  return {
    types: one.types.filter((type) => other.types.includes(type)),
    format: one.format ?? other.format,
    decimalPlaces: one.decimalPlaces ?? other.decimalPlaces,
    forbidsOthers: one.forbidsOthers || other.forbidsOthers,
    hasUnboundedText: one.hasUnboundedText || other.hasUnboundedText,
    isSigned: one.isSigned || other.isSigned,
    isRequired: false,
    isClosed: one.isClosed || other.isClosed,
    required: [...one.required, ...other.required],
    inner: joined(one, other, both),
    isOpen: one.isOpen || other.isOpen,
    rest: one.rest && other.rest ? both(one.rest, other.rest) : (one.rest ?? other.rest),
  };
}

function either(one: Shape, other: Shape): Shape {
  const holders = [one, other].filter(({ types }) => types.includes('object') || types.includes('array'));
  // The limits of a number also hold for its text.
  const objects = [one, other].filter(({ types }) => types.includes('object'));
  return {
    types: ALL_TYPES.filter((type) => one.types.includes(type) || other.types.includes(type)),
    format: one.format ?? other.format,
    decimalPlaces: one.decimalPlaces ?? other.decimalPlaces,
    forbidsOthers: one.forbidsOthers || other.forbidsOthers,
    hasUnboundedText: one.hasUnboundedText || other.hasUnboundedText,
    isSigned: one.isSigned || other.isSigned,
    isRequired: false,
    isClosed: objects.length > 0 && objects.every(({ isClosed }) => isClosed),
    required: objects[0]?.required.filter((name) => objects.at(-1)!.required.includes(name)) ?? [],
    inner: new Map(
      Array.from(joined(one, other, either), ([name, shape]) => [
        name,
        objects.some((each) => !each.isClosed && !each.inner.has(name)) ? { ...shape, isOpen: true } : shape,
      ]),
    ),
    rest:
      holders.length > 0 && holders.every(({ rest }) => rest)
        ? holders.map(({ rest }) => rest!).reduce(either)
        : undefined,
    isOpen: one.isOpen || other.isOpen,
  };
}

function joined(one: Shape, other: Shape, join: typeof both): Shape['inner'] {
  const inner = new Map(one.inner);
  for (const [name, shape] of other.inner) inner.set(name, inner.has(name) ? join(inner.get(name)!, shape) : shape);
  return inner;
}

const TYPE_WORDS: Readonly<Record<JsonType, string>> = {
  number: 'a number',
  integer: 'a whole number',
  string: 'text',
  boolean: 'true or false',
  object: 'an object',
  array: 'a list',
  null: 'null',
};

/** Such as `a number or null`. */
export function typesText(types: readonly JsonType[]): string {
  const named = types.filter((type) => type !== 'integer' || !types.includes('number'));
  return [...new Set(named)].map((type) => TYPE_WORDS[type]).join(' or ') || 'absent';
}
