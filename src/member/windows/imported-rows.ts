/** Masks and checks imported rows before they are counted or logged. Pseudonyms stay as they are, so the rows may come from another member. */
import { isMaskedKind } from '../../app/masked-format.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Mask } from '../../records/mask.ts';
import { partSchemaOf, sourceSchemaOf } from '../../records/windows/source-schema.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';
import type { ImportedRecord } from './import-log.ts';
import type { WindowParts } from './window-parts.ts';

/** Throws `RECORD_VALUE`. */
export function maskedRows(rows: readonly ImportedRecord[], mask: Mask): ImportedRecord[] {
  return rows.map((row, i) => {
    try {
      return { ...row, record: mask.outer(row.record, true) };
    } catch (error) {
      if (!isPqError(error)) throw error;
      const message = `Row ${i + 1} of this call cannot be masked: ${error.message} No row of the call was imported.`;
      throw new PqError(error.code, message, { row: i + 1 });
    }
  });
}

/** Throws `MASK_CHANGED`, and `RECORD_UNMASKED` if the kind needs a mask and has none. Plain values would match no record, and would be stored. */
export function maskOf(parts: WindowParts, kind: string): Mask | undefined {
  const mask = parts.readers().maskOf(kind);
  const refusal = mask && parts.maskRefusalOf?.(mask);
  // A newcomer imports its history before it is a member, so an import cannot wait for the comparison of a new mask.
  if (refusal?.code === 'MASK_CHANGED') throw new PqError(refusal.code, refusal.message, { kind });
  if (mask !== undefined || !isMaskedKind(kind) || parts.plainKinds?.has(kind)) return mask;
  throw new PqError('RECORD_UNMASKED', `This member has no mask for ${kind}: add one to its setting masks.`, {
    kind,
  });
}

/**
 * Throws `RECORD_SCHEMA` if a field that windows read breaks the schema, or an open field of a mask, where a hidden value may have landed.
 * So does a row that would make room in a limit.
 */
export async function requireFit(parts: WindowParts, set: WindowSet, rows: readonly ImportedRecord[]): Promise<void> {
  const schema = parts.readers().policy.schemas.get(set.kind);
  const summands = parts.readers().summands.get(set.kind);
  const sources = schema && (await sourceSchemaOf(schema, set));
  const named = schema?.mask && (await partSchemaOf(schema, [...schema.mask.modes.keys()], false));
  for (const [i, { record }] of rows.entries()) {
    const breach = sources?.breachOf(record.data) ?? named?.breachOf(record.data) ?? summands?.breachOf(record.data);
    if (breach === undefined) continue;
    const message = `Row ${i + 1} of this call does not fit the schema of ${set.kind}: ${breach}. No row of the call was imported.`;
    throw new PqError('RECORD_SCHEMA', message, { row: i + 1 });
  }
}
