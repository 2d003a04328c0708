/** Writes CSV in which a user's text stays text: a cell that looks like a formula gets an apostrophe. */
import { stringify } from 'csv-stringify/sync';

// Spreadsheets may split at semicolons and tabs too, and the rest of a key must not begin a cell then. Only quotes keep outer blanks.
const SAFELY = { escape_formulas: true, quoted_match: /[;\t\r]|^\s|\s$/ };
/** A number, or a text that needs neither quotes nor an apostrophe. */
const PLAIN = /^(?:[-+]?[\d.]*|[\p{L}\d][^",;\t\r\n]*(?<!\s))$/u;

export function csvText(rows: readonly object[], columns: readonly string[]): string {
  return stringify([...rows], { columns: [...columns], ...SAFELY });
}

/** One cell, for tables of millions of rows. With `isVerbatim`, it gets no apostrophe. */
export function csvCell(text: string, isVerbatim: boolean): string {
  return PLAIN.test(text) ? text : stringify([[text]], { ...SAFELY, escape_formulas: !isVerbatim, eof: false });
}
