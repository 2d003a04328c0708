/**
 * Checks a scanned record against its schema, without parsing it. It only ever says that a record surely fits. For all others, the library
 * decides and names the breach.
 */

import { isJsonObject } from '../common/json.ts';
import { TAG } from '../kernels/record-scan.ts';
import { namedValue } from '../protocol/named-value.ts';
import { stepsOfPointer } from './declared-fields.ts';
import type { LayoutName, RecordLayout } from './record-layout.ts';
import type { ScannedRecord } from './scanned-record.ts';
import type { RecordSchema } from './schema.ts';
import type { Data } from './values.ts';

export type RowCheck = (record: ScannedRecord) => boolean;
/** The checks of this file need no more of a record. */
type SlotCheck = (record: Pick<ScannedRecord, 'tagAt' | 'scalarAt' | 'isEmptyTextAt'>) => boolean;

/** Keywords that restrict no record. */
const NOTES = /^(?:title|description|default|examples?|deprecated|\$comment|\$defs|definitions|\$schema|x-.*)$/s;
const OBJECT_KEYWORDS = ['type', 'properties', 'required', 'additionalProperties'];
const BOUNDS = ['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum'];
const UNSURE: SlotCheck = () => false;

/** A part of a schema, and the steps to it from the root. */
export interface Part {
  readonly content: unknown;
  readonly steps: readonly string[];
}

export function rowCheckOf(schema: RecordSchema, layout: RecordLayout): RowCheck {
  return objectCheck(schema, rootOf(schema), layout.members);
}

export function rootOf(schema: RecordSchema): Part {
  const { $id: _, ...content } = schema.document;
  // A further `$id` would change the meaning of references below it.
  return { content: JSON.stringify(content).includes('"$id"') ? undefined : content, steps: [] };
}

export function hasOnly(content: Data, keywords: readonly string[]): boolean {
  return Object.keys(content).every((keyword) => keywords.includes(keyword) || NOTES.test(keyword));
}

function allows({ type }: Data, name: string): boolean {
  return type === undefined || [type].flat().includes(name);
}

/** Follows one reference, as Pydantic writes it for a nested model. */
function referredBy(schema: RecordSchema, part: Part): Part {
  const { content } = part;
  if (!isJsonObject(content) || typeof content.$ref !== 'string' || !hasOnly(content, ['$ref'])) return part;
  const steps = stepsOfPointer(decodeURIComponent(content.$ref));
  return { content: namedValue(schema.document, steps), steps };
}

/** The part for each field of an object that has at most these names. Undefined if the object needs more than a check of each field. */
export function fieldPartsOf(
  schema: RecordSchema,
  part: Part,
  names: readonly string[],
): (Part & { readonly isOptional: boolean })[] | undefined {
  const { content, steps } = referredBy(schema, part);
  if (!isJsonObject(content) || !allows(content, 'object') || !hasOnly(content, OBJECT_KEYWORDS)) return undefined;
  const { properties = {}, required = [], additionalProperties = true } = content;
  if (!new Set(required as string[]).isSubsetOf(new Set(names))) return undefined;
  return names.map((name) => {
    const own = Object.hasOwn(properties as Data, name)
      ? { content: (properties as Data)[name], steps: [...steps, 'properties', name] }
      : { content: additionalProperties, steps: [...steps, 'additionalProperties'] };
    // The library treats names such as `__proto__` in its own way.
    const content = name in Object.prototype ? undefined : own.content;
    return { content, steps: own.steps, isOptional: !(required as string[]).includes(name) };
  });
}

/** The check of an object whose names are `members`, or undefined if they are not known. The recursion is as deep as a record. */
function objectCheck(schema: RecordSchema, part: Part, members: readonly LayoutName[] | undefined): SlotCheck {
  const parts = fieldPartsOf(schema, part, members?.map(({ name }) => name) ?? []);
  if (parts === undefined) return UNSURE;
  if (members === undefined) return hasOnly(referredBy(schema, part).content as Data, ['type']) ? () => true : UNSURE;
  const checks = parts.map((own, i) => ({
    slot: members[i]!.slot,
    fits: valueCheck(schema, own, members[i]!),
    isOptional: own.isOptional,
  }));
  return (record) => {
    for (const { slot, fits, isOptional } of checks)
      if (record.tagAt(slot) === TAG.MISSING ? !isOptional : !fits(record)) return false;
    return true;
  };
}

export function valueCheck(
  schema: RecordSchema,
  part: Part,
  { slot, members }: Pick<LayoutName, 'slot' | 'members'>,
): SlotCheck {
  const { content } = part;
  if (!isJsonObject(content)) return () => content === true;
  const [fitsObject, fitsScalar] = [objectCheck(schema, part, members), scalarCheck(schema, content, part.steps, slot)];
  const takesList = allows(content, 'array') && hasOnly(content, ['type']);
  return (record) => {
    const tag = record.tagAt(slot);
    return tag < TAG.OBJECT ? fitsScalar(record) : tag === TAG.OBJECT ? fitsObject(record) : takesList;
  };
}

/** Types and bounds are checked in the row. The library gets the single value for all other keywords. */
function scalarCheck(schema: RecordSchema, content: Data, steps: readonly string[], slot: number): SlotCheck {
  const { minLength = 0 } = content;
  const bounds = BOUNDS.flatMap((keyword) => content[keyword] ?? []);
  const hasPlainBounds = bounds.every((bound) => typeof bound === 'number' && !allows(content, 'string'));
  if (!hasPlainBounds || !hasOnly(content, [...OBJECT_KEYWORDS, ...BOUNDS, 'minLength']) || (minLength as number) > 1) {
    const fits = schema.checkOfPart(steps);
    return (record) => fits(record.scalarAt(slot));
  }
  const [least, most, above, below] = BOUNDS.map(
    (keyword, i) => (content[keyword] as number | undefined) ?? (i % 2 === 0 ? -Infinity : Infinity),
  ) as [number, number, number, number];
  const [takesNull, takesTruth, takesText, takesNumber, takesWhole] = [
    'null',
    'boolean',
    'string',
    'number',
    'integer',
  ].map((name) => allows(content, name)) as [boolean, boolean, boolean, boolean, boolean];
  return (record) => {
    const tag = record.tagAt(slot);
    if (tag >= TAG.TEXT) return takesText && !(minLength === 1 && record.isEmptyTextAt(slot));
    if (tag !== TAG.NUMBER) return tag === TAG.NULL ? takesNull : takesTruth;
    const value = record.scalarAt(slot) as number;
    const hasType = takesNumber || (takesWhole && Number.isInteger(value));
    return hasType && value >= least && value <= most && value > above && value < below;
  };
}
