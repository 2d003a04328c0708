/** Writes CSV in which a user's text stays text: a cell that looks like a formula gets an apostrophe. */
import { stringify } from 'csv-stringify/sync';

export function csvText(rows: readonly object[], columns: readonly string[]): string {
  // Spreadsheets may split at semicolons and tabs too, and the rest of a key must not begin a cell then.
  return stringify([...rows], { columns: [...columns], escape_formulas: true, quoted_match: /[;\t\r]|^ / });
}
