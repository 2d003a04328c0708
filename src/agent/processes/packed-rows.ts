/** Rows on their way to a child process. One typed array is much faster to send than an array for each row. */
import type { Row } from '../../records/fields.ts';

export type PackedRows = readonly Row[] | { readonly width: number; readonly numbers: Float64Array };

/** Rows stay as they are unless all have the same length and hold only numbers. */
export function packRows(rows: readonly Row[]): PackedRows {
  const width = rows[0]?.length ?? 0;
  if (width === 0 || !rows[0]!.every((value) => typeof value === 'number')) return rows;
  const numbers = new Float64Array(rows.length * width);
  let at = 0;
  for (const row of rows) {
    if (row.length !== width) return rows;
    for (let i = 0; i < width; i++) {
      const value = row[i];
      if (typeof value !== 'number') return rows;
      numbers[at++] = value;
    }
  }
  return { width, numbers };
}

export function unpackRows(packed: PackedRows): readonly Row[] {
  if (!('numbers' in packed)) return packed;
  const { width, numbers } = packed;
  const rows: Row[] = [];
  for (let at = 0; at < numbers.length; at += width) {
    const row: number[] = [];
    for (let i = 0; i < width; i++) row.push(numbers[at + i]!);
    rows.push(row);
  }
  return rows;
}
