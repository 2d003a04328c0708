/** Checks the rows of a table against their schema, column by column. As in `row-schema.ts`, the library decides about a doubtful row. */
import { isJsonObject } from '../common/json.ts';
import { TAG } from '../kernels/record-scan.ts';
import type { FlatBlock, FlatFields } from './flat-fields.ts';
import { fieldPartsOf, hasOnly, type Part, rootOf, valueCheck } from './row-schema.ts';
import type { RecordSchema } from './schema.ts';
import type { Data } from './values.ts';
import { at, forRowsWith } from './vector.ts';

interface Leaf {
  readonly place: number;
  readonly part: Part;
  isOptional: boolean;
}

/** The function that it returns gives 1 for each doubtful row of a block with these fields, and 0 for the others. */
export function blockCheckOf(schema: RecordSchema, { places }: FlatFields): (block: FlatBlock) => Uint8Array {
  const leaves = schema.breachOf === schema.breachOfDocument ? leavesOf(schema, rootOf(schema), places) : undefined;
  const checks = leaves?.map((leaf) => columnCheck(schema, leaf));
  return (block) => {
    const doubtful = new Uint8Array(block.count).fill(Number(checks === undefined));
    for (const check of checks ?? []) check(block, doubtful);
    return doubtful;
  };
}

/** The columns inside of an object. The recursion is as deep as a record. */
function leavesOf(schema: RecordSchema, object: Part, places: Data): Leaf[] | undefined {
  const parts = fieldPartsOf(schema, object, Object.keys(places));
  const leaves = Object.values(places).map((place, i): Leaf[] | undefined => {
    const part = parts?.[i];
    if (part === undefined) return undefined;
    if (typeof place === 'number') return [{ place, part, isOptional: part.isOptional }];
    const inner = leavesOf(schema, part, place as Data);
    // A row without any of these columns lacks the object too.
    if (!part.isOptional && inner?.every(({ isOptional }) => isOptional)) inner[0]!.isOptional = false;
    return inner;
  });
  return parts && leaves.every((each) => each !== undefined) ? leaves.flat() : undefined;
}

function columnCheck(
  schema: RecordSchema,
  { place, part, isOptional }: Leaf,
): (block: FlatBlock, doubtful: Uint8Array) => void {
  const check = valueCheck(schema, part, { slot: 0, members: undefined });
  let value: unknown;
  const cell = { tagAt: () => tagOf(value), scalarAt: () => value as string, isEmptyTextAt: () => value === '' };
  const isDoubtful = (each: unknown): boolean => {
    value = each;
    return each === undefined ? !isOptional : !check(cell);
  };
  const takesAnyNumber = isJsonObject(part.content) && hasOnly(part.content, ['type']) && !isDoubtful(0.5);
  return (block, doubtful) => {
    const vector = block.vector(place);
    if (takesAnyNumber || vector.numbers.length === 0)
      forRowsWith(vector, isDoubtful, (row) => doubtful.fill(1, row, row + 1));
    else for (let row = 0; row < doubtful.length; row++) if (isDoubtful(at(vector, row))) doubtful[row] = 1;
  };
}

function tagOf(value: unknown): number {
  if (typeof value === 'string') return TAG.TEXT;
  if (typeof value === 'number') return TAG.NUMBER;
  if (typeof value === 'boolean') return value ? TAG.TRUE : TAG.FALSE;
  return value === null ? TAG.NULL : Array.isArray(value) ? TAG.LIST : TAG.OBJECT;
}
