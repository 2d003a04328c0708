/** Derives the schema of the records that members exchange from that of the plain records. */
import { MASK_FIELD } from '../app/masked-format.ts';
import { PqError } from '../common/errors.ts';
import { isJsonObject, parseJson } from '../common/json.ts';
import { namedValue } from '../protocol/named-value.ts';
import { stepsOfPointer } from './declared-fields.ts';
import type { Mask } from './mask.ts';
import { type RecordSchema, schemaOf } from './schema.ts';
import type { Data } from './values.ts';

type ObjectPart = Data & { readonly required: string[]; readonly properties: Record<string, unknown> };

const objectPart = (): ObjectPart => ({ type: 'object', additionalProperties: false, required: [], properties: {} });

/** Throws `CONFIG_MASK` if the mask does not fit the plain schema. */
export async function maskedSchemaOf(plain: RecordSchema, mask: Mask): Promise<RecordSchema> {
  const root = objectPart();
  for (const path of [...mask.modes.keys()].sort()) {
    const leaf = leafOf(plain, mask, path);
    const steps = path.split('.');
    const along = steps.map((_, i) => plain.fields.get(steps.slice(0, i + 1).join('.'))!);
    const lastUnsure = along.findLastIndex(
      ({ isRequired, types }) => !isRequired || (types.includes('object') && types.length > 1),
    );
    let holder = root;
    for (const [i, step] of steps.entries()) {
      if (i > lastUnsure && !holder.required.includes(step)) holder.required.push(step);
      holder.properties[step] ??= i === steps.length - 1 ? leaf : objectPart();
      holder = holder.properties[step] as ObjectPart;
    }
  }
  root.properties[MASK_FIELD] = { type: 'string' };
  root.required.push(MASK_FIELD);
  const masked = await schemaOf(withReferredParts(root, plain.document));
  const breachOf: RecordSchema['breachOf'] = (data) =>
    masked
      .breachOf(data)
      ?.replace(
        /must match pattern "\^\(all-(\w+)-.*/,
        'is not masked with the shared secret $1, or has other names or exact',
      );
  const plainBreachOf: RecordSchema['breachOf'] = (data) =>
    plain.breachOf(data)?.replace(/^"(?:\\.|[^"\\])*"|^\S+/, (path) => withoutMapKeys(plain, path));
  return { ...masked, breachOf, mask, plain: { ...plain, breachOf: plainBreachOf } };
}

/** Ends the path of a breach at the key of an inner map, which may be a hidden id. The path may be in quotes. */
function withoutMapKeys({ fields }: RecordSchema, path: string): string {
  const steps = path.replace(/^"|"$/g, '').split('.');
  let field = fields.get(steps[0]!);
  for (let i = 1; i < steps.length && !(field?.isClosed && !field.inner.has(steps[i]!)); i++) {
    field = field?.types.includes('object') ? field.inner.get(steps[i]!) : field?.rest;
    if (field === undefined) return `${steps.slice(0, i).join('.')}.*`;
  }
  return path;
}

function leafOf({ document, fields }: RecordSchema, mask: Mask, path: string): unknown {
  const refuse = (problem: string): never => {
    throw new PqError('CONFIG_MASK', `The mask of ${mask.kind} names ${path}, which ${problem}.`, { path });
  };
  const steps = path.split('.');
  const mode = mask.modes.get(path)!;
  const { types } = fields.get(path) ?? refuse('its schema does not declare: check the spelling');
  if (steps.some((step) => step === MASK_FIELD || step in Object.prototype)) refuse('is a reserved name: rename it');
  if (types.includes('object')) refuse('may be an object: name the fields inside of it, or declare another type');
  const part =
    partAt(document, steps, 'all') ??
    partAt(document, steps, 'declaring') ??
    refuse('has a dot in its name: declare it as a field inside of an object');
  if (mode === 'open') return part;
  if (types.includes('array')) refuse('may be a list: only a text or a number has a pseudonym');
  const type = types.includes('null') ? ['string', 'null'] : 'string';
  return { type, pattern: `^(${mask.pseudonymKey(mode, path).prefix}[A-Za-z0-9_-]{22})?$` };
}

const referredBy = (document: Data, reference: string): unknown =>
  namedValue(document, stepsOfPointer(decodeURIComponent(reference)));

/**
 * The constraints that a field has in every record; undefined if it has none. `choices` says which choices of a union count: all, or only
 * those that declare the field.
 */
function partAt(document: Data, path: readonly string[], choices: 'all' | 'declaring'): unknown {
  const joined = (keyword: string, parts: unknown[]): unknown => (parts.length > 1 ? { [keyword]: parts } : parts[0]);
  // The recursion is as deep as the operator's schema. The result is false for a part that cannot have the field.
  const visit = (part: unknown, [name, ...rest]: readonly string[], around: readonly unknown[]): unknown => {
    if (name === undefined || part === false) return part;
    if (!isJsonObject(part) || around.includes(part)) return undefined;
    if (![part.type ?? 'object'].flat().includes('object')) return false;
    const beside = (each: unknown): unknown => visit(each, [name, ...rest], [...around, part]);
    const either = (union: unknown[]): unknown => {
      const possible = union.map(beside).filter((each) => (choices === 'all' ? each !== false : each));
      return possible.includes(undefined) ? undefined : joined('anyOf', possible);
    };
    const others = part.patternProperties === undefined ? part.additionalProperties : undefined;
    const all = [
      visit(namedValue(part, ['properties', name]) ?? others, rest, []),
      typeof part.$ref === 'string' ? beside(referredBy(document, part.$ref)) : undefined,
      ...((part.allOf ?? []) as unknown[]).map(beside),
      ...[part.anyOf, part.oneOf].filter(Array.isArray).map(either),
    ];
    return all.includes(false) ? false : joined('allOf', all.filter(isJsonObject));
  };
  return visit(document, path, []) || undefined;
}

/** Copies only the parts that open fields refer to. The others may list hidden values. */
function withReferredParts(root: Data, document: Data): Data {
  const references: string[] = [];
  const renamed = (keyword: string, value: unknown): unknown => {
    if (keyword !== '$ref' || typeof value !== 'string') return value;
    if (!references.includes(value)) references.push(value);
    return `#/$defs/part${references.indexOf(value)}`;
  };
  const copyOf = (part: unknown): Data => parseJson(JSON.stringify(part, renamed)) as Data;
  const copy = copyOf({ $schema: document.$schema, ...root });
  const $defs: Record<string, Data> = {};
  // The loop also visits the entries that are added while it runs.
  for (const [i, reference] of references.entries()) $defs[`part${i}`] = copyOf(referredBy(document, reference));
  return references.length === 0 ? copy : { ...copy, $defs };
}
