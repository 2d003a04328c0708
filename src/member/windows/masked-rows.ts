/** Masks imported rows before they are counted or logged. Pseudonyms stay as they are, so the rows may come from another member. */

import { isPqError, PqError } from '../../errors.ts';
import type { Mask } from '../../records/mask.ts';
import type { ImportedRecord } from './import-log.ts';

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
